/* The node's part in the order in which a project's services stop (sched/stop_order.h). */
#ifndef NODE_STOP_ORDER_H
#define NODE_STOP_ORDER_H

#include "node/node.h"

/* Whether a container that is to stop for a move has to wait for its dependents. */
bool stop_order_defers(struct local *l, struct view_txn *t);

/* For a shutdown, which may have no leader. Stops each container that no other on this node depends
 * on. Returns true once none waits. */
bool stop_order_advance(struct node_role *n);

#endif
