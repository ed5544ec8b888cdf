#include "sched/stop_order.h"

#include "base/find.h"
#include "model/account/suspension.h"
#include "model/project/deploy.h"
#include "sched/rollout_private.h"

#define KILL_NS                                                                          \
	(10 * NS_PER_SECOND) /* beyond its grace periods, for a task to be reported gone \
	                      */

bool stop_order_applies(const struct service *s)
{
	return pairs_value(&s->spec.labels, LABEL_DEPLOY_SERVICE).n;
}

bool stop_order_relates(const struct service *s, const struct service *other)
{
	return stop_order_applies(other) && str_eq(pairs_value(&s->spec.labels, LABEL_STACK),
	                                           pairs_value(&other->spec.labels, LABEL_STACK));
}

bool service_is_to_stop(const struct service *s, bool suspended)
{
	return s->removed || suspended ||
	       (s->spec.mode == MODE_REPLICATED && !s->spec.replicas && !s->spec.scale.max);
}

/* --- who depends on whom --- */

static struct str dependencies_of(const struct service *s)
{
	return pairs_value(&s->spec.labels, LABEL_DEPLOY_AFTER);
}

static bool depends_on(const struct service *s, const struct service *other)
{
	return str_lists(dependencies_of(s), ',', other->spec.name);
}

/* Marks the dependents of `s` among `all`, or with `down` its dependencies. */
static bool *closure_of(struct arena *a, struct services all, const struct service *s, bool down)
{
	const struct service **queue = arena_new_n(a, const struct service *, all.n + 1);
	bool *found = arena_new_n(a, bool, all.n + 1);
	size_t count = 0;

	queue[count++] = s;
	for (size_t next = 0; next < count; next++)
		for (size_t i = 0; i < all.n; i++)
			if (!found[i] && (down ? depends_on(queue[next], &all.v[i])
			                       : depends_on(&all.v[i], queue[next]))) {
				found[i] = true;
				queue[count++] = &all.v[i];
			}
	return found;
}

struct services stop_order_dependents(struct arena *a, struct services all, const struct service *s)
{
	struct services others = { 0 }, out = { 0 };
	const bool *above, *below;

	for (size_t i = 0; stop_order_applies(s) && i < all.n; i++)
		if (!str_eq(all.v[i].id, s->id) && stop_order_relates(s, &all.v[i]) &&
		    dependencies_of(&all.v[i]).n)
			ARENA_APPEND(a, &others, all.v[i]);
	above = closure_of(a, others, s, false);
	below = closure_of(a, others, s, true);
	for (size_t i = 0; i < others.n; i++)
		if (above[i] && !below[i])
			ARENA_APPEND(a, &out, others.v[i]);
	return out;
}

/* --- waiting --- */

static bool runs(const struct rollout *r, const struct task *t)
{
	const struct rollout_node *n = rollout_node_find(r, t->node);

	return is_live(t) && !(n && n->lost);
}

/* The record of a removed service is all that links its dependents to its own dependencies. */
static bool has_reason_to_wait(const struct rollout *r)
{
	for (size_t i = 0; i < r->tasks.n; i++)
		if (is_wanted(&r->tasks.v[i]) && runs(r, &r->tasks.v[i]))
			return true;
	return r->service->removed && dependencies_of(r->service).n;
}

/* One grace period is for its requests, and one for its process. A task that has not begun to stop
 * waits for dependents of its own, which have limits too. */
static int64_t task_limit_ns(const struct rollout *r, const struct service *s, const struct task *t)
{
	int64_t grace_ns = MAX(MAX(s->spec.grace_ns, s->previous.grace_ns), RELEASE_MIN_NS);

	if (t->goal == GOAL_RUN)
		return r->now_ns + KILL_NS;
	return MIN(t->draining.ns, r->now_ns) + 2 * MIN(grace_ns, INT64_MAX / 8) + KILL_NS;
}

int64_t stop_order_wait(const struct rollout *r, struct dependents all)
{
	int64_t asked_ns = r->service->stop_asked.ns, until_ns = 0;

	if (!has_reason_to_wait(r))
		return 0;
	for (const struct dependent *d = all.v; d < all.v + all.n; d++)
		for (const struct task *t = d->tasks.v; t < d->tasks.v + d->tasks.n; t++)
			if (runs(r, t))
				until_ns =
					MAX(until_ns, service_is_to_stop(d->service, r->suspended)
				                              ? task_limit_ns(r, d->service, t)
				                              : asked_ns + STOP_REQUESTS_NS);
	if (r->suspended)
		until_ns = MIN(until_ns, asked_ns + SUSPENSION_ORDER_S * NS_PER_SECOND);
	return until_ns > r->now_ns ? until_ns : 0;
}

bool stop_order_is_needed(const struct rollout *r, struct dependents all)
{
	for (const struct dependent *d = all.v; d < all.v + all.n; d++)
		for (const struct task *t = d->tasks.v; t < d->tasks.v + d->tasks.n; t++)
			if (t->compose.withdrawn && runs(r, t))
				return true;
	return false;
}
