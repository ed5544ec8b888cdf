/* Making each container what its record says. */
#ifndef NODE_LIFE_H
#define NODE_LIFE_H

#include "node/ask.h"

struct local *local_get(struct node_role *n, struct str id, struct str account);
void life_watch(struct local *l, int fd);             /* its shim's events come by `fd`, which is taken */
void life_scan(struct node_role *n);                  /* look at everything that waits for work */
void life_events(struct node_role *n, struct view_txn *t); /* what went since the last look: nothing is made under its name before this */
void life_resume(struct node_role *n, struct view_txn *t, struct str id, struct str account, int conn); /* a shim of before; takes `conn` */
void life_ended_unseen(struct node_role *n, struct view_txn *t, const struct container *c); /* recorded as running, and there is no shim */
/* Not recorded as running, nor has it a shim: of --rm that goes with the end. The exit record may know of a run that the state has not heard of. */
void life_ended_untold(struct node_role *n, struct view_txn *t, const struct container *c);
void life_shims_end(struct node_role *n);             /* of containers whose end is written down but not in the state */
/* The record's, if it runs. A child sets them, since memory that is to go has to be taken back first; a struct err comes by the descriptor that is
 * returned, with code 0 when it went well. -1: there is nothing to do, or with `e`. */
int  life_limits(struct node_role *n, struct view_txn *t, struct str id, struct err *e);
void life_exec_recorded(struct local *l);             /* the oldest of execs_in_flight */
int  record_read(struct local *l, struct view_txn *t); /* 1 found: l->rec is fresh */
pid_t life_init(struct local *l);                     /* its first process; 0: it does not run, or has just ended */
int  life_netns(struct local *l, struct err *e);      /* a descriptor of the network namespace of that process, or -1 */
/* Its shim has lost the helper that makes execs: give it another. -1: it could not be begun, `done` is not called. */
int  life_help(struct local *l, ask_done_fn *done, void *ctx, struct err *e);

#endif
