/* Finds the nodes that this one cannot reach although both reach the leader, as when a firewall
 * admits only some of them. Their containers may be cut off from each other, and no heartbeat
 * would show it. The node's record lists them. */
#ifndef NODE_NET_CONNECTIVITY_H
#define NODE_NET_CONNECTIVITY_H

#include "node/node.h"

void connectivity_open(struct node_role *n);

struct strs connectivity_unreachable(struct arena *a); /* their ids */

/* node.c: registers the node again if this list or its addresses have changed. */
void node_record_refresh(struct node_role *n, struct view_txn *t);

#endif
