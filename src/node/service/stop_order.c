#include "node/service/stop_order.h"

#include "base/map_values.h"
#include "node/container/stop.h"
#include "sched/stop_order.h"

bool stop_order_defers(struct local *l, struct view_txn *t)
{
	const struct container_task *of = &l->rec.task;
	auto_arena a = ARENA_INIT;
	struct task task = { 0 };

	if (!of->id.n || l->stop_sent || l->n->stopping || l->rec.want != WANT_RUNNING)
		return false;
	return view_get(t, &a, task_key(&a, l->account, of->service, of->id), task_fields, &task,
	                NULL) == 1 &&
	       task.compose.needed;
}

/* `running` has the ids of the services with a container that runs here. */
static bool is_needed(struct view_txn *t, const struct local *l, const struct map *running)
{
	struct services all = { 0 }, dependents;
	auto_arena a = ARENA_INIT;
	struct service s = { 0 };

	if (!l->rec.task.id.n ||
	    view_get(t, &a, service_key(&a, l->account, l->rec.task.service), service_fields, &s,
	             NULL) != 1 ||
	    !stop_order_applies(&s) ||
	    view_list(t, &a, key_prefix(&a, KEY_SERVICE, l->account), service_fields, sizeof *all.v,
	              &all, NULL))
		return false;
	dependents = stop_order_dependents(&a, all, &s);
	for (size_t i = 0; i < dependents.n; i++)
		if (map_get(running, dependents.v[i].id))
			return true;
	return false;
}

bool stop_order_advance(struct node_role *n)
{
	auto_map running = { 0 };
	auto_view t = { 0 };
	bool waits = false;
	struct local *l;

	if (view_begin(n->view, &t, NULL))
		return true;
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		if (l->phase == RUNNING && l->rec.task.id.n)
			map_put(&running, l->rec.task.service, l);
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		if (l->phase != RUNNING)
			continue;
		if (!l->stop_sent && is_needed(&t, l, &running))
			waits = true;
		else
			stop_begin(l, stop_all_grace(l));
	}
	return !waits;
}
