/* Placement preferences: the copies of a service are divided evenly among the values of a node's
 * label, such as its rack, and within each among those of the next label. The nodes that lack a
 * label count as one more value, as in Swarm. Pure. */
#ifndef SCHED_SPREAD_H
#define SCHED_SPREAD_H

#include "base/arena.h"
#include "base/map.h"

#define LABEL_SPREAD          "triton.placement.spread" /* of a container: the labels, with commas */
#define SPREAD_LEVELS_MAX     4
#define SPREAD_CROWDING_LIMIT (INT64_C(1) << 10 * (SPREAD_LEVELS_MAX + 1))

struct spread {
	struct str labels;
	struct map copies; /* in each group of nodes; the caller releases it */
};

/* Counts one copy on a node with these labels. */
void spread_add(struct spread *s, const struct pairs *node_labels);

/* The node with the least gets the next copy. It is below SPREAD_CROWDING_LIMIT. */
int64_t spread_crowding(const struct spread *s, const struct pairs *node_labels,
                        size_t copies_on_node);

#endif
