/* The metrics listener: Prometheus' discovery and scrapes, compatible with Triton's CMON. */
#ifndef WEB_METRICS_H
#define WEB_METRICS_H

#include "api/auth/resource.h"

#define METRICS_BODY_MAX (32 << 20)
#define METRICS_CALL_MS  2000 /* several calls must fit into a scrape's timeout of 10 s */

struct listener metrics_listener(struct api *api, int fd, const struct tls_identity *tls);

endpoint_fn metrics_discover_containers, metrics_discover_nodes, metrics_node_targets;

int metrics_of_services(struct req *r, struct buf *out, struct err *e);

/* These block while they ask the node. */
int metrics_of_container(struct req *r, const struct container *c, struct buf *out, struct err *e);
int metrics_of_node(struct req *r, struct str id, struct buf *out, struct err *e);

#endif
