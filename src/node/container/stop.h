/* Stopping, killing and pausing containers that run. */
#ifndef NODE_STOP_H
#define NODE_STOP_H

#include "node/node.h"

void stop_begin(struct local *l, int64_t grace_s);    /* its stop signal, after the grace period SIGKILL; grace -1: for ever */
void stop_kill(struct local *l);                      /* SIGKILL, and again until it has ended */
void stop_over(struct loop_timer *t);                 /* l->stop_timer: the grace period is over */
void kill_wanted(struct local *l);                    /* docker kill: the signal of its record */
void pause_wanted(struct local *l);                   /* docker pause, unpause */
void pause_again(struct loop_timer *t);               /* l->pause_timer */
int64_t stop_all_grace(const struct local *l);        /* seconds */
void stop_moving(struct node_role *n);                /* the lease is over: what may be started elsewhere */

#endif
