/* Which CPUs each running container may use. */
#ifndef NODE_CPUSETS_H
#define NODE_CPUSETS_H

#include "node/node.h"

void cpusets_open(struct node_role *n);

/* Fills in s->cpuset_cpus for a start. */
void cpusets_assign(struct node_role *n, struct arena *a, const struct container *c,
                    struct runtime_spec *s);

/* Before limits change: cancels a rebalancing that is based on the old ones. */
void cpusets_cancel(void);

/* Fits the cpuset of a running container to its limit. In a child of the node role, because a
 * container can make its cgroup's files slow to use. */
int cpusets_update(struct node_role *n, const struct container *c, struct err *e);

#endif
