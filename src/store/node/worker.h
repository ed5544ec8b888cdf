/* What managers take from a worker: its commands, and its requests to other nodes. All that it
 * sends is hostile, including the account and the operator flag. */
#ifndef STORE_WORKER_H
#define STORE_WORKER_H

#include "store/commands.h"
#include "store/view.h"

/* worker_commands.c. The leader takes only commands marked WORKER_MAY, and only about what is on
 * that node. */

/* Passes all that a manager sends. From a worker's decoded payload `in` it may drop what that node
 * has no say in. EPERM. */
int worker_command_check(struct command_env *c, const struct command_def *d, void *in,
                         struct err *e);

/* Is the sender that node, or the manager that works for it (node_deputy)? */
bool sender_acts_for(struct command_env *c, struct str node);

/* Notes that this account has a container on that node, if it is a worker. */
int worker_hosts(struct command_env *c, struct str node, struct str account, struct err *e);

/* worker_requests.c. A node carries out only the operations in a table, and only where the state
 * shows that the worker needs them. Nothing blocks. */

struct worker_request {
	struct str from, to; /* node ids: the worker, and the node that is asked */
	int64_t op;          /* model/op.h */
	struct str body;
};

int worker_request_check(struct view_txn *t, const struct worker_request *q,
                         struct err *e); /* EPERM */

/* worker_images.c: 1 if the image names no layer or file that only other accounts have. */
struct image;
int worker_image_is_own(struct command_env *c, const struct image *image, struct err *e);

#endif
