/* Keeps each account within its room on this node's disk: what its disk limit leaves, and what its
 * neighbours leave (sched/disk_shares.h). The node measures an account again before it can have
 * used a quarter of that room, and reports what it holds (model/node/disk_holding.h).
 *
 * With quotas, each tree may grow by the room. Without, an account that has none left has its
 * fastest-growing container paused until it has some again. Logs rotate early in both cases. */
#ifndef NODE_VOLUME_DISK_HOLDERS_H
#define NODE_VOLUME_DISK_HOLDERS_H

#include "node/node.h"

void disk_holders_open(struct node_role *n);

/* For something that is about to write for the account, as in struct runtime_spec. */
int64_t disk_holder_room(struct view_txn *t, struct str account);

/* For what no quota holds back, such as an image. ENOSPC if its files here cannot grow. */
int disk_holder_check_not_stopped(struct str account, struct err *e);

/* Something of the account has ended or was removed, or a volume has a new ceiling. */
void disk_holder_changed(struct str account, bool is_resized);

/* The accounts that give up their history now. With `at_once`, the largest does in any case. */
struct strs disk_holders_paying(struct arena *a, bool at_once);
bool disk_holder_pays(struct str account);
bool disk_holder_is_large(struct str account); /* so it would pay if the disk filled up */

/* The volumes and containers whose own quotas are nearly used up. Their writes fail while the disk
 * has room, so nothing else would show it. The node's record lists them. */
struct full_quotas full_quotas_found(struct arena *a);
bool full_quotas_are(struct full_quotas told);

#endif
