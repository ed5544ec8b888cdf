/* Takes the snapshots of this node's volumes, and of the workers whose deputy it is. */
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
#include "model/volume/write_tracking.h"
#include "os/fd.h"
#include "store/view_records.h"
#include "store/volume/snapshot_list.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define ATTEMPTS_MAX 3

struct taker {
	struct snapshot_store store; /* first: see report() */
	struct req *r;
	struct volume volume;
	bool by_default;
	bool apart;                    /* it builds on no default snapshot */
	struct str current;            /* the name of the default snapshot that equals its base */
	struct snapshot_plan status;   /* as CMD_VOLUME_SNAPSHOT_REPORT takes it */
	struct volume_restore restore; /* the last one before the attempt */
};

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
	int64_t files_ns = MAX(k->volume.created.ns, k->restore.origin_installed.ns);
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
	    all.n && (!bases->n || all.v[all.n - 1].order > bases->v[bases->n - 1].order))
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

	/* A first snapshot that cannot fit is not even begun. */
	if (!s->parts.n)
		bytes = MAX(bytes, t->status.progress.total);
	return default_snapshots_admit(api_of(t->r), who(t->r)->login, bytes, e);
}

static int attempt(struct taker *k, struct err *e)
{
	const struct volume *v = &k->volume;
	const struct transfer_call call = { TRANSFER_PACK, v->account, rand_hex(&k->r->arena, 32),
		                            v->created.ns, v->name,    false };
	struct str path = k->by_default ? default_snapshot_path(&k->r->arena, v->account, v->name,
	                                                        k->status.name)
	                                : volume_snapshot_path(k->r, v->name, k->status.name);
	struct volume_snapshot latest = { 0 };
	struct volume_snapshots all;
	struct object stored;
	struct err none;
	int rc;

	if (object_stat(OBJECTS_OF(k->r), path, &stored, e) == 0) {
		if (!pairs_get(&stored.meta.headers, STR(SNAPSHOT_FOREIGN_HEADER)))
			return 0; /* by an attempt that could not report it */
		return err_set(e, EEXIST, "an upload has taken the name %.*s; choose another",
		               STR_ARG(k->status.name));
	}
	if (last_restore(k, &k->restore, e))
		return -1;
	if (api_volume_snapshots(k->r, v->name, &all, &none))
		all.n = 0;
	if (all.n)
		latest = all.v[all.n - 1];
	k->store = (struct snapshot_store){
		.packing.transfer = transfer_of(k->r, call),
		.write = { .path = path,
		           .meta = meta_of(k, &latest),
		           .conditions.none_match = STR("*"),
		           .size = -1,
		           .parents = true },
		.base = base_choose(k, &all),
		.admit = k->by_default ? admit_default : NULL,
		.confirm = check_not_restored,
	};
	if (k->by_default && !k->store.base.snapshot.draft)
		k->current = default_equal_to(k, &all, &k->store.base);
	k->store.may_skip = k->current.n;
	k->store.packing.wants_draft = k->by_default;
	k->store.packing.gentle = k->by_default;
	k->store.packing.transfer.tick = report;
	k->store.packing.transfer.source = v->node;
	k->status.storing = true;
	rc = snapshot_store_run(&k->store, e);
	k->status.frozen_ms = k->store.packing.frozen_ms;
	k->status.tracking = k->store.packing.tracking;
	if (k->status.tracking == TRACKING_DISTRUSTED &&
	    api_volume_snapshots_distrust(k->r, v, &none))
		log_failed("snapshots that may be wrong could not be marked", &none);
	return rc;
}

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

/* Default snapshots must not make one of the account's own fail. They may be deleted under it, and
 * their packs may hold more than the volume has, which would count against the account's limit. */
static int attempts_make(struct taker *k, struct err *e)
{
	for (int n = 1; attempt(k, e); n++) {
		bool too_large = e->code == EDQUOT && k->store.base.snapshot.by_default;

		if (n == ATTEMPTS_MAX || !(too_large || transfer_may_retry(e)))
			return -1;
		k->apart |= too_large || (k->store.lost_base && n + 1 == ATTEMPTS_MAX);
		clock_sleep_ms(too_large ? 0 : 2000 * n);
	}
	return 0;
}

static void take(struct req *r, struct str volume)
{
	struct taker k = { .r = r, .status = { .volume = volume, .pending = true } };
	struct snapshot_plan plan;
	struct err why, e;
	int rc;

	if (api_volume_find(r, volume, &k.volume, &e) || api_snapshot_plan(r, volume, &plan, &e) ||
	    !is_due(&plan, &k.volume))
		return;
	k.status.name = plan.name;
	if (!plan.pending) {
		k.status.due = plan.due;
		k.status.name =
			arena_printf(&r->arena, "auto-%s",
		                     volume_snapshot_timestamp(&r->arena, agreed_now_ns()).p);
	}
	rc = attempts_make(&k, &why);
	if (rc && why.code == EDQUOT && k.status.storing && !plan.pending)
		err_wrap(&why, "a schedule needs room for one snapshot more than it keeps");
	if (rc || (is_scheduled(&k) && prune(&k, &why))) {
		log_warn("a snapshot failed", L("account", k.volume.account), L("volume", volume),
		         L("why", (const char *)why.msg));
		k.status.error = str_of(why.msg);
	}
	k.status.pending = false;
	if (status_send(&k, &e))
		clock_sleep_ms(1000);
}

/* By a restore, or by the account's removal of the snapshot that it was building on. */
static bool was_overtaken(struct taker *k)
{
	struct volume_restore now;
	struct err ignored;

	if (k->store.lost_base && !k->store.base.snapshot.by_default)
		return true;
	return last_restore(k, &now, &ignored) == 0 && restore_has_discarded(&k->restore, &now);
}

/* There is only one attempt, because each may pause the containers. A single long pause may be due
 * to a busy moment of the disk, and delays nothing. */
bool default_snapshot_take(struct req *r, const struct volume *v,
                           const struct snapshot_plan *before, struct snapshot_plan *report)
{
	struct default_turn turn = { .current.ns = agreed_now_ns() };
	struct taker k = { .r = r, .volume = *v, .by_default = true };
	int64_t began_ms = clock_mono_ms(), paused_ms;
	bool may_pass;
	struct err why;

	k.status.name = arena_printf(&r->arena, "default-%s",
	                             volume_snapshot_timestamp(&r->arena, turn.current.ns).p);
	if (attempt(&k, &why))
		turn.error = arena_str(&r->arena, str_of(why.msg));
	if (turn.error.n && was_overtaken(&k))
		return false;
	turn.snapshot = k.store.skipped ? k.current : k.status.name;
	may_pass = !turn.error.n || transfer_may_retry(&why);
	paused_ms = may_pass ? MIN(k.status.frozen_ms, before->last_pause_ms) : k.status.frozen_ms;
	turn.rest_ns = default_turn_rest(clock_mono_ms() - began_ms, paused_ms, !may_pass);
	report->frozen_ms = k.status.frozen_ms;
	report->tracking = k.status.tracking;
	report->turn = turn;
	return true;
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
		    !is_due(&plan, &v) || v.hold.n || !background_node_is_ours(api, t, v.node))
			continue;
		due = arena_more(&a, due, count, sizeof *due);
		due[count++] =
			(struct candidate){ arena_str(&a, plan.account), arena_str(&a, plan.volume),
			                    plan.pending ? 0 : plan.due.ns };
	}
	if (count)
		qsort(due, count, sizeof *due, by_due);
	for (size_t i = 0; i < count; i++)
		background_run(api, take, due[i].account, due[i].volume);
}
