/* What the order of stopping needs of a project's other services. See task.h. */
#include "store/service/task.h"

#include "sched/stop_order.h"

#include <sys/param.h>

#define NEEDED_LOOK_NS (5 * NS_PER_SECOND) /* the move of a dependent may be given up */

static void due_by(struct rollout *r, int64_t when_ns)
{
	r->due_ns = r->due_ns ? MIN(r->due_ns, when_ns) : when_ns;
}

static int services_read(struct command_env *c, struct str account, struct services *out,
                         struct err *e)
{
	*out = (struct services){ 0 };
	return record_list(c, key_prefix(c->a, KEY_SERVICE, account), service_fields,
	                   sizeof *out->v, out, e);
}

static int dependents_read(struct command_env *c, struct services all, const struct service *s,
                           struct dependents *out, struct err *e)
{
	struct services found = stop_order_dependents(c->a, all, s);

	*out = (struct dependents){ 0 };
	for (const struct service *it = found.v; it < found.v + found.n; it++) {
		struct dependent d = { .service = it };

		if (record_list(c, key_prefix(c->a, KEY_TASK, it->account, it->id), task_fields,
		                sizeof *d.tasks.v, &d.tasks, e))
			return -1;
		ARENA_APPEND(c->a, out, d);
	}
	return 0;
}

/* With `prolong`, a client is stopping the project's services one by one, and is not done yet. */
static int waiters_wake(struct command_env *c, struct services all, const struct service *s,
                        bool prolong, struct err *e)
{
	for (struct service *it = all.v; it < all.v + all.n; it++) {
		if (it->stop_phase != STOP_WAITS || str_eq(it->id, s->id) ||
		    !stop_order_relates(s, it))
			continue;
		it->stop_asked.ns = c->now_ns;
		if ((prolong && txn_put(c->t, service_key(c->a, it->account, it->id),
		                        service_fields, it, e)) ||
		    service_due(c, it->account, it->id, c->now_ns, e))
			return -1;
	}
	return 0;
}

/* One that waits wakes the others only at its beginning, so two do not keep each other busy. */
static int phase_follow(struct command_env *c, struct rollout *r, struct services all,
                        struct dependents dependents, struct err *e)
{
	struct service *s = r->service;
	bool stops = service_is_to_stop(s, r->suspended), begins = stops && !s->stop_phase;
	int64_t until_ns = 0;

	s->stop_asked.ns = begins ? r->now_ns : MIN(s->stop_asked.ns, r->now_ns);
	if (stops && s->stop_phase != STOP_BEGUN)
		until_ns = stop_order_wait(r, dependents);
	s->stop_phase = until_ns ? STOP_WAITS : stops ? STOP_BEGUN : STOP_NONE;
	if (until_ns)
		due_by(r, until_ns);
	else
		s->stop_asked.ns = 0;
	return until_ns && !begins ? 0 : waiters_wake(c, all, s, begins && !r->suspended, e);
}

static bool any_is_withdrawn(const struct tasks *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].compose.withdrawn)
			return true;
	return false;
}

int stop_order_follow(struct command_env *c, struct rollout *r, struct err *e)
{
	struct service *s = r->service;
	bool stops = s->stop_phase || service_is_to_stop(s, r->suspended);
	struct dependents dependents;
	struct services all;

	if (!stop_order_applies(s)) {
		s->stop_phase = STOP_NONE;
		return 0;
	}
	if (!stops && !any_is_withdrawn(&r->tasks))
		return 0;
	if (services_read(c, s->account, &all, e) || dependents_read(c, all, s, &dependents, e))
		return -1;
	r->needed = any_is_withdrawn(&r->tasks) && stop_order_is_needed(r, dependents);
	if (r->needed)
		due_by(r, r->now_ns + NEEDED_LOOK_NS);
	return stops ? phase_follow(c, r, all, dependents, e) : 0;
}

int stop_order_yield(struct command_env *c, struct str name, struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service s, waiter = { 0 };
	struct str id = STR_NONE;

	while (SCAN_NEXT(&all, &s))
		if (s.removed && s.stop_phase == STOP_WAITS && str_eq_nocase(s.spec.name, name))
			id = arena_str(c->a, s.id);
	if (all.rc || !id.n)
		return all.rc;
	if (service_load(c, id, &waiter, e))
		return -1;
	waiter.stop_phase = STOP_BEGUN;
	return service_advance(c, &waiter, e);
}

/* `own` is NULL unless the task is of a project. */
static int project_read(struct command_env *c, const struct task *t, struct services *all,
                        const struct service **own, struct err *e)
{
	struct service *s = arena_new(c->a, struct service);

	if (txn_get(c->t, c->a, service_key(c->a, t->account, t->service), service_fields, s, e) <
	    0)
		return -1;
	*all = (struct services){ 0 };
	*own = stop_order_applies(s) ? s : NULL;
	return *own ? services_read(c, t->account, all, e) : 0;
}

int stop_order_wake(struct command_env *c, const struct task *t, struct err *e)
{
	const struct service *own;
	struct services all;

	if (project_read(c, t, &all, &own, e))
		return -1;
	for (size_t i = 0; own && i < all.n; i++)
		if (stop_order_relates(own, &all.v[i]) &&
		    service_due(c, t->account, all.v[i].id, c->now_ns, e))
			return -1;
	return 0;
}

int task_dependents(struct command_env *c, const struct task *t, struct services *out,
                    struct err *e)
{
	const struct service *own;
	struct services all;

	if (project_read(c, t, &all, &own, e))
		return -1;
	*out = own ? stop_order_dependents(c->a, all, own) : (struct services){ 0 };
	return 0;
}
