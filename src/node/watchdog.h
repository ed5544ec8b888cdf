/* The list of containers that the watchdog ends when the lease is over. */
#ifndef NODE_WATCHDOG_H
#define NODE_WATCHDOG_H

#include "node/node.h"

int  watchdog_starting(struct local *l, struct view_txn *t, struct err *e); /* puts it on the list, and starts the watchdog if need be */
void watchdog_started(struct local *l);
bool watchdog_take_fenced(const struct local *l); /* whether the watchdog has stopped it for the sake of its volume; true only once */
void watchdog_sync(struct node_role *n, struct view_txn *t);                  /* reads n->policy; updates it if anything has changed */

#endif
