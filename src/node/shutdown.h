/* The orderly shutdown of a node with its containers. */
#ifndef NODE_SHUTDOWN_H
#define NODE_SHUTDOWN_H

#include "node/node.h"

/* Hands over what it can, stops the rest, removes the networks, and then sends OP_READY to serve.
 */
void shutdown_begin(struct node_role *n);
bool shutdown_has_begun(void);
void shutdown_advance(struct node_role *n); /* after each scan */

#endif
