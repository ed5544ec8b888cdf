#include "store/volume/volume_copy.h"

#include "base/find.h"
#include "model/account/account.h"
#include "model/backup/backup_gaps.h"
#include "model/backup/backup_schedule.h"
#include "model/command.h"
#include "model/keys.h"
#include "model/node/failover.h"
#include "model/object/bucket.h"
#include "model/project/project.h"
#include "model/service/service.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_restore.h"
#include "store/state_walk.h"
#include "store/volume/snapshot_list.h"

#include <sys/param.h>

#define FAILOVER_LAG_NS NS_PER_HOUR /* by which its snapshots may be late */

struct search {
	struct object_tree state;
	struct copy_query q;
	const struct volume *v;
	struct volume_restore last;
	int64_t since_ns; /* what is older is of an earlier volume, or a restore has discarded it */
	struct volume_copy best;
	bool whole_only; /* it passes over snapshots that the rest of its project lacks */
	/* The snapshots of its project's other volumes. It passes over those of its own whose
	 * counterpart there is out of reach. */
	LIST_OF(struct volume_snapshots) siblings;
	bool home_is_down;
	bool fell_back; /* it has passed over one because something is out of reach */
};

static int record_get(const struct search *s, const char *kind, const struct field *f, void *out,
                      struct err *e)
{
	return state_get(s->state, key_make(s->state.a, kind, s->v->account, s->v->name), f, out,
	                 e);
}

/* A node without a server id is known only from a backup. */
static bool node_is_in_reach(struct object_tree state, const struct node *n, struct copy_query q)
{
	bool is_down = str_is(n->state, "lost") || strs_has(&state.silent, n->id);

	return n->id.n && !strs_has(&q.without, n->id) && (!is_down || (q.patient && n->server));
}

static int node_read(struct object_tree state, struct str id, struct node *out, struct err *e)
{
	*out = (struct node){ 0 };
	return state_get(state, key_make(state.a, KEY_NODE, id), node_fields, out, e) < 0 ? -1 : 0;
}

static void offer(struct search *s, struct volume_copy copy)
{
	if (s->best.kind == VOLUME_COPY_NONE || copy.time_ns > s->best.time_ns)
		s->best = copy;
}

/* Whether the name stood for this volume at that time. */
static bool existed_at(const struct volume *v, int64_t ns)
{
	return ns >= MAX(v->created.ns, v->past.returned.ns) ||
	       (ns >= v->past.from.ns && ns < v->past.until.ns);
}

/* A copy that could not be restored does not stand in the way of an older one. */
static bool last_restore_failed(const struct search *s)
{
	return s->last.id.n && !s->last.installed && !restore_is_running(&s->last) &&
	       !s->last.interrupted;
}

/* Releases up to 0.6.0 did not name the backup. */
static bool backup_has_failed(const struct search *s, const struct volume_copy *backup)
{
	return last_restore_failed(s) && s->last.from_backup &&
	       (s->last.backup.n ? str_eq(s->last.backup, backup->ref)
	                         : backup->time_ns <= s->last.created.ns);
}

/* --- the standby --- */

static int standby_find(struct search *s, struct err *e)
{
	struct drbd_volume copies = { 0 };
	struct node standby = { 0 };

	if (record_get(s, KEY_DRBD_VOLUME, drbd_volume_public_fields, &copies, e) < 0 ||
	    (copies.in_sync && node_read(s->state, copies.standby, &standby, e)))
		return -1;
	if (node_is_in_reach(s->state, &standby, s->q))
		s->best.kind = VOLUME_COPY_STANDBY;
	return 0;
}

/* --- snapshots --- */

static int blob_is_readable(struct object_tree state, struct str id, struct copy_query q,
                            struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct blob b = { 0 };
	struct node holder;

	state.a = &scratch;
	if (state_get(state, blob_key(state.a, id), blob_fields, &b, e) < 0)
		return -1;
	for (size_t i = 0; i < b.copies.holders.n; i++) {
		if (node_read(state, b.copies.holders.v[i], &holder, e))
			return -1;
		if (holder_is_bucket(b.copies.holders.v[i]) || node_is_in_reach(state, &holder, q))
			return 1;
	}
	return 0;
}

int snapshot_is_readable(struct object_tree state, const struct volume_snapshot *s,
                         struct copy_query q, struct err *e)
{
	struct blob_parts parts;
	int readable = 1;

	if (snapshot_parts(state, s, &parts, e))
		return -1;
	for (size_t i = 0; readable > 0 && i < parts.n; i++)
		readable = blob_is_readable(state, parts.v[i].id, q, e);
	return readable;
}

static int siblings_read(struct search *s, struct err *e)
{
	auto_state_walk all = { .state = s->state,
		                .prefix = key_prefix(s->state.a, KEY_VOLUME, s->v->account) };
	struct str project = volume_project(s->v);
	struct volume_snapshots own;
	struct volume v;
	int more = 0;

	while (project.n && (more = STATE_NEXT(&all, volume_fields, &v, e)) > 0) {
		if (!str_eq(volume_project(&v), project) || str_eq(v.name, s->v->name) ||
		    v.anonymous || volume_has_two_copies(&v.options))
			continue;
		if (snapshots_list_own(s->state, s->v->account, arena_str(s->state.a, v.name), &own,
		                       e))
			return -1;
		ARENA_APPEND(s->state.a, &s->siblings, own);
	}
	return more;
}

/* The one that was taken with it. A volume that was unchanged then has only an earlier one. */
static const struct volume_snapshot *counterpart_of(const struct volume_snapshots *all,
                                                    const struct volume_snapshot *it)
{
	const struct volume_snapshot *found = FIND_BY(all, name, it->name);

	for (size_t i = all->n; !found && i-- > 0;)
		found = all->v[i].order <= it->order ? &all->v[i] : NULL;
	return found;
}

/* Together with its counterparts. 1, 0, -1. */
static int snapshot_is_in_reach(struct search *s, const struct volume_snapshot *it, struct err *e)
{
	int readable = snapshot_is_readable(s->state, it, s->q, e);

	for (size_t i = 0; readable > 0 && i < s->siblings.n; i++) {
		const struct volume_snapshot *other = counterpart_of(&s->siblings.v[i], it);

		readable = other ? snapshot_is_readable(s->state, other, s->q, e) : 1;
	}
	s->fell_back |= !readable;
	return readable;
}

/* `it` may be NULL. Returns whether it is readable and trusted, or -1. */
static int snapshot_offer(struct search *s, const struct volume_snapshot *it, int64_t time_ns,
                          struct err *e)
{
	int readable = it && !it->suspect ? snapshot_is_in_reach(s, it, e) : 0;

	if (readable > 0)
		offer(s, (struct volume_copy){ .kind = VOLUME_COPY_SNAPSHOT,
		                               .time_ns = time_ns,
		                               .ref = arena_printf(s->state.a, "%.*s@%.*s",
		                                                   STR_ARG(it->volume),
		                                                   STR_ARG(it->name)) });
	return readable;
}

static int64_t began_ns(const struct volume_snapshot *it)
{
	return it->order - (it->created.ns - it->began.ns);
}

/* The volume was equal to the snapshot that it was restored from, which may be another volume's.
 * The restore has discarded only what came after that, so the volume's earlier ones are the last
 * resort. */
static int origin_find(struct search *s, struct files_origin from, struct err *e)
{
	const struct volume_snapshot *origin;
	struct volume_snapshots all;
	struct str volume, name;
	int found;

	if (!str_cut(from.snapshot, '@', &volume, &name))
		return 0;
	if (snapshots_list(s->state, s->v->account, volume, &all, e))
		return -1;
	origin = FIND_BY(&all, name, name);
	if (origin && s->last.had_until.ns && origin->order >= s->last.had_until.ns)
		return 0; /* other files have got that name meanwhile */
	found = snapshot_offer(s, origin, from.installed.ns, e);
	s->best.restored = found > 0;
	if (!origin || !str_eq(volume, s->v->name) || s->q.unattended)
		return found < 0 ? -1 : 0;
	for (size_t i = (size_t)(origin - all.v);
	     !found && i-- > 0 && existed_at(s->v, all.v[i].order);)
		if (!all.v[i].foreign)
			found = snapshot_offer(s, &all.v[i], began_ns(&all.v[i]), e);
	return found < 0 ? -1 : 0;
}

static bool had_these_files_at(const struct search *s, int64_t ns)
{
	if (!s->last.had_until.ns) /* an earlier release has removed them */
		return existed_at(s->v, ns);
	return ns >= s->last.had_from.ns && ns < s->last.had_until.ns;
}

/* Until undeleted files get a new snapshot, they have those from before their removal. Those may be
 * much older than the schedule of a failover promises, so that takes none. */
static int past_find(struct search *s, const struct volume_snapshots *all, struct err *e)
{
	int found = 0;

	if (s->q.snapshots || (s->q.unattended && volume_fails_over(&s->v->options)))
		return 0;
	for (size_t i = all->n; !found && i-- > 0;)
		if (had_these_files_at(s, all->v[i].order))
			found = snapshot_offer(s, &all->v[i], began_ns(&all->v[i]), e);
	if (!found)
		return origin_find(s, s->last.had_origin, e);
	return found < 0 ? -1 : 0;
}

/* A snapshot is as old as its beginning, but keeps its place if the time had been set back. */
static int64_t time_of(const struct search *s, const struct volume_snapshot *it)
{
	return MAX(began_ns(it), s->since_ns);
}

/* A volume that is gone lacks nothing. 1, 0, -1. */
static int sibling_has(struct search *s, struct str volume, struct str name, struct err *e)
{
	const struct volume_snapshot *it;
	struct volume_snapshots all;
	struct volume v = { 0 };

	if (state_get(s->state, key_make(s->state.a, KEY_VOLUME, s->v->account, volume),
	              volume_fields, &v, e) < 0 ||
	    snapshots_list_own(s->state, s->v->account, volume, &all, e))
		return -1;
	it = FIND_BY(&all, name, name);
	if (!volume_fails_over_with_project(&v))
		return 1;
	return it && !it->suspect ? snapshot_is_in_reach(s, it, e) : 0;
}

/* Its node may have died before it had stored those of the other volumes. 1, 0, -1. */
static int snapshot_is_whole(struct search *s, const struct volume_snapshot *it, struct err *e)
{
	int whole = it->scheduled;

	for (struct str rest = it->with, volume; whole > 0 && str_next(&rest, ',', &volume);)
		if (volume.n && !str_eq(volume, it->volume))
			whole = sibling_has(s, volume, it->name, e);
	return whole;
}

static bool any_has_siblings(const struct volume_snapshots *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].with.n)
			return true;
	return false;
}

static int snapshot_find(struct search *s, struct err *e)
{
	const struct files_origin origin = { s->last.origin, { s->since_ns } };
	const int64_t first_order = MAX(s->since_ns, restore_first_order(&s->last));
	const struct volume_snapshot *confirmed;
	struct snapshot_plan plan = { 0 };
	struct volume_snapshots all;
	int found = 0;

	if (snapshots_list_own(s->state, s->v->account, s->v->name, &all, e) ||
	    record_get(s, KEY_SNAPSHOT_PLAN, snapshot_plan_fields, &plan, e) < 0)
		return -1;
	confirmed = FIND_BY(&all, name, plan.turn.snapshot);
	s->whole_only &= any_has_siblings(&all);
	for (size_t i = all.n; !found && i-- > 0 && all.v[i].order >= first_order;) {
		const struct volume_snapshot *it = &all.v[i];
		int64_t time_ns = it == confirmed ? plan.turn.current.ns : time_of(s, it);

		found = s->whole_only ? snapshot_is_whole(s, it, e) : 1;
		if (found > 0)
			found = snapshot_offer(s, it, time_ns, e);
	}
	if (!found &&
	    plan.turn.current.ns > s->since_ns) /* restored, and found equal to it since */
		found = snapshot_offer(s, confirmed, plan.turn.current.ns, e);
	if (!found && (s->since_ns == s->v->past.returned.ns || s->last.had_until.ns))
		return past_find(s, &all, e);
	if (found <= 0)
		return found ?: origin_find(s, origin, e);
	if (plan.turn.current.ns > MAX(s->best.time_ns, s->since_ns))
		found = snapshot_offer(s, confirmed, plan.turn.current.ns, e);
	return found < 0 ? -1 : 0;
}

/* --- files that a move has left --- */

/* Its containers could not run on a drained node, so files there are the last resort. */
static int files_find(struct search *s, struct err *e)
{
	auto_state_walk all = { .state = s->state,
		                .prefix = key_prefix(s->state.a, KEY_REMOVED, s->v->account) };
	struct removed_volume it;
	struct node keeper;
	int more;

	while ((more = STATE_NEXT(&all, removed_volume_fields, &it, e)) > 0) {
		struct volume_copy copy = { .kind = VOLUME_COPY_FILES, .time_ns = it.removed.ns };
		bool last_resort;

		if (!str_is(it.reason, REASON_MOVED) || it.volume.created.ns != s->v->created.ns ||
		    it.removed.ns < s->since_ns)
			continue;
		if (node_read(s->state, it.node, &keeper, e))
			return -1;
		last_resort = node_is_leaving(&keeper) ||
		              (last_restore_failed(s) && str_eq(s->last.removed, it.id));
		if (!node_is_in_reach(s->state, &keeper, s->q) ||
		    (last_resort && s->best.kind != VOLUME_COPY_NONE))
			continue;
		copy.ref = arena_str(s->state.a, it.id);
		copy.drained = str_is(keeper.availability, "drain") ? keeper.name : STR_NONE;
		offer(s, copy);
	}
	return more;
}

/* --- backups --- */

/* `names` has commas between them. 1, 0, -1. */
static int any_is_in_reach(struct object_tree state, struct str names, struct copy_query q,
                           struct err *e)
{
	auto_state_walk all = { .state = state, .prefix = STR(KEY_NODE "/") };
	struct node n;
	int more;

	while ((more = STATE_NEXT(&all, node_fields, &n, e)) > 0)
		for (struct str rest = names, name; str_next(&rest, ',', &name);)
			if (str_eq(name, n.name) && node_is_in_reach(state, &n, q))
				return 1;
	return more;
}

/* Only the job of a schedule has the key, and only some nodes have its directory. 1, 0, -1. */
static int backup_is_in_reach(struct object_tree state, struct copy_query q, struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = STR(KEY_SERVICE "/" OPERATOR_ACCOUNT "/") };
	struct service job;
	int more;

	while ((more = STATE_NEXT(&all, service_fields, &job, e)) > 0) {
		const struct str *nodes = pairs_get(&job.spec.labels, STR(LABEL_BACKUP_NODES));

		if (str_is(job.spec.name, BACKUP_JOB) && !job.removed && nodes)
			return nodes->n ? any_is_in_reach(state, *nodes, q, e) : 1;
	}
	return more;
}

int volume_backup_copy(struct object_tree state, const struct volume *v, struct copy_query q,
                       struct volume_copy *out, struct err *e)
{
	struct backup_status status = { 0 };
	struct backup_run own;
	int64_t last_ns;
	int in_reach = 0;

	*out = (struct volume_copy){ 0 };
	if (state_get(state, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0)
		return -1;
	own = backup_restorable(&status, v->account, backup_group_of_volume(state.a, v));
	if (volume_is_of_copy(v) ||
	    (status.scheduled.damage.n && status.last_good.ns == status.scheduled.good.started.ns))
		return 0;
	if (own.started.ns && existed_at(v, own.started.ns) && !status.restoring.n)
		in_reach = backup_is_in_reach(state, q, e);
	last_ns = MAX(status.last_good.ns, own.started.ns); /* `own` may be a partial backup */
	if (in_reach > 0)
		*out = (struct volume_copy){ VOLUME_COPY_BACKUP, own.started.ns, .ref = own.name };
	else if (last_ns && existed_at(v, last_ns))
		*out = (struct volume_copy){ VOLUME_COPY_BACKUP, last_ns, .manual = true };
	if (out->manual && out->time_ns == status.scheduled.former.good.started.ns)
		out->place = backup_former_place(state.a, &status);
	return in_reach < 0 ? -1 : 0;
}

/* --- the newest of them --- */

/* A failover prefers its snapshot to a backup that is a little newer, as it is much faster. */
static bool backup_supersedes(const struct search *s, const struct volume_copy *backup)
{
	struct snapshot_schedule schedule = { 0 };

	snapshot_schedule_effective(&s->v->options, &schedule, NULL);
	return volume_copy_is_restorable(backup) && !backup_has_failed(s, backup) &&
	       backup->time_ns - s->best.time_ns >
	               (s->fell_back ? 0 : schedule.interval_ns + FAILOVER_LAG_NS);
}

/* Nobody is asked before a failover, so it mixes no instants for want of a node. */
static int failover_find(struct search *s, struct err *e)
{
	struct volume_copy backup;

	s->whole_only = volume_fails_over_with_project(s->v);
	if (snapshot_find(s, e))
		return -1;
	if (s->whole_only && s->best.kind == VOLUME_COPY_NONE &&
	    !(s->home_is_down && s->fell_back)) {
		s->whole_only = false;
		if (snapshot_find(s, e))
			return -1;
	}
	if (!s->home_is_down || s->best.kind != VOLUME_COPY_SNAPSHOT)
		return 0;
	if (volume_backup_copy(s->state, s->v, s->q, &backup, e))
		return -1;
	if (backup_supersedes(s, &backup))
		s->best = backup;
	return 0;
}

/* A snapshot that the rest of its project lacks is still better than nothing. */
static int others_find(struct search *s, struct err *e)
{
	struct volume_copy backup;

	if (volume_backup_copy(s->state, s->v, s->q, &backup, e))
		return -1;
	if (volume_copy_is_restorable(&backup) && !backup_has_failed(s, &backup))
		offer(s, backup);
	if (s->best.kind == VOLUME_COPY_NONE && s->siblings.n) {
		s->siblings.n = 0;
		if (snapshot_find(s, e))
			return -1;
	}
	if (files_find(s, e))
		return -1;
	if (s->best.kind == VOLUME_COPY_NONE)
		s->best = backup;
	return 0;
}

static int search_run(struct search *s, struct err *e)
{
	const bool fails_over = s->q.unattended && volume_fails_over(&s->v->options);
	struct node home;

	if (!s->q.restorable && !s->q.snapshots && standby_find(s, e))
		return -1;
	if (s->best.kind == VOLUME_COPY_STANDBY)
		return 0;
	if (record_get(s, KEY_RESTORE, volume_restore_fields, &s->last, e) < 0)
		return -1;
	restore_settle_origin(&s->last);
	s->since_ns = MAX(s->v->created.ns, s->last.origin_installed.ns);
	if (node_read(s->state, s->v->node, &home, e))
		return -1;
	s->home_is_down =
		home.server && !node_is_in_reach(s->state, &home, (struct copy_query){ 0 });
	if (s->home_is_down && !fails_over && !s->q.snapshots && siblings_read(s, e))
		return -1;
	if (fails_over ? failover_find(s, e) : snapshot_find(s, e))
		return -1;
	if (s->q.snapshots || (fails_over && s->best.kind != VOLUME_COPY_NONE))
		return 0;
	return others_find(s, e);
}

int volume_newest_copy(struct object_tree state, const struct volume *v, struct copy_query q,
                       struct volume_copy *out, struct err *e)
{
	struct search s = { .state = state, .q = q, .v = v };
	auto_arena scratch = ARENA_INIT;

	*out = (struct volume_copy){ 0 };
	if (!v->node.n || pairs_get(&v->options, STR("type")))
		return 0;
	s.state.a = &scratch;
	s.q.without = (struct strs){ 0 };
	if (!q.snapshots)
		strs_add(&scratch, &s.q.without, v->node);
	for (size_t i = 0; i < q.without.n; i++)
		strs_add(&scratch, &s.q.without, q.without.v[i]);
	if (search_run(&s, e))
		return -1;
	*out = s.best;
	out->drained = arena_str(state.a, s.best.drained);
	out->place = arena_str(state.a, s.best.place);
	out->ref = arena_str(state.a, s.best.ref);
	return 0;
}

struct copy_restore volume_copy_restore(struct arena *a, const struct volume *v,
                                        const struct volume_copy *copy)
{
	struct removed_request *undelete;
	struct volume_restore *restore;

	if (copy->kind == VOLUME_COPY_FILES) {
		undelete = arena_new(a, struct removed_request);
		*undelete = (struct removed_request){ .ref = v->name, .replace = true };
		strs_add(a, &undelete->ids, copy->ref);
		return (struct copy_restore){ CMD_VOLUME_UNDELETE, removed_request_fields,
			                      undelete };
	}
	restore = arena_new(a, struct volume_restore);
	*restore = (struct volume_restore){ .volume = v->name,
		                            .taken.ns = copy->time_ns,
		                            .from_backup = copy->kind == VOLUME_COPY_BACKUP };
	*(restore->from_backup ? &restore->backup : &restore->snapshot) = copy->ref;
	return (struct copy_restore){ CMD_RESTORE_BEGIN, volume_restore_fields, restore };
}

struct volume_copy volume_copy_of_restore(const struct volume_restore *r)
{
	if (r->removed.n)
		return (struct volume_copy){ VOLUME_COPY_FILES, r->taken.ns, .ref = r->removed };
	if (r->from_backup)
		return (struct volume_copy){ VOLUME_COPY_BACKUP, r->taken.ns, .ref = r->backup };
	return (struct volume_copy){ VOLUME_COPY_SNAPSHOT, r->taken.ns, .ref = r->snapshot };
}
