/* The wiring of role/scheduler/scheduler.c. As there, a service gets a step only when it is due or
 * a node has changed, so a missing wakeup leaves it stuck. */
#include "sim/year.h"

#include "base/clock.h"
#include "model/node/shutdown.h"
#include "role/scheduler/decisions.h"

#include <stdlib.h>

#define PASS_MS 5000

static const struct liveness no_heartbeats;

static int by_volume(const void *x, const void *y)
{
	return str_cmp(((const struct volume_restore *)x)->volume,
	               ((const struct volume_restore *)y)->volume);
}

static void fail_over(struct departure d)
{
	struct volume_restores volumes = { 0 };
	struct move_list moves;
	auto_view t = { 0 };

	if (view_begin(year.view, &t, NULL))
		abort();
	if (d.verdict.leave && d.verdict.replace && !str_is(d.node->availability, "drain"))
		volumes = volumes_to_fail_over(&t, &year.tick, d.node->id, &no_heartbeats);
	moves = containers_to_move(&t, &year.tick, &(struct departures){ &d, 1 }, &no_heartbeats,
	                           year.now_ms);
	if (volumes.n) /* they come in the random order of a map */
		qsort(volumes.v, volumes.n, sizeof *volumes.v, by_volume);
	EACH_IN (r, volumes) {
		year_send(NULL, OWNER, CMD_RESTORE_BEGIN, volume_restore_fields, r);
	}
	EACH_IN (m, moves) {
		struct container_move q = move_command(m);

		year_send(NULL, OWNER, CMD_CONTAINER_MOVE, container_move_fields, &q);
	}
}

static void judge(const struct node *n)
{
	int64_t silent_ms = year.now_ms - host_named(n->id)->heard_ms;
	struct watch_verdict v = watch_node(n, silent_ms, year.now_ms - year.elected_ms);

	if (v.state) {
		year_trace("  %.*s is %s", STR_ARG(n->name), v.state);
		AS_OPERATOR(NULL, CMD_NODE_STATE, node_update,
		            { .id = n->id, .state = str_of(v.state) });
	}
	if (year.now_ms % PASS_MS)
		return;
	if (v.leave || v.replace)
		fail_over((struct departure){ n, v });
	if (!silent_ms && year_scan(key_make(&year.tick, KEY_ABSENCE, n->id, STR_NONE, STR_NONE)).n)
		AS_OPERATOR(NULL, CMD_NODE_PRESENT, by_id, { n->id });
}

/* The program's driver says which services need a step though they are not due. */
static struct map *services_to_sweep(void)
{
	static struct service_driver driver;
	static struct loop loop; /* never runs */
	static int64_t elected_ms;

	if (!driver.view) {
		if (loop_init(&loop, NULL))
			abort();
		service_driver_init(&driver, &loop, year.view, NULL);
	}
	driver.view = year.view; /* a copy of the state has its own */
	service_driver_lead(&driver, elected_ms == year.elected_ms);
	elected_ms = year.elected_ms;
	return &driver.unswept;
}

static void step_services(void)
{
	struct pairs all = year_scan(STR(KEY_SERVICE "/")),
		     due = year_scan(STR(KEY_SERVICE_DUE "/"));
	struct map *unswept = services_to_sweep();

	EACH_IN (s, all) {
		const struct str *when = pairs_get(&due, s->key);
		int64_t due_ns = INT64_MAX;

		if (when)
			str_to_i64(*when, &due_ns);
		if (!map_del(unswept, s->key) && due_ns > clock_wall_ns())
			continue;
		if (!AS_OWNER(NULL, CMD_SERVICE_STEP, by_id, { str_drop(s->key, sizeof OWNER) }))
			year_fail("a step of a service fails: %s", year.e.msg);
	}
}

static void review_standbys(void)
{
	struct volume_standbys all;
	auto_view t = { 0 };

	if (view_begin(year.view, &t, NULL))
		abort();
	all = standbys_to_review(&t, &year.tick);
	EACH_IN (s, all) {
		AS_OWNER(NULL, CMD_STANDBY_REVIEW, by_name, { s->volume });
	}
}

void leader_work(void)
{
	struct pairs removed = year_scan(STR(KEY_LEAVING_NODE "/"));
	struct nodes all;

	READ_ALL(KEY_NODE, node, all);
	EACH_IN (n, all) {
		judge(n);
	}
	EACH_IN (n, removed) {
		AS_OPERATOR(NULL, CMD_NODE_FORGET, by_id, { n->key });
	}
	if (year.now_ms % PASS_MS == 0)
		review_standbys();
	step_services();
}
