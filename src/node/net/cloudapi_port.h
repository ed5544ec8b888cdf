/* Has serve follow the data center's setting cloudapi-port (serve/cloudapi_port.c). */
#ifndef NODE_NET_CLOUDAPI_PORT_H
#define NODE_NET_CLOUDAPI_PORT_H

#include "node/node.h"

void cloudapi_port_sync(struct node_role *n, struct view_txn *t);

#endif
