/* The node's part in encryption (model/encryption.h): keeps its tunnel at the data center's stage,
 * and reports how far it is. A node without peers needs no tunnel, and makes none. */
#ifndef NODE_NET_ENCRYPTION_H
#define NODE_NET_ENCRYPTION_H

#include "node/node.h"

/* For the node's record: WIREGUARD_READY, or what it lacks. */
struct str encryption_capability(const struct node_role *n);

/* With each scan, after its events. False: clear text could not be blocked, so nothing may be
 * connected to other nodes; the scan comes again. */
bool encryption_sync(struct node_role *n, struct view_txn *t);

/* The node stops with its containers: removes the tunnel, for good. */
void encryption_close(struct node_role *n);

#endif
