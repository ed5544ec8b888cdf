/* The node's part in services: it probes the ports of tasks, and releases those that leave. */
#ifndef NODE_SERVICES_H
#define NODE_SERVICES_H

#include "node/node.h"

/* At the end of each scan, when this node has acted on `revision`. */
void services_sync(struct node_role *n, int64_t revision);

#endif
