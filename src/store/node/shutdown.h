/* The leader's part of a node's shutdown (model/node/shutdown.h). Private to store/. */
#ifndef STORE_SHUTDOWN_H
#define STORE_SHUTDOWN_H

#include "model/node/shutdown.h"
#include "model/volume/volume_restore.h"
#include "store/cmd.h"

struct shutdown {
	struct command_env *c;
	struct node node;
	struct shutdown_progress progress;
};

/* --- cmd/shutdown.c --- */

void shutdown_await(struct shutdown *s, const char *kind, struct str account, struct str name);
/* The leader acts for that account itself: a worker could not send these commands. */
struct command_env shutdown_env(const struct shutdown *s, struct str account);
/* The node has registered again after its shutdown. */
int shutdown_end(struct command_env *c, const struct node *n, struct err *e);
int shutdown_forget(struct command_env *c, struct str node, struct err *e);

/* --- shutdown_volumes.c --- */

int shutdown_move_volumes(struct shutdown *s, struct err *e);
int shutdown_snapshot_volumes(struct shutdown *s, struct err *e);
int shutdown_leave_volumes(struct shutdown *s, struct err *e);
/* Limits a failover from a node with a planned absence to the volume's last snapshot, and names
 * that in `r`. EBUSY: there is none, or `r` names another. */
int shutdown_check_failover(struct command_env *c, struct volume_restore *r, struct err *e);

#endif
