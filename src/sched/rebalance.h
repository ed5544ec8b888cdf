/* Spreading a crowded service after a node has returned or joined. Pure, and without memory.
 *
 * It only adds a pending task to a slot; the planner (sched/rollout.h) then replaces the slot's
 * task by the steps of an update. Each move leaves the service strictly more even, and moves only a
 * task that is older than the node's return, so no slot moves twice for one return. */
#ifndef SCHED_REBALANCE_H
#define SCHED_REBALANCE_H

#include "sched/rollout.h"

#define REBALANCE_DELAY_NS (30 * NS_PER_SECOND) /* a node that comes and goes attracts nothing */

/* Sets `node` to where a replacement of the task would be placed. It stays empty if there is no
 * room, or if the task has data on its node. */
typedef int rebalance_trial_fn(void *ctx, const struct rollout *r, const struct task *t,
                               struct str *node, struct err *e);

/* Call it after rollout_plan(). `opened_ns` is when a node last began to take tasks. It may append
 * one task to r->tasks, and lower r->due_ns. Fails only as `trial` does. */
int rebalance_plan(struct arena *a, struct rollout *r, int64_t opened_ns, rebalance_trial_fn *trial,
                   void *ctx, struct err *e);

#endif
