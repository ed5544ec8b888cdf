/* Watches the node's links, and divides a busy one among the running containers by their packages
 * (overlay/link_shares.h). */
#ifndef NODE_NET_LINK_SHARES_H
#define NODE_NET_LINK_SHARES_H

#include "node/node.h"

/* `peer_mbit`: the speed of the link that has the peer address. 0: as its driver says, like all
 * others. -1: leave all links alone. */
void link_shares_open(struct node_role *n, int64_t peer_mbit);

#endif
