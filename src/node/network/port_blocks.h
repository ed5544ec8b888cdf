/* Keeps a block of source ports (model/network/port_block.h) for each account that has containers
 * on this node. It asks the leader for a larger one when the account's connections fill it, and
 * returns what has long been unused. Without a leader, the accounts go on with what they hold. */
#ifndef NODE_PORT_BLOCKS_H
#define NODE_PORT_BLOCKS_H

#include "node/node.h"

void port_blocks_sync(struct node_role *n, struct view_txn *t); /* with each scan */
void port_blocks_sweep(struct node_role *n, struct view_txn *t);

void port_blocks_network_added(struct str account);
void port_blocks_network_gone(void);

/* True: the container must wait for its account's first block, and the scan comes again. */
bool port_blocks_later(struct node_role *n, struct view_txn *t, const struct container *c);
/* Before a container is connected. ENOSPC: the node has no block left for its account. */
int port_blocks_prepare(struct node_role *n, struct view_txn *t, const struct container *c,
                        struct err *e);

#endif
