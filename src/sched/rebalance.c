/* Spreading a crowded service after a node has returned or joined. Pure, and without memory.
 *
 * It only adds a pending task to a slot; the planner (sched/rollout.h) then replaces the slot's
 * task by the steps of an update. Each move leaves the service strictly more even, and moves only a
 * task that is older than the node's return, so no slot moves twice for one return. */
#include "sched/rollout.h"

#include "base/map_values.h"

#include <sys/param.h>

#define TRIALS_MAX 8 /* crowded nodes that one round tries to relieve */

static bool is_open(const struct rollout_node *n)
{
	return !n->lost && !n->drained && !n->excluded;
}

/* A replica that is never restarted would lose its work. */
static bool may_spread(const struct service *s)
{
	int64_t state = s->status.state;

	return s->spec.mode == MODE_REPLICATED && !s->removed &&
	       s->spec.restart.condition != RESTART_NONE &&
	       (state == UPDATE_NONE || state == UPDATE_COMPLETED || state == ROLLBACK_COMPLETED);
}

/* A time that is yet to come is from before the clock was set back, and so before the return. */
static int64_t time_of(const struct rollout *r, struct field_time t, int64_t opened_ns)
{
	return t.ns > r->now_ns ? opened_ns - 1 : t.ns;
}

/* Counts the tasks by node. Returns from when on one may move, or 0 unless each slot has one task
 * that serves. A move that has failed ends the spreading until the next node returns. */
static int64_t survey(const struct rollout *r, int64_t opened_ns, struct map *counts)
{
	const struct service_spec *spec = &r->service->spec;
	int64_t watched_ns = MAX(spec->update.monitor_ns, spec->update.delay_ns);
	int64_t from_ns = opened_ns + REBALANCE_DELAY_NS, serving = 0;

	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		if (task_has_ended(t) && t->spreads && t->state != TASK_SHUTDOWN &&
		    time_of(r, t->created, opened_ns) >= opened_ns)
			return 0;
		if (task_has_ended(t))
			continue;
		if (!t->serving || !str_eq(t->template, spec->template))
			return 0;
		map_count_set(counts, t->node, map_count(counts, t->node) + 1);
		from_ns = MAX(from_ns, time_of(r, t->ready, opened_ns) + watched_ns);
	}
	for (const struct rollout_node *n = r->nodes; n < r->nodes + r->node_count; n++)
		serving += is_open(n) ? (int64_t)map_count(counts, n->id) : 0;
	return serving == spec->replicas ? from_ns : 0;
}

/* Returns a task that may move from the most crowded node that is not among `tried`, or NULL. */
static const struct task *pick(const struct rollout *r, int64_t opened_ns, const struct map *counts,
                               const struct strs *tried)
{
	const struct task *best = NULL;
	size_t most = SIZE_MAX - 1;

	for (const struct rollout_node *n = r->nodes; n < r->nodes + r->node_count; n++)
		if (is_open(n))
			most = MIN(most, map_count(counts, n->id) + 1);
	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		if (task_has_ended(t) || t->anchored ||
		    time_of(r, t->created, opened_ns) >= opened_ns ||
		    map_count(counts, t->node) <= most || strs_has(tried, t->node))
			continue;
		best = t;
		most = map_count(counts, t->node);
	}
	return best;
}

static struct task successor(const struct rollout *r, const struct task *t)
{
	return (struct task){
		.service = t->service,
		.account = t->account,
		.serial = ++r->service->serial,
		.slot = t->slot,
		.template = t->template,
		.iteration = t->iteration,
		.created = { r->now_ns },
		.changed = { r->now_ns },
		.spreads = true,
	};
}

int rebalance_plan(struct arena *a, struct rollout *r, int64_t opened_ns, rebalance_trial_fn *trial,
                   void *ctx, struct err *e)
{
	auto_map counts = { 0 };
	int64_t from_ns = may_spread(r->service) ? survey(r, opened_ns, &counts) : 0;
	struct strs tried = { 0 };
	const struct task *t;

	while (from_ns && tried.n < TRIALS_MAX && (t = pick(r, opened_ns, &counts, &tried))) {
		struct str node = STR_NONE;

		if (from_ns > r->now_ns) {
			r->due_ns = r->due_ns ? MIN(r->due_ns, from_ns) : from_ns;
			break;
		}
		if (trial(ctx, r, t, &node, e))
			return -1;
		if (node.n && map_count(&counts, node) + 1 < map_count(&counts, t->node)) {
			ARENA_APPEND(a, &r->tasks, successor(r, t));
			r->due_ns = r->now_ns;
			break;
		}
		strs_add(a, &tried, t->node);
	}
	return 0;
}
