/* Deletes default snapshots: by their age and size, with their volume, and to make room. */
#include "api/volume/default_snapshots.h"

#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/volume/volume_restore.h"
#include "store/state_walk.h"
#include "store/volume/lasting.h"
#include "store/volume/places.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define SWEEP_MS     300000 /* or the interval, if that is shorter */
#define PRESSURE_MS  5000   /* between looks at the disks */
#define NO_ALLOWANCE INT64_MAX

/* --- room --- */

struct room {
	struct holders holders;
	int64_t allowance;       /* on a single server */
	enum disk_pressure most; /* that this pass gives in to */
	int64_t claim; /* what all accounts would use if each used as much as the one under review
	                */
};

static int64_t bytes_used(struct object_tree state)
{
	struct object_usage used = { 0 };

	state_get(state, STR(KEY_STORED "/" EXPENDABLE_LOGIN), object_usage_fields, &used,
	          &(struct err){ 0 });
	return used.bytes;
}

static bool is_single_server(const struct storage_view *s)
{
	return s->holders.n == 1 && !s->settings.bucket.n;
}

static int room_read(struct view_txn *t, struct arena *a, struct room *out, struct err *e)
{
	struct storage_view s;

	if (storage_view_read(t, a, &s, e))
		return -1;
	*out = (struct room){ s.holders, NO_ALLOWANCE, PRESSURE_HIGH, INT64_MAX };
	if (is_single_server(&s))
		out->allowance = default_snapshots_allowance(bytes_used(object_tree_of(t, a)),
		                                             s.holders.v->free);
	return 0;
}

/* The state has the free space only as it was some seconds ago. */
static int room_measure(struct objects o, struct room *out, int64_t *used, struct err *e)
{
	auto_session session = { 0 };
	struct blob_disk disk = { 0 };
	auto_view t = { 0 };

	if (view_begin(o.api->view, &t, e) || room_read(&t, o.a, out, e))
		return -1;
	*used = bytes_used(object_tree_of(&t, o.a));
	view_end(&t);
	if (out->allowance == NO_ALLOWANCE)
		return 0;
	if (blob_request(o.api, &session, out->holders.v->id, FRAME_SPACE,
	                 &(struct blob_request){ 0 }, e) ||
	    blob_decode(o.a, &session, blob_disk_fields, &disk, e))
		return -1;
	out->allowance = default_snapshots_allowance(*used, disk.free);
	return 0;
}

int default_snapshots_admit(struct api *api, int64_t bytes, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct room room;
	int64_t used;

	if (room_measure((struct objects){ .api = api, .a = &a }, &room, &used, e))
		return -1;
	if (bytes > room.allowance - used)
		return err_set(e, ENOSPC,
		               "default snapshots would take more than a quarter of the free disk");
	return 0;
}

/* History goes before the allowance is used up, so that the next snapshot still fits. An account
 * that keeps to an equal share of it gives up nothing for the others. */
static enum disk_pressure holder_pressure(const struct room *room, const struct holder *h,
                                          int64_t used)
{
	enum disk_pressure pressure = h && h->up ? h->pressure : PRESSURE_NONE;

	used = MIN(used, room->claim);
	if (used > room->allowance)
		pressure = PRESSURE_HIGH;
	else if (used > room->allowance / 4 * 3)
		pressure = MAX(pressure, PRESSURE_LOW);
	return MIN(pressure, room->most);
}

static enum disk_pressure room_pressure(const struct room *room, int64_t used)
{
	enum disk_pressure worst = PRESSURE_NONE;

	for (size_t i = 0; i < room->holders.n; i++)
		worst = MAX(worst, holder_pressure(room, &room->holders.v[i], used));
	return worst;
}

/* Without the packs that the account's own snapshots keep, since no deletion here frees those. */
static struct blob_parts expendable_parts(struct object_tree state, const struct blob_parts *all)
{
	struct blob_parts out = { 0 };

	for (size_t i = 0; i < all->n; i++) {
		auto_arena a = ARENA_INIT;
		struct blob b = { 0 };

		state.get(state.txn, &a, blob_key(&a, all->v[i].id), blob_fields, &b,
		          &(struct err){ 0 });
		if (b.copies.expendable)
			ARENA_APPEND(state.a, &out, all->v[i]);
	}
	return out;
}

/* The worst of the disks that hold those of these parts that are expendable. */
static enum disk_pressure parts_pressure(struct object_tree state, const struct room *room,
                                         const struct blob_parts *parts)
{
	int64_t used = bytes_used(state);
	enum disk_pressure worst = PRESSURE_NONE, possible = room_pressure(room, used);

	for (size_t i = 0; worst < possible && i < parts->n; i++) {
		struct blob b = { 0 };

		state_get(state, blob_key(state.a, parts->v[i].id), blob_fields, &b,
		          &(struct err){ 0 });
		for (size_t k = 0; b.copies.expendable && k < b.copies.holders.n; k++) {
			const struct holder *h =
				holders_find(&room->holders, b.copies.holders.v[k]);

			worst = MAX(worst, holder_pressure(room, h, used));
		}
	}
	return worst;
}

/* --- one volume --- */

struct review {
	struct object_tree state;
	const struct room *room;
	struct str account;
	struct site site;
	struct volume_restore restore;
	struct snapshot_plan plan;
	LIST_OF(struct object_change) removals;
	struct pairs drops; /* blob -> the holder that gives up its copy */
};

/* While the volume's node is lost, its newest copy may be all that is left of it. */
static bool is_needed(const struct review *r, const struct volume_snapshot *s)
{
	struct str ref =
		arena_printf(r->state.a, "%.*s@%.*s", STR_ARG(s->volume), STR_ARG(s->name));

	return str_eq(ref, r->site.copy.ref) ||
	       (str_eq(ref, r->restore.snapshot) && !r->restore.installed &&
	        (restore_is_running(&r->restore) || r->restore.switched));
}

static void removal_add(struct review *r, const struct volume_snapshot *s, bool at_once)
{
	if (!is_needed(r, s))
		ARENA_APPEND(r->state.a, &r->removals,
		             (struct object_change){
				     .path = s->path, .parents = true, .at_once = at_once });
}

/* Has each full disk give up its own copies. Returns false if no other disk has one of them. */
static bool drops_add(struct review *r, const struct blob_parts *all)
{
	const struct blob_parts parts = expendable_parts(r->state, all);
	int64_t used = bytes_used(r->state);
	size_t before = r->drops.n;

	for (const struct blob_part *part = parts.v; part < parts.v + parts.n; part++) {
		struct blob b = { 0 };
		bool remains = false;

		state_get(r->state, blob_key(r->state.a, part->id), blob_fields, &b,
		          &(struct err){ 0 });
		for (size_t k = 0; k < b.copies.holders.n; k++) {
			struct str id = b.copies.holders.v[k];
			const struct holder *h = holders_find(&r->room->holders, id);

			if (holder_pressure(r->room, h, used) == PRESSURE_HIGH)
				pairs_add(r->state.a, &r->drops, part->id, id);
			else
				remains |= h || holder_is_bucket(id);
		}
		if (!remains) {
			r->drops.n = before;
			return false;
		}
	}
	return true;
}

/* The newest one of a volume that gets no more of them does not stay for ever. */
static bool is_abandoned(const struct review *r, const struct volume_snapshot *s)
{
	return agreed_known_ns() - s->order > DEFAULT_SNAPSHOT_AGE_NS &&
	       (!volume_follows_default(&r->site.volume) || !default_snapshot_interval(r->state));
}

/* `all` are those of one volume, and not of an earlier one with its name. */
static int history_review(struct review *r, const struct volume_snapshots *all, struct err *e)
{
	struct blob_parts *parts = arena_new_n(r->state.a, struct blob_parts, all->n);
	int orphan = snapshot_is_orphan(r->state, r->account, all->v, e);
	bool present = snapshot_is_of(all->v, &r->site.volume);
	struct volume_snapshots expired;

	if (orphan < 0)
		return -1;
	for (size_t i = 0; i < all->n; i++)
		if (snapshot_parts(r->state, &all->v[i], &parts[i], e))
			return -1;
	expired = default_snapshots_expired(r->state.a, all, parts, agreed_known_ns());
	for (size_t i = 0; i < all->n; i++) {
		const struct volume_snapshot *s = &all->v[i];
		bool newest = present && i + 1 == all->n;
		/* A snapshot that the account has asked for may be building on it. */
		bool is_old = !(present && r->plan.pending) &&
		              (FIND_BY(&expired, name, s->name) || is_abandoned(r, s));
		enum disk_pressure yields_to = newest ? PRESSURE_HIGH : PRESSURE_LOW;
		int readable = snapshot_is_readable(r->state, s,
		                                    (struct copy_query){ .patient = true }, e);

		if (readable < 0)
			return -1;
		/* No other will be taken, and a holder that is down may come back. */
		if (newest && node_is_lost(&r->site.home))
			continue;
		if (orphan || (parts_pressure(r->state, r->room, &parts[i]) >= yields_to &&
		               !(newest && drops_add(r, &parts[i]))))
			removal_add(r, s, true);
		else if (!readable || is_old)
			removal_add(r, s, false);
	}
	return 0;
}

/* A draft only saves work, so it goes as soon as anything is newer, or its room is wanted. */
static int drafts_review(struct review *r, struct str volume, int64_t newest_ns, struct err *e)
{
	struct volume_snapshots all;
	struct blob_parts parts;

	if (snapshots_list_drafts(r->state, r->account, volume, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct volume_snapshot *s = &all.v[i];

		if (snapshot_parts(r->state, s, &parts, e))
			return -1;
		if (i + 1 < all.n || s->order <= newest_ns ||
		    agreed_known_ns() - s->order > NS_PER_DAY ||
		    !snapshot_is_of(s, &r->site.volume) ||
		    parts_pressure(r->state, r->room, &parts) != PRESSURE_NONE)
			removal_add(r, s, true);
	}
	return 0;
}

/* After an undelete, those of a namesake may lie between a volume's own. */
static int by_volume_id(const void *a, const void *b)
{
	const struct volume_snapshot *x = a, *y = b;

	return str_cmp(x->schedule, y->schedule) ?: (x->order > y->order) - (x->order < y->order);
}

static int volume_review(struct review *r, struct str volume, struct err *e)
{
	struct volume_snapshots all;

	if (snapshots_list_default(r->state, r->account, volume, &all, e) ||
	    site_read(r->state, r->account, volume, &r->site, e) ||
	    state_get(r->state, key_make(r->state.a, KEY_RESTORE, r->account, volume),
	              volume_restore_fields, &r->restore, e) < 0 ||
	    state_get(r->state, key_make(r->state.a, KEY_SNAPSHOT_PLAN, r->account, volume),
	              snapshot_plan_fields, &r->plan, e) < 0)
		return -1;
	if (drafts_review(r, volume, all.n ? all.v[all.n - 1].order : 0, e))
		return -1;
	if (all.n)
		qsort(all.v, all.n, sizeof *all.v, by_volume_id);
	for (size_t first = 0; first < all.n;) {
		struct volume_snapshots history = { all.v + first, 0 };

		while (first + history.n < all.n &&
		       str_eq(history.v[history.n].schedule, history.v->schedule))
			history.n++;
		if (history_review(r, &history, e))
			return -1;
		first += history.n;
	}
	return 0;
}

static int volume_prune(struct api *api, const struct room *room, struct str account,
                        struct str volume, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct review r = { .state = object_tree_of(&t, &a), .room = room, .account = account };

	if (view_begin(api->view, &t, e) || volume_review(&r, volume, e))
		return -1;
	view_end(&t);
	for (size_t i = 0; i < r.removals.n; i++)
		if (object_command((struct objects){ .api = api, .a = &a }, CMD_OBJECT_REMOVE,
		                   &r.removals.v[i], NULL, e) &&
		    e->code != ENOENT)
			return -1;
	for (const struct pair *drop = r.drops.v; drop < r.drops.v + r.drops.n; drop++)
		if (blob_record((struct objects){ .api = api, .a = &a }, BLOB_DROP, drop->val,
		                drop->key, e) &&
		    e->code != EAGAIN && e->code != ENOENT)
			return -1;
	return 0;
}

int default_snapshots_prune(struct api *api, struct str account, struct str volume, struct err *e)
{
	return volume_prune(api, &(struct room){ .allowance = NO_ALLOWANCE }, account, volume, e);
}

/* --- all volumes --- */

static int directories_get(struct objects o, struct str path, struct strs *out, struct err *e)
{
	auto_view t = { 0 };

	return view_begin(o.api->view, &t, e)
	               ?: snapshot_directories(object_tree_of(&t, o.a), path, out, e);
}

struct consumer {
	struct str account;
	int64_t bytes;
};

DEFINE_LIST(consumers, struct consumer);

static int consumer_measure(struct api *api, struct consumer *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_map counted = { 0 };
	auto_view t = { 0 };
	struct volume_snapshots lists[2];

	if (view_begin(api->view, &t, e) ||
	    snapshots_list_default(object_tree_of(&t, &a), c->account, STR_NONE, &lists[0], e) ||
	    snapshots_list_drafts(object_tree_of(&t, &a), c->account, STR_NONE, &lists[1], e))
		return -1;
	for (const struct volume_snapshots *all = lists; all < lists + 2; all++)
		for (size_t i = 0; i < all->n; i++) {
			auto_arena scratch = ARENA_INIT;
			struct blob_parts parts;

			if (snapshot_parts(object_tree_of(&t, &scratch), &all->v[i], &parts, e))
				return -1;
			parts = expendable_parts(object_tree_of(&t, &scratch), &parts);
			for (size_t k = 0; k < parts.n; k++)
				if (!map_put(&counted, parts.v[k].id, c))
					c->bytes += parts.v[k].size;
		}
	return 0;
}

static int largest_first(const void *a, const void *b)
{
	const struct consumer *x = a, *y = b;

	return (x->bytes < y->bytes) - (x->bytes > y->bytes);
}

/* Their bytes matter only on a single server that has several accounts. Otherwise they stay 0. */
static int consumers_read(struct objects o, const struct room *room, struct consumers *out,
                          struct err *e)
{
	struct strs accounts;

	if (directories_get(o, STR(DEFAULT_SNAPSHOT_ROOT), &accounts, e))
		return -1;
	*out = (struct consumers){ arena_new_n(o.a, struct consumer, accounts.n + 1), accounts.n };
	for (size_t i = 0; i < out->n; i++) {
		out->v[i].account = accounts.v[i];
		if (room->allowance != NO_ALLOWANCE && out->n > 1 &&
		    consumer_measure(o.api, &out->v[i], e))
			return -1;
	}
	qsort(out->v, out->n, sizeof *out->v, largest_first);
	return 0;
}

static int sweep_pass(struct objects o, struct room room, struct err *e)
{
	struct consumers all;
	struct strs volumes;

	if (consumers_read(o, &room, &all, e))
		return -1;
	for (const struct consumer *c = all.v; c < all.v + all.n; c++) {
		struct str path = arena_printf(o.a, DEFAULT_SNAPSHOT_ROOT "/%s", c->account.p);

		if (all.n > 1) /* also the largest: the room may be taken by another's upload */
			room.claim = c->bytes * (int64_t)all.n;
		if (directories_get(o, path, &volumes, e) ||
		    (!volumes.n && object_remove(o, path, e) && e->code != ENOTEMPTY))
			return -1;
		for (size_t k = 0; k < volumes.n; k++)
			if (volume_prune(o.api, &room, c->account, volumes.v[k], e))
				return -1;
	}
	return 0;
}

/* The history of all volumes goes before the newest snapshot of any. */
int default_snapshots_sweep(struct api *api, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct objects o = { .api = api, .a = &a };
	struct room room;
	int64_t used;

	if (room_measure(o, &room, &used, e))
		return -1;
	room.most = PRESSURE_LOW;
	if (sweep_pass(o, room, e))
		return -1;
	room.most = PRESSURE_HIGH;
	return room_pressure(&room, used) == PRESSURE_HIGH ? sweep_pass(o, room, e) : 0;
}

static void sweep(struct req *r, struct str unused)
{
	struct err e;

	(void)unused;
	if (default_snapshots_sweep(api_of(r), &e) && e.code != EAGAIN)
		log_failed("old default snapshots cannot be deleted", &e);
}

void default_retention_scan(struct api *api, struct view_txn *t)
{
	static int64_t looked_ms, swept_ms;
	static enum disk_pressure last;
	auto_arena a = ARENA_INIT;
	struct object_tree state = object_tree_of(t, &a);
	int64_t now_ms = clock_mono_ms(), used = bytes_used(state), period_ms;
	enum disk_pressure pressure;
	struct room room;
	struct err e;

	if (!used || now_ms - looked_ms < PRESSURE_MS)
		return;
	looked_ms = now_ms;
	if (room_read(t, &a, &room, &e) || !holder_is_first_up(&room.holders, api->node_id))
		return;
	pressure = room_pressure(&room, used);
	period_ms = default_snapshot_interval(state) / NS_PER_MS ?: SWEEP_MS;
	if (pressure > last || pressure == PRESSURE_HIGH ||
	    now_ms - swept_ms >= MIN(period_ms, SWEEP_MS)) {
		swept_ms = now_ms;
		background_run(api, sweep, STR(OPERATOR_ACCOUNT), STR(""));
	}
	last = pressure;
}
