/* The drivers of api/transfer. Each advances by one command in a tick, and chooses its snapshot
 * with the program's own functions. */
#include "sim/year.h"

#include "api/object/blobs.h"
#include "api/volume/default_snapshots.h"
#include "api/volume/restores.h"
#include "api/volume/volume_snapshots.h"
#include "base/clock.h"
#include "codec/rec.h"
#include "model/volume/migration.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_standby.h"
#include "store/volume/lasting.h"
#include "store/volume/snapshot_set.h"

#include <errno.h>
#include <sys/param.h>

#define MOVE_ATTEMPTS   8
#define SET_ASIDE_MS    5000
#define DEFAULT_SCAN_MS 5000
#define WRITES_HEADER   "m-writes" /* stands for the files of a snapshot */

static bool have_stopped(struct pairs containers)
{
	EACH_IN (p, containers) {
		struct container c = container_with(p->key);

		if (container_is_running(&c) && host_is_reachable(host_named(c.node)))
			return false;
	}
	return true;
}

/* --- moves --- */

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
	struct migration after = { 0 };

	year_trace("  move of %.*s to %.*s: %s", STR_ARG(m->name), STR_ARG(m->target_name), action);
	if (!year_send(h, arena_cstr(&year.tick, m->account), CMD_MIGRATION_STEP,
	               migration_step_fields,
	               &(struct migration_step){
			       .id = m->id, .action = str_of(action), .attempt = m->attempt }))
		return false;
	RESULT(migration, after);
	EACH_IN (volume, after.volumes) {
		if (after.switched && !m->switched)
			data_moved(volume->key, host_named(after.target));
	}
	EACH_IN (container, after.containers) {
		if (after.switched && !m->switched && str_eq(container->val, m->source))
			compose_moved(container->key);
	}
	return true;
}

static void drive_move(const struct migration *m)
{
	const struct host *h = host_named(m->source), *target = host_named(m->target);
	bool copies = m->switched || (host_is_reachable(target) && !target->disk_full);

	if (!host_is_working(h) || !str_is(m->state, "running"))
		return;
	if (copies && move_step(h, m, next_action(m)))
		return;
	if (m->attempt >= MOVE_ATTEMPTS || !move_step(h, m, "attempt"))
		move_step(h, m, "fail");
}

/* --- snapshots --- */

static void header_add(struct object *o, const char *name, int64_t value)
{
	pairs_add(&year.tick, &o->meta.headers, str_of(name),
	          arena_printf(&year.tick, "%lld", (long long)value));
}

static void snapshot_store(const struct host *h, struct str volume, struct str name,
                           struct str with, bool by_default)
{
	struct object_change archive = {
		.parents = true, .object = { .md5 = STR("0123456789abcdef"), .copies = 1 }
	};
	auto_request r = request_begin(OWNER);
	struct volume_snapshot latest;
	struct volume v = volume_named(volume);
	struct volume_restore last;
	int64_t files_ns;

	api_restore_find(r, volume, &last, &year.e);
	api_volume_snapshot_find(r, arena_printf(&year.tick, "%.*s@latest", STR_ARG(volume)),
	                         &latest, &year.e);
	files_ns = MAX(v.created.ns, restore_first_order(&last));
	archive.path = volume_snapshot_path(r, volume, name);
	if (by_default) {
		archive.path = default_snapshot_path(&year.tick, STR(OWNER), volume, name);
		header_add(&archive.object, SNAPSHOT_SCHEDULE_HEADER, volume_id(&v));
	}
	if (str_starts(name, STR("auto-")) && volume_follows_project(&v.options))
		header_add(&archive.object, SNAPSHOT_SCHEDULE_HEADER, volume_id(&v));
	if (with.n)
		pairs_add(&year.tick, &archive.object.meta.headers, STR(SNAPSHOT_WITH_HEADER),
		          with);
	header_add(&archive.object, SNAPSHOT_AFTER_HEADER, MAX(latest.order, files_ns));
	header_add(&archive.object, WRITES_HEADER, (int64_t)data_snapshot(volume));
	if (!year_send(h, by_default ? EXPENDABLE_LOGIN : OWNER, CMD_OBJECT_PUT,
	               object_change_fields, &archive))
		year_fail("a snapshot cannot be stored: %s", year.e.msg);
}

/* A turn that is far away was planned before the time was set back. */
static bool is_due(const struct snapshot_plan *plan)
{
	int64_t wait_ns = plan->due.ns - clock_wall_ns();
	struct snapshot_schedule schedule = { 0 };
	struct volume v;

	if (plan->pending || !plan->due.ns || wait_ns <= NS_PER_MINUTE)
		return plan->pending || (plan->due.ns && wait_ns <= 0);
	v = volume_named(plan->volume);
	snapshot_schedule_parse(&v.options, &schedule, &year.e);
	return wait_ns > schedule.interval_ns + NS_PER_MINUTE;
}

/* Those that get their snapshots together with that one. */
static struct strs set_of(const struct snapshot_plan *plan)
{
	struct volume v = volume_named(plan->volume);
	struct volume_set all = { 0 };
	struct strs names = { 0 };
	auto_view t = { 0 };

	view_begin(year.view, &t, &year.e);
	if (plan->pending)
		volumes_requested_with(object_tree_of(&t, &year.tick), &v, plan, &all, &year.e);
	else
		volumes_scheduled_with(object_tree_of(&t, &year.tick), &v, &all, &year.e);
	EACH_IN (it, all)
		if (!str_is(it->hold, HOLD_REPLACE))
			strs_add(&year.tick, &names, it->name);
	return names;
}

static struct snapshot_plan plan_of(struct str volume)
{
	auto_request r = request_begin(OWNER);
	struct snapshot_plan plan;

	api_snapshot_plan(r, volume, &plan, &year.e);
	rec_copy(&year.tick, snapshot_plan_fields, &plan, &plan);
	return plan;
}

static void take_snapshots(struct str first)
{
	struct snapshot_plan plan = plan_of(first);
	const struct host *h = is_due(&plan) ? home_of(first) : NULL;
	struct str name = plan.name, with = STR_NONE;
	struct strs set;

	if (!host_is_working(h) || str_is(volume_named(first).hold, HOLD_REPLACE))
		return;
	set = set_of(&plan);
	if (!plan.pending) {
		name = arena_printf(&year.tick, "auto-%lld", (long long)year.now_ms);
		with = set.n > 1 ? strs_join(&year.tick, &set, ',') : with;
	}
	EACH_IN (volume, set) {
		if (failovers_tear(*volume))
			return;
		if (!h->disk_full)
			snapshot_store(h, *volume, name, with, false);
	}
	EACH_IN (volume, set)
		AS_OWNER(h, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan,
		         { .volume = *volume,
		           .name = name,
		           .due.ns = plan.pending ? 0 : plan_of(*volume).due.ns,
		           .error = h->disk_full ? STR(DISK_FULL) : STR_NONE });
}

static struct strs default_turns_due(void)
{
	auto_request r = request_begin(OWNER);
	auto_view t = { 0 };
	auto_lasting lasting = { .state = object_tree_of(&t, &r->arena) };
	int64_t now_ns = clock_wall_ns(), interval_ns;
	struct strs due = { 0 };
	struct volumes all;

	READ_ALL(KEY_VOLUME "/" OWNER, volume, all);
	view_begin(year.view, &t, &year.e);
	interval_ns = default_snapshot_interval(lasting.state);
	EACH_IN (v, all) {
		struct snapshot_plan plan;

		if (interval_ns && !v->hold.n && volume_follows_default(v) &&
		    api_snapshot_plan(r, v->name, &plan, &year.e) == 0 &&
		    default_turn_due(&plan.turn, v, interval_ns, now_ns) <= now_ns &&
		    volume_is_lasting(&lasting, v))
			strs_add(&year.tick, &due, v->name);
	}
	return due;
}

static void take_default_snapshots(void)
{
	struct strs due = default_turns_due();

	EACH_IN (volume, due) {
		struct snapshot_plan done = { .volume = *volume,
			                      .turn.current.ns = clock_wall_ns() };
		const struct host *h = home_of(*volume);
		auto_request r = request_begin(OWNER);

		if (!host_is_working(h))
			continue;
		done.turn.snapshot =
			arena_printf(&year.tick, "default-%lld", (long long)year.now_ms);
		if (h->disk_full)
			done.turn.error = STR(DISK_FULL);
		else
			snapshot_store(h, *volume, done.turn.snapshot, STR_NONE, true);
		year_send(h, OWNER, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &done);
		if (default_snapshots_prune(api_of(r), STR(OWNER), *volume, &year.e))
			year_fail("default snapshots cannot be pruned: %s", year.e.msg);
	}
}

static struct str name_of(const struct volume_snapshot *s)
{
	return arena_printf(&year.tick, "%.*s@%.*s", STR_ARG(s->volume), STR_ARG(s->name));
}

static void update_standby(struct volume_standby *s)
{
	const struct host *h = host_named(s->node);
	int64_t wait_ns = s->retry.ns - clock_wall_ns();
	auto_request r = NULL;
	struct volume_snapshot newest;

	if (s->done == s->wanted || !host_is_working(h) ||
	    (wait_ns > 0 && wait_ns <= 2 * STANDBY_PATIENCE_NS))
		return;
	r = request_begin(OWNER);
	s->snapshot = s->error = STR_NONE;
	if (api_restore_newest(r, s->volume, &newest, &year.e) == 0)
		s->snapshot = name_of(&newest);
	if (s->snapshot.n && h->disk_full) {
		s->error = STR(DISK_FULL);
		strs_add(&year.tick, &s->full, s->node);
	}
	year_send(h, OWNER, CMD_STANDBY_REPORT, volume_standby_fields, s);
}

/* --- restores --- */

static bool restore_step(const struct volume_restore *r, const char *action, struct str error)
{
	year_trace("  restore of %.*s from %.*s on %.*s: %s %.*s", STR_ARG(r->volume),
	           STR_ARG(r->snapshot), STR_ARG(r->target_name), action, STR_ARG(error));
	return AS_OWNER(host_named(r->target), CMD_RESTORE_STEP, restore_step,
	                { .volume = r->volume,
	                  .id = r->id,
	                  .action = str_of(action),
	                  .error = error,
	                  .snapshot = r->snapshot });
}

static void restore_give_up(const struct volume_restore *r)
{
	restore_step(r, "end", arena_str(&year.tick, str_of(year.e.msg)));
}

static bool find_removed(const struct volume_restore *r, uint64_t *writes)
{
	struct removed_volumes all;

	READ_ALL(KEY_REMOVED, removed_volume, all);
	EACH_IN (it, all) {
		if (str_eq(it->id, r->removed)) {
			*writes = data_of_removed(&it->volume);
			return true;
		}
	}
	year_fail("the files of %.*s went during its undelete", STR_ARG(r->volume));
	return false;
}

/* A failover chooses its snapshot here. */
static bool unpack(struct volume_restore *it, uint64_t *writes)
{
	auto_request r = request_begin(OWNER);
	struct volume_snapshot s;
	struct object archive;

	if (it->removed.n)
		return find_removed(it, writes);

	if (it->snapshot.n ? api_volume_snapshot_find(r, it->snapshot, &s, &year.e)
	                   : api_restore_newest(r, it->volume, &s, &year.e))
		return false;
	it->snapshot = name_of(&s);
	return object_stat(OBJECTS_OF(r), s.path, &archive, &year.e) == 0 &&
	       str_to_u64(pairs_value(&archive.meta.headers, WRITES_HEADER), writes);
}

static void drive_restore(struct volume_restore *r)
{
	const struct host *h = host_named(r->target);
	uint64_t writes;

	if (!restore_is_running(r) || !host_is_working(h) || failovers_delay(r->volume))
		return;
	if (r->installed || h->disk_full) {
		restore_step(r, "end", r->installed ? STR("") : STR(DISK_FULL));
	} else if (!unpack(r, &writes)) {
		restore_give_up(r);
	} else if ((r->project.n || r->set.n) && !r->staged) {
		if (!restore_step(r, "stage", STR("")))
			restore_give_up(r);
	} else if (!r->switched) {
		if (!restore_step(r, "switch", STR("")) && year.e.code != ETIME)
			restore_give_up(r);
	} else if (have_stopped(r->containers)) {
		if (restore_step(r, "release", STR("")))
			data_restored(r, writes);
		else
			restore_give_up(r);
	}
}

/* --- removed volumes --- */

static void set_aside(const struct removed_volume *it)
{
	const struct host *h = host_named(it->node);

	if (!it->set_aside.ns && host_is_working(h))
		year_send(h, OWNER, CMD_REMOVED_REPORT, removed_report_fields,
		          &(struct removed_report){ .id = it->id, .bytes = 1 << 20 });
}

void transfers_work(void)
{
	struct removed_volumes removed = { 0 };
	LIST_OF(struct snapshot_plan) plans;
	struct volume_standbys standbys;
	struct volume_restores restores;
	struct migrations moves;

	if (year.now_ms % SET_ASIDE_MS == 0)
		READ_ALL(KEY_REMOVED "/" OWNER, removed_volume, removed);
	EACH_IN (it, removed) {
		set_aside(it);
	}
	READ_ALL(KEY_MIGRATION, migration, moves);
	EACH_IN (m, moves) {
		drive_move(m);
	}
	READ_ALL(KEY_SNAPSHOT_PLAN, snapshot_plan, plans);
	EACH_IN (plan, plans) {
		if (is_due(plan))
			take_snapshots(plan->volume);
	}
	if (year.now_ms % DEFAULT_SCAN_MS == 0)
		take_default_snapshots();
	READ_ALL(KEY_STANDBY, volume_standby, standbys);
	EACH_IN (s, standbys) {
		update_standby(s);
	}
	READ_ALL(KEY_RESTORE, volume_restore, restores);
	EACH_IN (r, restores) {
		drive_restore(r);
	}
}
