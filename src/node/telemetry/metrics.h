/* Counters of containers and of the node, for Prometheus and the meter. */
#ifndef NODE_TELEMETRY_METRICS_H
#define NODE_TELEMETRY_METRICS_H

#include "node/node.h"

/* Bytes of its writable layer. Both are 0 without disk quotas. */
void node_disk_usage(struct node_role *n, struct str id, int64_t *used, int64_t *limit);
int op_metrics(struct ipc_req *r, void *in, struct err *e);
int op_role_metrics(struct ipc_req *r, void *in, struct err *e);

#endif
