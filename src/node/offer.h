/* What this node offers to containers, and what that means for one of them
 * (model/container/sizing.h). */
#ifndef NODE_OFFER_H
#define NODE_OFFER_H

#include "model/container/sizing.h"

struct node_offer offer_of_node(void);
struct resources offer_limits(const struct container *c);

/* Is its memory limit the node's rather than its package's? */
bool offer_is_its_limit(const struct container *c);

/* The oom_score_adj of its processes. */
int64_t offer_oom_score(const struct container *c);

#endif
