/* The loads that nodes report, and the number of tasks that follows from them. See task.h. */
#include "store/service/task.h"

#include "base/find.h"
#include "base/map_values.h"
#include "sched/scale.h"

#include <sys/param.h>

#define PERCENT_MAX (100 * SERVICE_REPLICAS_MAX)

static int loads_get(struct command_env *c, struct str node, struct service_loads *out,
                     struct err *e)
{
	*out = (struct service_loads){ 0 };
	return txn_get(c->t, c->a, key_make(c->a, KEY_SERVICE_LOAD, node), service_loads_fields,
	               out, e) < 0;
}

/* A node counts for the CPU of the tasks that it has, and for requests only if it has a door. */
static int64_t percent_counted(const struct service *s, const struct service_load *load,
                               int64_t tasks)
{
	int64_t most = load->active ? PERCENT_MAX : 0;

	if (!s->spec.scale.requests)
		most = tasks * 100 * 100 / SCALE_CPU_PERCENT;
	return MAX(MIN(load->percent, most), 0);
}

int service_scale(struct command_env *c, struct rollout *r, struct err *e)
{
	struct service *s = r->service;
	struct str name = arena_printf(c->a, "%.*s/%.*s", STR_ARG(s->account), STR_ARG(s->id));
	struct str by_cpu = key_make(c->a, KEY_SCALES_BY_CPU, name);
	struct service_load sum = { 0 };
	auto_map tasks = { 0 };
	int64_t serving = 0;

	if (!s->spec.scale.max || s->removed || r->suspended)
		return txn_del(c->t, by_cpu, e);
	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		serving += t->serving;
		map_count_set(&tasks, t->node, map_count(&tasks, t->node) + t->serving);
	}
	for (const struct rollout_node *n = r->nodes; n < r->nodes + r->node_count; n++) {
		const struct service_load *load;
		struct service_loads all;

		if (loads_get(c, n->id, &all, e))
			return -1;
		if (n->lost || !(load = FIND_BY(&all.of, service, name)))
			continue;
		sum.active |= load->active;
		sum.percent += percent_counted(s, load, (int64_t)map_count(&tasks, n->id));
	}
	r->due_ns = scale_plan(s, sum, serving, c->now_ns);
	if (s->spec.scale.requests || !s->spec.replicas ||
	    s->spec.scale.max == MAX(s->spec.scale.min, 1))
		return txn_del(c->t, by_cpu, e);
	return txn_put_raw(c->t, by_cpu, STR(""), e);
}

static int load_changed(struct command_env *c, struct str name, struct err *e)
{
	struct str account, id;

	str_cut(str_head(name, 128), '/', &account, &id);
	return txn_has(c->t, service_key(c->a, account, id))
	               ? service_due(c, account, id, c->now_ns, e)
	               : 0;
}

COMMAND(cmd_service_loads)
{
	struct service_loads *now = in, before;
	struct node sender = { 0 };
	auto_map gone = { 0 };
	struct service_load *load;

	if (node_get(c, c->node, &sender, e) < 0 || loads_get(c, c->node, &before, e))
		return -1;
	now->of.n = MIN(now->of.n, SERVICE_LOADS_MAX);
	for (load = before.of.v; load < before.of.v + before.of.n; load++)
		map_put(&gone, load->service, load);
	for (load = now->of.v; load < now->of.v + now->of.n; load++) {
		const struct service_load *was = map_del(&gone, load->service);

		load->active &= !sender.worker;
		if ((!was || was->active != load->active || was->percent != load->percent) &&
		    load_changed(c, load->service, e))
			return -1;
	}
	for (size_t at = 0; (load = map_next_value(&gone, &at));)
		if (load_changed(c, load->service, e))
			return -1;
	return txn_put(c->t, key_make(c->a, KEY_SERVICE_LOAD, c->node), service_loads_fields, now,
	               e);
}
