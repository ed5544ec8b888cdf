/* Deletes default snapshots: by their age and size, with their volume, and to make room. */
#include "api/volume/default_room.h"
#include "api/volume/default_snapshots.h"

#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "base/log.h"
#include "model/volume/volume_restore.h"
#include "store/state_walk.h"
#include "store/volume/lasting.h"
#include "store/volume/places.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define SWEEP_MS    300000 /* or the interval, if that is shorter */
#define SHORT_MS    30000  /* the same while room is short, since who pays may change */
#define PRESSURE_MS 5000   /* between looks at the disks */
#define EXPORTS_MAX 8      /* of one volume */

/* --- one volume --- */

struct review {
	struct object_tree state;
	const struct snapshot_room *room;
	const struct snapshot_owner *owner;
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

static enum disk_pressure pressure_on(const struct review *r, const struct holder *h)
{
	if (!h || !strs_has(&r->owner->pays_on, h->id))
		return PRESSURE_NONE;
	return snapshot_pressure_on(r->room, h, snapshot_bytes_used(r->state));
}

/* A holder of these parts whose room the account pays for, or NULL. */
static const struct holder *short_holder(const struct review *r, const struct blob_parts *parts)
{
	for (size_t i = 0; r->owner->pays_on.n && i < parts->n; i++) {
		struct blob b = { 0 };

		state_get(r->state, blob_key(r->state.a, parts->v[i].id), blob_fields, &b,
		          &(struct err){ 0 });
		for (size_t k = 0; b.copies.expendable && k < b.copies.holders.n; k++) {
			const struct holder *h =
				holders_find(&r->room->holders, b.copies.holders.v[k]);

			if (pressure_on(r, h))
				return h;
		}
	}
	return NULL;
}

/* It is a loss, unless the account only keeps to an allowance that it has for itself. */
static void removal_add(struct review *r, const struct volume_snapshot *s, bool at_once,
                        const struct holder *for_room)
{
	bool is_loss = for_room && (for_room->pressure || r->owner->has_neighbour);

	if (!is_needed(r, s))
		ARENA_APPEND(r->state.a, &r->removals,
		             (struct object_change){ .path = s->path,
		                                     .parents = true,
		                                     .at_once = at_once,
		                                     .for_room_on =
		                                             is_loss ? for_room->name : STR_NONE });
}

/* Has each full disk give up its own copies, unless no other disk has one of them. */
static void drops_add(struct review *r, const struct blob_parts *all)
{
	const struct blob_parts parts = snapshot_parts_expendable(r->state, all);
	size_t before = r->drops.n;

	for (const struct blob_part *part = parts.v; part < parts.v + parts.n; part++) {
		struct blob b = { 0 };
		bool remains = false;

		state_get(r->state, blob_key(r->state.a, part->id), blob_fields, &b,
		          &(struct err){ 0 });
		for (size_t k = 0; k < b.copies.holders.n; k++) {
			struct str id = b.copies.holders.v[k];
			const struct holder *h = holders_find(&r->room->holders, id);

			if (pressure_on(r, h) == PRESSURE_HIGH)
				pairs_add(r->state.a, &r->drops, part->id, id);
			else
				remains |= h || holder_is_bucket(id);
		}
		if (!remains) {
			r->drops.n = before;
			return;
		}
	}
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
		const struct holder *is_short = short_holder(r, &parts[i]);
		int readable = snapshot_is_readable(r->state, s,
		                                    (struct copy_query){ .patient = true }, e);

		if (readable < 0)
			return -1;
		/* No other will be taken, and a holder that is down may come back. */
		if (newest && node_is_lost(&r->site.home))
			continue;
		if (orphan || !readable || is_old)
			removal_add(r, s, orphan || is_short, NULL);
		else if (is_short && i + 1 == all->n) /* also while it can be undeleted */
			drops_add(r, &parts[i]);
		else if (is_short)
			removal_add(r, s, true, is_short);
	}
	return 0;
}

/* A draft only saves work, so it goes as soon as anything is newer, or its room is wanted. An
 * export is being sent, unless its node has died meanwhile. */
static int drafts_review(struct review *r, struct str volume, int64_t newest_ns, struct err *e)
{
	struct volume_snapshots all;
	struct blob_parts parts;

	if (snapshots_list_drafts(r->state, r->account, volume, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct volume_snapshot *s = &all.v[i];
		bool is_replaced = snapshot_path_is_export(s->path)
		                           ? i + EXPORTS_MAX < all.n
		                           : i + 1 < all.n || s->order <= newest_ns;

		if (snapshot_parts(r->state, s, &parts, e))
			return -1;
		if (is_replaced || agreed_known_ns() - s->order > NS_PER_DAY ||
		    !snapshot_is_of(s, &r->site.volume) || short_holder(r, &parts))
			removal_add(r, s, true, NULL);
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

static int volume_prune(struct api *api, const struct snapshot_room *room,
                        const struct snapshot_owner *owner, struct str volume, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct review r = { .state = object_tree_of(&t, &a),
		            .room = room,
		            .owner = owner,
		            .account = owner->account };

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
	return volume_prune(api, &(struct snapshot_room){ .allowance = NO_ALLOWANCE },
	                    &(struct snapshot_owner){ .account = account }, volume, e);
}

/* --- all volumes --- */

int default_snapshots_sweep(struct api *api, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct objects o = { .api = api, .a = &a };
	struct snapshot_owners all;
	struct snapshot_room room;
	struct strs volumes;
	int64_t used;

	if (snapshot_room_measure(o, &room, &used, e) ||
	    snapshot_owners_read(o, &room, used, &all, e))
		return -1;
	for (const struct snapshot_owner *it = all.v; it < all.v + all.n; it++) {
		struct str path = arena_printf(&a, DEFAULT_SNAPSHOT_ROOT "/%s", it->account.p);

		if (snapshot_directories_get(o, path, &volumes, e) ||
		    (!volumes.n && object_remove(o, path, e) && e->code != ENOTEMPTY))
			return -1;
		for (size_t k = 0; k < volumes.n; k++)
			if (volume_prune(api, &room, it, volumes.v[k], e))
				return -1;
	}
	return 0;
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
	int64_t now_ms = clock_mono_ms(), used = snapshot_bytes_used(state), period_ms;
	enum disk_pressure pressure;
	struct snapshot_room room;
	struct err e;

	if (!used || now_ms - looked_ms < PRESSURE_MS)
		return;
	looked_ms = now_ms;
	if (snapshot_room_read(t, &a, &room, &e) ||
	    !holder_is_first_up(&room.holders, api->node_id))
		return;
	pressure = snapshot_pressure(&room, used);
	period_ms = default_snapshot_interval(state) / NS_PER_MS ?: SWEEP_MS;
	if (pressure > last || pressure == PRESSURE_HIGH ||
	    now_ms - swept_ms >= MIN(period_ms, pressure ? SHORT_MS : SWEEP_MS)) {
		swept_ms = now_ms;
		background_run(api, sweep, STR(OPERATOR_ACCOUNT), STR(""));
	}
	last = pressure;
}
