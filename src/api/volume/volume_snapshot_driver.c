/* Takes the snapshots of this node's volumes, and of the workers whose deputy it is. Those of a
 * project are taken together (store/volume/snapshot_set.h). */
#include "api/volume/volume_snapshots.h"

#include "api/background.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/volume/default_snapshots.h"
#include "api/volume/restores.h"
#include "api/volume/volume_snapshot_store.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "model/account/rbac.h"
#include "model/backup/backup.h"
#include "model/node/shutdown.h"
#include "model/project/project.h"
#include "model/volume/write_tracking.h"
#include "os/fd.h"
#include "store/state_walk.h"
#include "store/view_records.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/snapshot_set.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define ATTEMPTS_MAX 3
#define WITH_MAX     2048 /* bytes of that header */

struct taker {
	struct snapshot_store store; /* first: see report() */
	struct req *r;
	struct volume volume;
	bool by_default, is_export;    /* an export is both */
	bool is_overdue;               /* it, or another default one of its set */
	bool apart;                    /* it builds on no default snapshot */
	struct str current;            /* the name of the default snapshot that equals its base */
	struct snapshot_plan status;   /* as CMD_VOLUME_SNAPSHOT_REPORT takes it */
	struct volume_restore restore; /* the last one before the attempt */
	int64_t fair_share, admitted;  /* bytes of a default one */
	int attempts;
	bool has_ended, has_failed;
	struct err why;
};

struct takers {
	struct taker *v;
	size_t n;
	bool is_bound;   /* it is all or none */
	struct str with; /* for SNAPSHOT_WITH_HEADER */
};

/* NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is declared */
#define EACH_TAKER(k, set) for (struct taker *k = (set)->v; k < (set)->v + (set)->n; k++)

static int status_send(struct taker *k, struct err *e)
{
	return api_command(k->r, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &k->status, NULL,
	                   NULL, e);
}

/* Nobody watches a scheduled one, and frozen containers must not wait for the leader. */
static int report(struct transfer *t, struct err *e)
{
	struct taker *k = (struct taker *)t;

	k->status.bytes_total = t->status.progress.total;
	k->status.bytes_done = t->status.progress.done;
	if (k->is_export && reply_client_gone(k->r))
		return err_set(e, ECANCELED, "the client has gone");
	if (k->by_default || k->status.due.ns || k->store.packing.freezer.count)
		return 0;
	return status_send(k, e) && e->code != EAGAIN ? -1 : 0;
}

static bool is_scheduled(const struct taker *k)
{
	return k->by_default || k->status.due.ns ||
	       str_starts(k->status.name, STR(SNAPSHOT_SHUTDOWN_PREFIX));
}

static int last_restore(struct taker *k, struct volume_restore *out, struct err *e)
{
	return api_restore_find(k->r, k->volume.name, out, e) && e->code != ENOENT ? -1 : 0;
}

/* A snapshot is dated by the end of its upload. One of files that a restore has discarded meanwhile
 * would pass for the latest, and a failover would bring them back. */
static int check_not_restored(struct snapshot_store *s, struct err *e)
{
	struct taker *k = (struct taker *)s;
	struct volume_restore now;

	if (api_fresh(api_of(k->r), &k->r->arena, e) || last_restore(k, &now, e))
		return -1;
	if (restore_has_discarded(&k->restore, &now))
		return err_set(e, EAGAIN, "the volume was restored meanwhile");
	return 0;
}

/* --- one snapshot --- */

/* Tags that cannot be read let nobody in. */
static struct str roles_of(struct taker *k)
{
	struct arena *a = &k->r->arena;
	struct role_tags tags = { 0 };
	struct err ignored;

	api_get(k->r, role_tags_key(a, k->volume.account, STR("volumes"), k->volume.name),
	        role_tags_fields, &tags, &ignored);
	return tags.roles.n ? strs_join(a, &tags.roles, ',') : STR("none");
}

/* It sorts behind the latest thing that it follows: the time may have been set back since. */
static struct object_meta meta_of(struct taker *k, const struct volume_snapshot *latest)
{
	int64_t files_ns = MAX(k->volume.created.ns, restore_first_order(&k->restore));
	struct object_meta meta = { .type = STR("application/vnd.triton.volume.v1") };
	struct arena *a = &k->r->arena;

	pairs_add(a, &meta.headers, STR(SNAPSHOT_AFTER_HEADER),
	          arena_printf(a, "%lld", (long long)MAX(latest->order, files_ns)));
	pairs_add(a, &meta.headers, STR(SNAPSHOT_BEGAN_HEADER),
	          arena_printf(a, "%lld", (long long)agreed_now_ns()));
	pairs_add(a, &meta.headers, STR(SNAPSHOT_ROLES_HEADER), roles_of(k));
	pairs_add(a, &meta.headers, STR(SNAPSHOT_QUOTA_HEADER),
	          arena_printf(a, "%lld", (long long)volume_quota(&k->volume)));
	if (is_scheduled(k))
		pairs_add(a, &meta.headers, STR(SNAPSHOT_SCHEDULE_HEADER),
		          arena_printf(a, "%lld", (long long)volume_id(&k->volume)));
	return meta;
}

/* While a data center is being restored, its old snapshots come last, and an external bucket passes
 * for a holder of what it still lacks. */
static int64_t bases_since(struct taker *k)
{
	struct backup_status backup = { 0 };

	api_get(k->r, STR(KEY_BACKUP), backup_status_fields, &backup, &(struct err){ 0 });
	return backup.restoring.n ? k->restore.origin_installed.ns : 0;
}

static void draft_add(struct taker *k, struct volume_snapshots *bases)
{
	struct volume_snapshots all;
	auto_view t = { 0 };
	struct err e;

	if (api_view(k->r, &t, &e) == 0 &&
	    snapshots_list_drafts(object_tree_of(&t, &k->r->arena), k->volume.account,
	                          k->volume.name, &all, &e) == 0 &&
	    all.n && !snapshot_path_is_export(all.v[all.n - 1].path) &&
	    (!bases->n || all.v[all.n - 1].order > bases->v[bases->n - 1].order))
		ARENA_APPEND(&k->r->arena, bases, all.v[all.n - 1]);
}

static struct snapshot_base base_choose(struct taker *k, const struct volume_snapshots *all)
{
	const bool is_last = str_starts(k->status.name, STR(SNAPSHOT_SHUTDOWN_PREFIX));
	const bool any_kind = !k->apart;
	const int64_t since_ns = bases_since(k);
	struct volume_snapshots bases = { 0 };

	for (size_t i = 0; i < all->n; i++)
		if ((any_kind || all->v[i].by_default == k->by_default) &&
		    all->v[i].order >= since_ns)
			ARENA_APPEND(&k->r->arena, &bases, all->v[i]);
	if (k->by_default)
		draft_add(k, &bases);
	return snapshot_base_choose(OBJECTS_OF(k->r), &bases, is_last ? k->volume.node : STR(""));
}

/* One of the account's own cannot stand in for a default snapshot, since it may go at any time. */
static struct str default_equal_to(struct taker *k, const struct volume_snapshots *all,
                                   const struct snapshot_base *base)
{
	struct volume_snapshots equal = { 0 };

	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].by_default && str_eq(all->v[i].content, base->snapshot.content))
			ARENA_APPEND(&k->r->arena, &equal, all->v[i]);
	return snapshot_base_choose(OBJECTS_OF(k->r), &equal, STR("")).snapshot.name;
}

static int admit_default(struct snapshot_store *s, int64_t bytes, struct err *e)
{
	const struct transfer *t = &s->packing.transfer;
	struct taker *k = (struct taker *)s;

	if (!k->admitted)
		k->fair_share = default_snapshots_fair_share(api_of(t->r), who(t->r)->login);
	k->admitted += bytes;
	/* A first snapshot that cannot fit is not even begun. */
	if (!s->parts.n)
		bytes = MAX(bytes, t->status.progress.total);
	s->is_fair_share = MAX(bytes, k->admitted) <= k->fair_share;
	return default_snapshots_admit(api_of(t->r), who(t->r)->login, bytes, e);
}

static struct str path_of(struct taker *k)
{
	const struct volume *v = &k->volume;

	return k->by_default
	               ? default_snapshot_path(&k->r->arena, v->account, v->name, k->status.name)
	               : volume_snapshot_path(k->r, v->name, k->status.name);
}

/* By an attempt that could not report it. 1, 0, -1. */
static int is_stored(struct taker *k, struct err *e)
{
	struct object stored;

	if (object_stat(OBJECTS_OF(k->r), path_of(k), &stored, e))
		return 0;
	if (!pairs_get(&stored.meta.headers, STR(SNAPSHOT_FOREIGN_HEADER)))
		return 1;
	return err_set(e, EEXIST, "an upload has taken the name %.*s; choose another",
	               STR_ARG(k->status.name));
}

static int prepare(struct taker *k, struct str with, struct err *e)
{
	const bool is_turn = k->by_default && !k->is_export;
	const struct volume *v = &k->volume;
	const struct transfer_call call = { TRANSFER_PACK, v->account, rand_hex(&k->r->arena, 32),
		                            v->created.ns, v->name,    false };
	struct volume_snapshot latest = { 0 };
	struct volume_snapshots all;
	struct err none;

	if (last_restore(k, &k->restore, e))
		return -1;
	if (api_volume_snapshots(k->r, v->name, &all, &none))
		all.n = 0;
	if (all.n)
		latest = all.v[all.n - 1];
	k->store = (struct snapshot_store){
		.packing.transfer = transfer_of(k->r, call),
		.write = { .path = path_of(k),
		           .meta = meta_of(k, &latest),
		           .conditions.none_match = STR("*"),
		           .size = -1,
		           .parents = true },
		.base = base_choose(k, &all),
		.admit = k->by_default ? admit_default : NULL,
		.confirm = check_not_restored,
	};
	if (with.n)
		pairs_add(&k->r->arena, &k->store.write.meta.headers, STR(SNAPSHOT_WITH_HEADER),
		          with);
	if (is_turn && !k->store.base.snapshot.draft)
		k->current = default_equal_to(k, &all, &k->store.base);
	k->store.may_skip = k->current.n;
	k->store.packing.wants_draft = is_turn;
	k->store.packing.gentle = is_turn;
	k->store.packing.is_overdue = k->is_overdue;
	k->store.packing.branches = k->is_export;
	k->store.packing.transfer.tick = report;
	k->store.packing.transfer.source = v->node;
	k->status.storing = true;
	return 0;
}

static void outcome_note(struct taker *k)
{
	k->status.frozen_ms = k->store.packing.frozen_ms;
	k->status.tracking = k->store.packing.tracking;
	if (k->status.tracking == TRACKING_DISTRUSTED)
		api_snapshots_distrust(k->r, k->volume.node);
}

/* --- a set of them --- */

/* Those that an attempt has stored are of another instant than the next one would be. */
static struct taker *leftovers_remove(struct takers *set, struct err *e)
{
	EACH_TAKER (k, set) {
		struct object_change removal = { .path = path_of(k), .parents = true };

		k->has_ended = false;
		if (is_stored(k, &(struct err){ 0 }) > 0 &&
		    object_command(OBJECTS_OF(k->r), CMD_OBJECT_REMOVE, &removal, NULL, e))
			return k;
	}
	return NULL;
}

/* For those that have not ended. Returns the one that has failed, or NULL. */
static struct taker *attempt(struct takers *set, struct err *e)
{
	struct arena *a = &set->v->r->arena;
	struct snapshot_store **stores = arena_new_n(a, struct snapshot_store *, set->n);
	struct taker *failed = NULL;
	size_t count = 0, ended = 0;

	EACH_TAKER (k, set) {
		int stored = k->has_ended ? 1 : is_stored(k, e);

		if (stored < 0)
			return k;
		ended += (size_t)(k->has_ended = stored);
	}
	if (ended == set->n || (ended && set->is_bound && (failed = leftovers_remove(set, e))))
		return failed;
	EACH_TAKER (k, set) {
		if (k->has_ended)
			continue;
		if (prepare(k, set->with, e))
			return k;
		stores[count++] = &k->store;
	}
	snapshot_stores_run(stores, count, e);
	for (size_t i = 0; i < count; i++) {
		struct taker *k = (struct taker *)stores[i];

		outcome_note(k);
		k->has_ended = k->store.is_stored;
		failed = k->store.packing.has_failed ? k : failed;
	}
	return failed;
}

/* Default snapshots must not make one of the account's own fail. They may be deleted under it, and
 * their packs may hold more than the volume has, which would count against the account's limit. A
 * default snapshot has only one attempt, because each may pause the containers. */
static bool retry_prepare(struct taker *k, const struct err *why)
{
	bool too_large = why->code == EDQUOT && k->store.base.snapshot.by_default;

	if ((k->by_default && !k->is_export) || ++k->attempts == ATTEMPTS_MAX ||
	    !(too_large || transfer_may_retry(why)))
		return false;
	k->apart |= too_large || (k->store.lost_base && k->attempts + 1 == ATTEMPTS_MAX);
	clock_sleep_ms(too_large ? 0 : 2000 * k->attempts);
	return true;
}

/* Unless the set is bound, the others go on without one that fails. */
static void attempts_make(struct takers *set)
{
	struct taker *failed;
	struct err why, ignored;

	while ((failed = attempt(set, &why))) {
		if (retry_prepare(failed, &why))
			continue;
		failed->has_ended = failed->has_failed = true;
		failed->why = why;
		if (!set->is_bound || set->n == 1)
			continue;
		leftovers_remove(set, &ignored);
		err_wrap(&why, "volume %.*s", STR_ARG(failed->volume.name));
		EACH_TAKER (k, set) {
			k->why = k == failed ? k->why : why;
			k->has_failed = true;
		}
		return;
	}
}

/* --- those that are scheduled or asked for --- */

/* Only this volume's own: an empty successor of the same name must not push out the good ones. */
static int prune(struct taker *k, struct err *e)
{
	struct str own = arena_printf(&k->r->arena, "%lld", (long long)volume_id(&k->volume));
	struct snapshot_schedule schedule;
	struct volume_standby standby = { 0 };
	struct volume_snapshots all, scheduled = { 0 }, expired;
	struct volume now = { 0 }; /* the schedule may have changed during the snapshot */

	if (api_volume_find(k->r, k->volume.name, &now, e) ||
	    snapshot_schedule_effective(&now.options, &schedule, e))
		return -1;
	if (!schedule.interval_ns || now.created.ns != k->volume.created.ns)
		return 0;
	if (api_volume_snapshots(k->r, k->volume.name, &all, e) ||
	    api_volume_record(k->r, KEY_STANDBY, k->volume.name, volume_standby_fields, &standby,
	                      e) < 0)
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (!all.v[i].by_default && str_eq(all.v[i].schedule, own))
			ARENA_APPEND(&k->r->arena, &scheduled, all.v[i]);
	expired = snapshots_expired(&k->r->arena, &schedule, &scheduled);
	for (size_t i = 0; i < expired.n; i++)
		if (!str_eq(expired.v[i].path, standby.fetching) &&
		    api_volume_snapshot_remove(k->r, &expired.v[i], e))
			return err_wrap(e, "delete an old snapshot");
	return 0;
}

/* A turn that is more than an interval away was planned before the time was set back. */
static bool is_due(const struct snapshot_plan *plan, const struct volume *v)
{
	int64_t now_ns = agreed_known_ns();
	struct snapshot_schedule schedule;

	if (plan->pending || !plan->due.ns || !now_ns)
		return plan->pending;
	return plan->due.ns <= now_ns ||
	       (snapshot_schedule_effective(&v->options, &schedule, NULL) == 0 &&
	        plan->due.ns > now_ns + schedule.interval_ns + NS_PER_MINUTE);
}

static int set_read(struct object_tree state, const struct volume *v,
                    const struct snapshot_plan *plan, struct volume_set *out, struct err *e)
{
	return plan->pending ? volumes_requested_with(state, v, plan, out, e)
	                     : volumes_scheduled_with(state, v, out, e);
}

/* A volume that is held has no writer, and is of any instant. */
static int takers_make(struct req *r, struct str volume, struct takers *set, struct err *e)
{
	struct str name = arena_printf(&r->arena, "auto-%s",
	                               volume_snapshot_timestamp(&r->arena, agreed_now_ns()).p);
	struct snapshot_plan first, plan;
	struct strs names = { 0 };
	struct volume v = { 0 };
	struct volume_set all;
	auto_view t = { 0 };

	if (api_volume_find(r, volume, &v, e) || api_snapshot_plan(r, volume, &first, e) ||
	    !is_due(&first, &v) || api_view(r, &t, e) ||
	    set_read(object_tree_of(&t, &r->arena), &v, &first, &all, e))
		return -1;
	view_end(&t);
	for (const struct volume *it = all.v; it < all.v + all.n; it++) {
		struct taker k = { .r = r, .volume = *it, .status = { .volume = it->name } };

		if (api_snapshot_plan(r, it->name, &plan, e))
			return -1;
		if (it->hold.n || (!first.pending && !plan.due.ns))
			continue;
		k.status.pending = true;
		k.status.name = first.pending ? first.name : name;
		k.status.due.ns = first.pending ? 0 : plan.due.ns;
		ARENA_APPEND(&r->arena, set, k);
		strs_add(&r->arena, &names, it->name);
	}
	set->is_bound = first.pending || volume_fails_over_with_project(&v);
	if (set->is_bound && !first.pending && names.n > 1)
		set->with = strs_join(&r->arena, &names, ',');
	if (set->with.n > WITH_MAX)
		set->with = STR_NONE;
	return 0;
}

static int taker_report(struct taker *k, struct err *e)
{
	if (k->has_failed && k->why.code == EDQUOT && k->status.storing && k->status.due.ns)
		err_wrap(&k->why, "a schedule needs room for one snapshot more than it keeps");
	if (k->has_failed || (is_scheduled(k) && prune(k, &k->why))) {
		log_warn("a snapshot failed", L("account", k->volume.account),
		         L("volume", k->volume.name), L("why", (const char *)k->why.msg));
		k->status.error = str_of(k->why.msg);
	}
	k->status.pending = false;
	return status_send(k, e);
}

static void take(struct req *r, struct str volume)
{
	struct takers set = { 0 };
	struct err e;
	int rc = 0;

	if (takers_make(r, volume, &set, &e) || !set.n)
		return;
	attempts_make(&set);
	EACH_TAKER (k, &set)
		rc |= taker_report(k, &e);
	if (rc)
		clock_sleep_ms(1000);
}

/* --- default ones --- */

/* By a restore, or by the account's removal of the snapshot that it was building on. */
static bool was_overtaken(struct taker *k)
{
	struct volume_restore now;
	struct err ignored;

	if (k->store.lost_base && !k->store.base.snapshot.by_default)
		return true;
	return last_restore(k, &now, &ignored) == 0 && restore_has_discarded(&k->restore, &now);
}

/* A single long pause may be due to a busy moment of the disk, and delays nothing. */
static void turn_report(struct taker *k, int64_t took_ms, struct default_taking *it)
{
	bool may_pass = !k->has_failed || transfer_may_retry(&k->why);
	int64_t paused_ms = k->status.frozen_ms;
	struct default_turn *turn = &it->report.turn;

	if (may_pass)
		paused_ms = MIN(paused_ms, it->before.last_pause_ms);
	if (k->has_failed)
		turn->error = arena_str(&k->r->arena, str_of(k->why.msg));
	it->was_overtaken = k->has_failed && was_overtaken(k);
	turn->snapshot = k->store.skipped ? k->current : k->status.name;
	turn->rest_ns = default_turn_rest(took_ms, paused_ms, !may_pass);
	it->report.volume = k->volume.name;
	it->report.frozen_ms = k->status.frozen_ms;
	it->report.tracking = k->status.tracking;
}

/* Those that have succeeded all rest for as long as any has to, since their next turn is one too.
 */
void default_snapshots_take(struct req *r, const struct default_takings *all)
{
	const int64_t now_ns = agreed_now_ns(), began_ms = clock_mono_ms();
	struct str name = arena_printf(&r->arena, "default-%s",
	                               volume_snapshot_timestamp(&r->arena, now_ns).p);
	struct takers set = { .v = arena_new_n(&r->arena, struct taker, all->n), .n = all->n };
	bool is_overdue = false;
	int64_t rest_ns = 0;

	for (const struct default_taking *it = all->v; it < all->v + all->n; it++)
		is_overdue |= default_turn_is_overdue(&it->before.turn, &it->volume, now_ns);
	for (size_t i = 0; i < all->n; i++)
		set.v[i] = (struct taker){ .r = r,
			                   .volume = all->v[i].volume,
			                   .by_default = true,
			                   .is_overdue = is_overdue,
			                   .status.name = name };
	attempts_make(&set);
	for (size_t i = 0; i < all->n; i++) {
		all->v[i].report.turn.current.ns = now_ns;
		turn_report(&set.v[i], clock_mono_ms() - began_ms, &all->v[i]);
		rest_ns = MAX(rest_ns, set.v[i].has_failed ? 0 : all->v[i].report.turn.rest_ns);
	}
	for (size_t i = 0; i < all->n; i++)
		if (!set.v[i].has_failed)
			all->v[i].report.turn.rest_ns = rest_ns;
}

int volume_export_take(struct req *r, const struct volume *v, struct volume_snapshot *out,
                       struct err *e)
{
	struct taker k = { .r = r, .volume = *v, .by_default = true, .is_export = true };

	k.status.name = arena_printf(&r->arena, EXPORT_PREFIX "%s", rand_hex(&r->arena, 16).p);
	attempts_make(&(struct takers){ &k, .n = 1 });
	*out = (struct volume_snapshot){ .volume = v->name, .path = path_of(&k) };
	default_snapshots_prune(api_of(r), v->account, v->name, e);
	return k.has_failed ? err_set(e, k.why.code, "%s", k.why.msg) : 0;
}

/* --- finding what is due --- */

static bool any_is_being_taken(const struct volume_set *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (background_is_running(take, all->v[i].account, all->v[i].name))
			return true;
	return false;
}

/* The thread of a set has the name of any one of its volumes. */
static bool is_busy(struct view_txn *t, struct str account, struct str volume)
{
	auto_arena a = ARENA_INIT;
	struct object_tree state = object_tree_of(t, &a);
	struct snapshot_plan plan = { 0 };
	struct volume_set scheduled, requested;
	struct volume v = { 0 };
	struct err e;

	if (background_is_running(take, account, volume) ||
	    state_get(state, key_make(&a, KEY_VOLUME, account, volume), volume_fields, &v, &e) <
	            0 ||
	    volumes_scheduled_with(state, &v, &scheduled, &e) || any_is_being_taken(&scheduled))
		return true;
	for (const struct volume *it = scheduled.v; it < scheduled.v + scheduled.n; it++) {
		plan = (struct snapshot_plan){ 0 };
		if (state_get(state, key_make(&a, KEY_SNAPSHOT_PLAN, account, it->name),
		              snapshot_plan_fields, &plan, &e) < 0 ||
		    (plan.pending && (volumes_requested_with(state, it, &plan, &requested, &e) ||
		                      any_is_being_taken(&requested))))
			return true;
	}
	return false;
}

struct candidate {
	struct str account, volume;
	int64_t due_ns;
};

static int by_due(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	return (x->due_ns > y->due_ns) - (x->due_ns < y->due_ns);
}

/* The longest overdue come first, so that short intervals cannot starve the others. */
void volume_snapshots_scan(struct api *api, struct view_txn *t)
{
	struct candidate *due = NULL;
	auto_arena a = ARENA_INIT;
	auto_records all = view_records(t, STR(KEY_SNAPSHOT_PLAN "/"), snapshot_plan_fields, NULL);
	struct snapshot_plan plan;
	size_t count = 0;

	while (RECORDS_NEXT(&all, &plan)) {
		struct volume v = { 0 };

		if (!plan.pending && !plan.due.ns)
			continue;
		if (view_get(t, &all.a, key_make(&all.a, KEY_VOLUME, plan.account, plan.volume),
		             volume_fields, &v, NULL) != 1 ||
		    !is_due(&plan, &v) || v.hold.n ||
		    !background_node_is_ours(api, t,
		                             snapshot_taker(object_tree_of(t, &all.a), &v, &plan)))
			continue;
		due = arena_more(&a, due, count, sizeof *due);
		due[count++] =
			(struct candidate){ arena_str(&a, plan.account), arena_str(&a, plan.volume),
			                    plan.pending ? 0 : plan.due.ns };
	}
	if (count)
		qsort(due, count, sizeof *due, by_due);
	for (size_t i = 0; i < count; i++)
		if (!is_busy(t, due[i].account, due[i].volume))
			background_run(api, take, due[i].account, due[i].volume);
}
