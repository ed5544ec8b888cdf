/* The writable layers of ended tasks. Such a container stays for its log, and no limit counts it.
 * So its layer goes if its account has a disk limit, or the disk is short of room. Otherwise it
 * stays for `docker cp`.
 */
#ifndef NODE_ENDED_TASKS_H
#define NODE_ENDED_TASKS_H

#include "node/node.h"

/* For each container that has files here and does not run. */
void ended_task_sweep(struct node_role *n, struct view_txn *t, struct str account, struct str id);

/* EBUSY if the container is one whose layer goes. */
int ended_task_check_files(const struct node_role *n, struct view_txn *t, const struct container *c,
                           struct err *e);

#endif
