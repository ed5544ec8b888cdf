/* Connects the sockets inside running containers to the api role. */
#ifndef NODE_GUEST_SOCKETS_H
#define NODE_GUEST_SOCKETS_H

#include "node/node.h"

void guest_sockets_link(struct local *l);         /* it has started, or its shim was found again */
void guest_sockets_link_all(struct node_role *n); /* there is a new channel to the api role */

#endif
