/* When the doors close WebSockets and event streams. A stream never ends by itself, so it would use
 * up a task's grace period, and visitors wait meanwhile if no other task serves. See task.h. */
#include "store/service/task.h"

#include "sched/stop_order.h"
#include "store/service/backend.h"

static bool serves(const struct task *t)
{
	return t->serving;
}

int streams_follow(struct command_env *c, const struct rollout *r, struct err *e)
{
	const struct task *first = r->tasks.v, *end = first + r->tasks.n;

	if (r->service->removed)
		return 0;
	for (const struct task *t = first; t < end; t++)
		if (t->serving)
			return 0;
	for (const struct task *t = first; t < end; t++)
		if (task_is_live(t) && t->ready.ns && t->draining.ns && !t->signalled &&
		    door_streams_close(c, t->container, true, e) < 0)
			return -1;
	return 0;
}

static int service_streams_close(struct command_env *c, const struct service *s, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_TASK, s->account, s->id), task_fields, e);
	struct task t;

	while (SCAN_NEXT(&all, &t))
		if (t.serving && door_streams_close(c, t.container, false, e) < 0)
			return -1;
	return all.rc;
}

static int project_streams_close(struct command_env *c, const struct service *s, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_SERVICE, s->account), service_fields, e);
	struct service other;

	while (SCAN_NEXT(&all, &other))
		if (stop_order_relates(s, &other) && service_streams_close(c, &other, e))
			return -1;
	return all.rc;
}

/* Many servers wait for their connections. One without a route gets its streams through a proxy of
 * the project, and a door cannot see where that sends which. So all of the project's are closed. */
int streams_task_lingers(struct command_env *c, const struct container *ct, struct err *e)
{
	struct service s = { 0 };
	struct task t = { 0 };
	int has_route;

	if (task_of(c, ct, &t, e) < 0 ||
	    (t.id.n && txn_get(c->t, c->a, service_key(c->a, t.account, t.service), service_fields,
	                       &s, e) < 0))
		return -1;
	if (!stop_order_applies(&s) || service_is_to_stop(&s, false) || !t.ready.ns ||
	    task_has_sibling(c, &t, serves))
		return 0;
	has_route = door_streams_close(c, ct->id, true, e);
	if (has_route)
		return has_route < 0 ? -1 : 0;
	return project_streams_close(c, &s, e);
}
