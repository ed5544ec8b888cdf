/* The disk usage of many containers or volumes. Each node is asked for a batch, and the nodes count
 * in parallel. Blocks; call it outside a transaction. */
#ifndef API_SIZES_H
#define API_SIZES_H

#include "api/api.h"

struct size_query {
	struct str node; /* empty: skip it */
	struct str name; /* a container's id or a volume's name */
	int64_t bytes;   /* set where the node answers; -1: unknown */
	bool with_log;   /* the same for all of a call */
};

void api_container_sizes(struct req *r, struct size_query *v, size_t n);

/* Whether asking this node would only wait for a timeout. */
bool api_node_is_lost(struct req *r, struct str node);

/* One result for each volume, with the meaning of volume_bytes(). */
struct size_query *api_volume_sizes(struct req *r, const struct volume *volumes, size_t n);

#endif
