/* Kills a container when the node runs short of memory, before the kernel has dropped the last
 * cached pages of triton's own roles, or kills somebody else's largest process. A child measures,
 * and only during a shortage.
 *
 * A container that holds far more uncharged memory (os/uncharged.h) than its limit goes first. When
 * memory is all but exhausted, the one furthest above its reservation goes next. */
#ifndef NODE_EVICTION_H
#define NODE_EVICTION_H

#include "node/node.h"

/* `low_bytes`: less available memory than this is a shortage. -1: the default. 0: never. */
void eviction_open(struct node_role *n, int64_t low_bytes);

/* Call once for each exit. Says why the run was killed for memory, unless its package's limit did
 * it. */
struct str eviction_exit_reason(struct arena *a, const struct local *l,
                                const struct runtime_event *exit);

#endif
