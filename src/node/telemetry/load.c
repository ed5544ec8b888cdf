/* Tells the leader the load of the services that follow it: open requests at this node's doors, and
 * the CPU time of its tasks. Nothing is sent while the load stays about equal. */
#include "node/telemetry/telemetry.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "model/service/service.h"
#include "node/network/door.h"
#include "node/offer.h"
#include "node/report.h"

#include <stdlib.h>

#define SAMPLE_MS 2000

static struct {
	bool sending, overdue;
	int64_t sampled_ms;
	struct map cpu_ns;  /* container -> its CPU time at the last sample, plus one */
	struct map percent; /* ACCOUNT/SERVICE -> its load in the last period */
} self;

/* A task that is still starting says nothing about the load. */
static void cpu_sample(struct node_role *n, struct view_txn *t, int64_t period_ms)
{
	auto_map before = self.cpu_ns;
	struct local *l;

	self.cpu_ns = (struct map){ 0 };
	map_release(&self.percent);
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		const struct resources limits = offer_limits(&l->rec);
		const struct resources *cap = limits.cpu_quota_us > 0 ? &limits : &l->rec.resources;
		auto_arena a = ARENA_INIT;
		struct str key = key_make(&a, KEY_SCALES_BY_CPU, l->account, l->rec.task.service);
		struct str name = str_drop(key, sizeof KEY_SCALES_BY_CPU), val;
		struct task task = { 0 };
		struct cgroup_stats s;
		int64_t meant_ns = period_ms * NS_PER_MS * SCALE_CPU_PERCENT / 100;
		size_t used, was = map_count(&before, l->id);

		if (l->phase != RUNNING || !l->rec.task.id.n ||
		    view_get_raw(t, &a, key, &val, NULL) != 1)
			continue;
		scan_within(n, SAMPLE_MS);
		view_get(t, &a, task_key(&a, l->account, l->rec.task.service, l->rec.task.id),
		         task_fields, &task, NULL);
		if (!task.serving ||
		    cgroup_read_usage(&n->rt.cgroups, arena_cstr(&a, l->id), &s, NULL))
			continue;
		used = s.cpu_user + s.cpu_kernel + 1;
		map_count_set(&self.cpu_ns, l->id, used);
		if (cap->cpu_quota_us > 0 && cap->cpu_period_us > 0)
			meant_ns = meant_ns / cap->cpu_period_us * cap->cpu_quota_us;
		if (was && used > was)
			map_count_set(&self.percent, name,
			              map_count(&self.percent, name) +
			                      (used - was) * 100 / (size_t)meant_ns);
	}
}

static struct service_loads loads_now(struct view_txn *t, struct arena *a)
{
	struct service_loads all = { 0 };
	auto_map open = door_open_requests(a);

	for (struct map_entry it = { 0 }; map_next_entry(&open, &it);) {
		struct service_load load = { arena_str(a, it.key),
			                     (int64_t)map_count(&self.percent, it.key), true };
		auto_arena scratch = ARENA_INIT;
		struct service s = { 0 };

		view_get(t, &scratch, key_make(&scratch, KEY_SERVICE, it.key), service_fields, &s,
		         NULL);
		if (s.spec.scale.requests)
			load.percent = ((int64_t)map_count(&open, it.key) - 1) * 100 /
			               s.spec.scale.requests;
		ARENA_APPEND(a, &all.of, load);
	}
	for (struct map_entry it = { 0 }; map_next_entry(&self.percent, &it);)
		if (!map_count(&open, it.key))
			ARENA_APPEND(
				a, &all.of,
				(struct service_load){
					it.key, (int64_t)map_count(&self.percent, it.key), false });
	return all;
}

/* Keeps the figures that have hardly changed as they were told. Returns whether any other has. */
static bool has_news(struct service_loads *now, const struct service_loads *told)
{
	static const struct service_load none;
	auto_map gone = { 0 };
	bool news = false;

	for (size_t i = 0; i < told->of.n; i++)
		if (told->of.v[i].active || told->of.v[i].percent)
			map_put(&gone, told->of.v[i].service, &told->of.v[i]);
	for (struct service_load *load = now->of.v; load < now->of.v + now->of.n; load++) {
		const struct service_load *was = map_del(&gone, load->service) ?: (void *)&none;

		if (llabs(load->percent - was->percent) < 10 + was->percent / 10)
			load->percent = was->percent;
		news |= load->percent != was->percent || load->active != was->active;
	}
	return news || gone.n;
}

static void sent(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	self.sending = false;
	scan_within(ctx, e ? SAMPLE_MS : 0);
}

void load_sync(struct node_role *n, struct view_txn *t, bool urgent)
{
	int64_t passed_ms = clock_mono_ms() - self.sampled_ms;
	struct service_loads now, told = { 0 };
	auto_arena a = ARENA_INIT;

	if (passed_ms >= SAMPLE_MS) {
		self.sampled_ms += passed_ms;
		if (self.cpu_ns.n || view_count(t, STR(KEY_SCALES_BY_CPU "/")))
			cpu_sample(n, t, passed_ms);
	} else if (self.cpu_ns.n || view_count(t, STR(KEY_SCALES_BY_CPU "/"))) {
		scan_within(n, SAMPLE_MS - passed_ms);
	}
	self.overdue |= urgent || passed_ms >= SAMPLE_MS;
	if (!self.overdue || self.sending ||
	    view_get(t, &a, key_make(&a, KEY_SERVICE_LOAD, n->id), service_loads_fields, &told,
	             NULL) < 0)
		return;
	now = loads_now(t, &a);
	self.overdue = self.sending = has_news(&now, &told);
	if (self.sending)
		node_command(n, STR(OPERATOR_ACCOUNT), CMD_SERVICE_LOADS, service_loads_fields,
		             &now, sent, n);
}
