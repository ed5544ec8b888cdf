/* What a machine sends to the leader. It has no files and no processes: it takes what it runs from
 * the records, and each of its jobs advances by one command in a tick. */
#include "sim/year.h"

#include "base/clock.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/migration.h"
#include "model/object.h"
#include "model/shutdown.h"
#include "model/volume_restore.h"
#include "model/volume_snapshot.h"

#include <errno.h>

#define MOVE_ATTEMPTS 8
#define DISK_FULL     STR("no space left on device")

bool host_is_reachable(const struct host *h)
{
	return h && !h->removed && !h->off && !h->cut;
}

static bool is_working(const struct host *h)
{
	return host_is_reachable(h) && !h->booted;
}

/* --- containers --- */

static bool container_named(struct str id, struct container *c)
{
	struct pairs found =
		year_scan(key_make(&year.tick, KEY_CONTAINER, STR(OWNER), id, STR_NONE));

	*c = (struct container){ 0 };
	return found.n && rec_decode(&year.tick, found.v[0].val, container_fields, c, NULL) == 0;
}

static void report(const struct host *h, struct str id, struct node_report r)
{
	r.id = id;
	r.account = STR(OWNER);
	r.started.ns = r.finished.ns = clock_wall_ns();
	if (!year_send(h, OWNER, CMD_NODE_REPORT, node_report_fields, &r))
		year_fail("a node's report is refused: %s", year.e.msg);
}

static struct str start_error(const struct host *h, const struct container *c)
{
	if (str_starts(c->config.image, STR("unstartable")))
		return STR("executable file not found");
	if (c->mounts.n && !host_is_reachable(home_of(c->mounts.v[0].name)))
		return STR("the home of a volume does not answer");
	return h->disk_full ? DISK_FULL : STR_NONE;
}

static void start(const struct host *h, const struct container *c)
{
	struct node_report r = { .gen = c->start_gen, .error = start_error(h, c) };

	r.running = !r.error.n;
	r.start_failed = !r.running;
	r.exit_code = r.running ? 0 : 128;
	report(h, c->id, r);
	if (r.running && str_starts(c->config.image, STR("crashing")))
		report(h, c->id,
		       (struct node_report){ .exited = true, .gen = r.gen, .exit_code = 1 });
}

/* The decisions of node/life.c. */
static void tend(const struct host *h, struct str id)
{
	struct container c;
	bool runs, restarts;

	if (!container_named(id, &c) || !str_eq(c.node, h->id)) {
		report(h, id, (struct node_report){ .removed = true });
		return;
	}
	runs = container_is_running(&c);
	restarts = c.gen < c.start_gen || c.status == STATUS_RESTARTING;
	if (c.want == WANT_REMOVED)
		report(h, id,
		       (struct node_report){ .exited = runs, .removed = true, .gen = c.gen });
	else if (runs && (c.want == WANT_STOPPED || c.move || restarts))
		report(h, id, (struct node_report){ .exited = true, .gen = c.gen });
	else if (c.want == WANT_RUNNING && restarts && !c.held && h->stage < SHUTDOWN_SNAPSHOT)
		start(h, &c);
}

static void report_all_ended(const struct host *h)
{
	struct container_list all;

	READ_ALL(KEY_CONTAINER, container, all);
	EACH_IN (c, all) {
		struct node_report r = { .exited = true,
			                 .gen = c->gen,
			                 .exit_code = 137,
			                 .interrupted = h->stopped_clean,
			                 .unseen = !h->stopped_clean };

		if (str_eq(c->node, h->id) && container_is_running(c))
			report(h, c->id, r);
	}
}

static bool have_stopped(struct pairs containers)
{
	struct container c;

	EACH_IN (p, containers) {
		if (container_named(p->key, &c) && container_is_running(&c) &&
		    host_is_reachable(host_named(c.node)))
			return false;
	}
	return true;
}

/* --- moves, snapshots and restores (api/transfer) --- */

static const char *next_action(const struct migration *m)
{
	if (!m->attempt)
		return "attempt";
	if (m->switched || !str_is(m->phase, "switch"))
		return "next";
	if (!m->held)
		return "hold";
	return have_stopped(migration_stops(&year.tick, m)) ? "commit" : "progress";
}

static bool move_step(const struct host *h, const struct migration *m, const char *action)
{
	year_trace("  move of %.*s to %.*s: %s", STR_ARG(m->name), STR_ARG(m->target_name), action);
	return AS_OWNER(h, CMD_MIGRATION_STEP, migration_step,
	                { .id = m->id, .action = str_of(action), .attempt = m->attempt });
}

static void drive_move(const struct migration *m)
{
	const struct host *h = host_named(m->source), *target = host_named(m->target);
	bool copies = m->switched || (host_is_reachable(target) && !target->disk_full);

	if (!is_working(h) || !str_is(m->state, "running"))
		return;
	if (copies && move_step(h, m, next_action(m)))
		return;
	if (m->attempt >= MOVE_ATTEMPTS || !move_step(h, m, "attempt"))
		move_step(h, m, "fail");
}

/* One empty archive stands for all snapshots of a volume. */
static void take_snapshot(const struct snapshot_plan *plan)
{
	struct snapshot_plan done = { .volume = plan->volume, .name = plan->name };
	struct object_change archive = {
		.parents = true, .object = { .md5 = STR("0123456789abcdef"), .copies = 1 }
	};
	bool due = plan->due.ns && plan->due.ns <= clock_wall_ns();
	const struct host *h = plan->pending || due ? home_of(plan->volume) : NULL;

	if (!is_working(h))
		return;
	archive.path = arena_printf(&year.tick, "/" OWNER "/stor/volume-snapshots/%.*s/latest",
	                            STR_ARG(plan->volume));
	if (h->disk_full)
		done.error = DISK_FULL;
	else if (!year_send(h, OWNER, CMD_OBJECT_PUT, object_change_fields, &archive))
		year_fail("a snapshot cannot be stored: %s", year.e.msg);
	done.due.ns = plan->pending ? 0 : plan->due.ns;
	year_send(h, OWNER, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &done);
}

static bool restore_step(const struct volume_restore *r, const char *action, struct str error)
{
	year_trace("  restore of %.*s on %.*s: %s %.*s", STR_ARG(r->volume),
	           STR_ARG(r->target_name), action, STR_ARG(error));
	return AS_OWNER(
		host_named(r->target), CMD_RESTORE_STEP, restore_step,
		{ .volume = r->volume, .id = r->id, .action = str_of(action), .error = error });
}

static void drive_restore(const struct volume_restore *r)
{
	const struct host *h = host_named(r->target);

	if (!restore_is_running(r) || !is_working(h))
		return;
	if (r->installed || h->disk_full)
		restore_step(r, "end", r->installed ? STR("") : DISK_FULL);
	else if (r->switched && !have_stopped(r->containers))
		return;
	else if (!restore_step(r, r->switched ? "release" : "switch", STR("")) &&
	         year.e.code != EINPROGRESS)
		restore_step(r, "end", arena_str(&year.tick, str_of(year.e.msg)));
}

static void drive_transfers(void)
{
	struct volume_restores restores;
	struct migrations moves;
	struct {
		struct snapshot_plan *v;
		size_t n;
	} plans;

	READ_ALL(KEY_MIGRATION, migration, moves);
	EACH_IN (m, moves) {
		drive_move(m);
	}
	READ_ALL(KEY_SNAPSHOT_PLAN, snapshot_plan, plans);
	EACH_IN (plan, plans) {
		take_snapshot(plan);
	}
	READ_ALL(KEY_RESTORE, volume_restore, restores);
	EACH_IN (r, restores) {
		drive_restore(r);
	}
}

/* --- the machine --- */

static void register_node(struct host *h)
{
	struct node n = {
		.id = h->id,
		.name = h->name,
		.hostname = h->name,
		.address = arena_printf(&year.tick, "10.0.%d.%d:2377", h->address,
		                        (int)(h - year.hosts) + 1),
		.cpus = 16,
		.memory = INT64_C(64) << 30,
		.disk = INT64_C(4) << 40,
		.records = triton_records,
	};

	if (!year_send(h, OPERATOR_ACCOUNT, CMD_NODE_REGISTER, node_fields, &n))
		year_fail("a node cannot register: %s", year.e.msg);
	report_all_ended(h);
	h->booted = h->stopped_clean = false;
}

void host_join(void)
{
	struct host *h = &year.hosts[year.host_count];

	if (year.host_count == HOSTS_MAX)
		return;
	h->id = arena_printf(&year.lasting, "%032d", ++year.host_count);
	h->name = arena_printf(&year.lasting, "n%d", year.host_count);
	h->heard_ms = year.now_ms;
	year_trace("%s joins", h->name.p);
	if (year.host_count == 1)
		AS_OPERATOR(h, CMD_CLUSTER_INIT, cluster_init,
		            { .cluster.name = STR("dc1"),
		              .node = { .name = h->name, .records = triton_records } });
	register_node(h);
}

void host_mend(struct host *h)
{
	if (h->off || h->cut || h->disk_full)
		year_trace("%s is well again", h->name.p);
	h->booted |= h->off;
	h->off = h->cut = h->disk_full = false;
	h->mend_ms = 0;
}

/* The stages and time limits of node/shutdown.c. */
static void shut_down(struct host *h)
{
	static const int64_t limit_s[] = {
		[SHUTDOWN_REPLACE] = 60,  [SHUTDOWN_DRAIN] = 30,    [SHUTDOWN_MOVE] = 80,
		[SHUTDOWN_WITHDRAW] = 10, [SHUTDOWN_SNAPSHOT] = 50, [SHUTDOWN_LEAVE] = 5,
	};
	struct shutdown_progress progress = { 0 };

	if (is_working(h) &&
	    !AS_OPERATOR(h, CMD_NODE_SHUTDOWN, node_shutdown, { .stage = h->stage }))
		year_fail("a stage of a shutdown is refused: %s", year.e.msg);
	else if (is_working(h))
		rec_decode(&year.tick, year.result, shutdown_progress_fields, &progress, NULL);
	if (progress.waiting && year.now_ms < h->stage_ms + limit_s[h->stage] * 1000)
		return;
	year_trace("  %s ends stage %d%s", h->name.p, (int)h->stage,
	           progress.waiting ? ", out of time" : "");
	h->stage_ms = year.now_ms;
	h->off = h->stage == SHUTDOWN_LEAVE;
	h->stage = h->off ? 0 : h->stage + 1;
	h->stopped_clean |= h->stage == SHUTDOWN_SNAPSHOT;
	if (h->stage == SHUTDOWN_SNAPSHOT && is_working(h))
		report_all_ended(h);
}

static void host_work(struct host *h)
{
	struct pairs work = year_scan(key_prefix(&year.tick, KEY_WORK, h->id, STR_NONE));
	struct pairs orphans = year_scan(key_prefix(&year.tick, KEY_ORPHAN, h->id, STR(OWNER)));
	struct pairs draining = year_scan(STR(KEY_TASK_DRAINING "/"));
	int64_t newest = 0, since;

	h->heard_ms = year.now_ms;
	if (h->booted)
		register_node(h);
	EACH_IN (w, work) {
		if (year_roll(4))
			tend(h, w->key);
	}
	EACH_IN (volume, orphans) {
		AS_OWNER(h, CMD_VOLUME_SET_ASIDE, by_name, { volume->key });
	}
	EACH_IN (task, draining) {
		if (str_to_i64(task->val, &since) && since > newest)
			newest = since;
	}
	if (newest > h->released)
		AS_OPERATOR(h, CMD_TASK_RELEASE, task_release,
		            { .revision = h->released = newest });
}

void hosts_work(void)
{
	EACH_HOST (h) {
		if (h->mend_ms && h->mend_ms <= year.now_ms && !h->stage)
			host_mend(h);
		if (host_is_reachable(h))
			host_work(h);
		if (h->stage)
			shut_down(h);
	}
	drive_transfers();
}
