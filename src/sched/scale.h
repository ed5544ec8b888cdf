/* How many tasks a service has whose number follows the load. Pure. */
#ifndef SCHED_SCALE_H
#define SCHED_SCALE_H

#include "model/service/service.h"

/* EINVAL for any label below LABEL_SCALE that is unknown or malformed. Without such labels,
 * `out->max` is 0. */
int scale_policy_parse(const struct pairs *labels, struct scale_policy *out, struct err *e);
/* The same for one label by itself. */
int scale_label_check(struct arena *a, struct pair label, struct err *e);

/* Sets the replicas of `s`, which has `serving` tasks that serve. `load` is the sum over all nodes.
 * Returns when to plan again if nothing changes, or 0. */
int64_t scale_plan(struct service *s, struct service_load load, int64_t serving, int64_t now_ns);

#endif
