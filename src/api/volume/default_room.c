#include "api/volume/default_room.h"

#include "api/volume/default_snapshots.h"
#include "base/find.h"
#include "base/map_values.h"
#include "model/node/disk_holding.h"
#include "sched/disk_shares.h"
#include "store/view_records.h"
#include "store/volume/snapshot_list.h"

#include <errno.h>
#include <sys/param.h>

int64_t snapshot_bytes_used(struct object_tree state)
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

int snapshot_room_read(struct view_txn *t, struct arena *a, struct snapshot_room *out,
                       struct err *e)
{
	struct storage_view s;

	if (storage_view_read(t, a, &s, e))
		return -1;
	*out = (struct snapshot_room){ s.holders, NO_ALLOWANCE };
	if (is_single_server(&s))
		out->allowance = default_snapshots_allowance(
			snapshot_bytes_used(object_tree_of(t, a)), s.holders.v->free);
	return 0;
}

/* The state has the free space only as it was some seconds ago. */
int snapshot_room_measure(struct objects o, struct snapshot_room *out, int64_t *used, struct err *e)
{
	auto_session session = { 0 };
	struct blob_disk disk = { 0 };
	auto_view t = { 0 };

	if (view_begin(o.api->view, &t, e) || snapshot_room_read(&t, o.a, out, e))
		return -1;
	*used = snapshot_bytes_used(object_tree_of(&t, o.a));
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

enum disk_pressure snapshot_pressure_on(const struct snapshot_room *room, const struct holder *h,
                                        int64_t used)
{
	enum disk_pressure pressure = h && h->up ? h->pressure : PRESSURE_NONE;

	if (used > room->allowance)
		return PRESSURE_HIGH;
	return used > room->allowance / 4 * 3 ? MAX(pressure, PRESSURE_LOW) : pressure;
}

enum disk_pressure snapshot_pressure(const struct snapshot_room *room, int64_t used)
{
	enum disk_pressure worst = PRESSURE_NONE;

	for (size_t i = 0; i < room->holders.n; i++)
		worst = MAX(worst, snapshot_pressure_on(room, &room->holders.v[i], used));
	return worst;
}

struct blob_parts snapshot_parts_expendable(struct object_tree state, const struct blob_parts *all)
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

int snapshot_directories_get(struct objects o, struct str path, struct strs *out, struct err *e)
{
	auto_view t = { 0 };

	return view_begin(o.api->view, &t, e)
	               ?: snapshot_directories(object_tree_of(&t, o.a), path, out, e);
}

/* --- who pays --- */

/* Adds the bytes of the account's default snapshots to `bytes`, by the holder's id. */
static int owner_measure(struct api *api, struct str account, struct map *bytes, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_map counted = { 0 };
	auto_view t = { 0 };
	struct volume_snapshots lists[2];

	if (view_begin(api->view, &t, e) ||
	    snapshots_list_default(object_tree_of(&t, &a), account, STR_NONE, &lists[0], e) ||
	    snapshots_list_drafts(object_tree_of(&t, &a), account, STR_NONE, &lists[1], e))
		return -1;
	for (size_t i = 0; i < lists[0].n + lists[1].n; i++) {
		auto_arena scratch = ARENA_INIT;
		struct blob_parts parts;

		if (snapshot_parts(object_tree_of(&t, &scratch),
		                   i < lists[0].n ? &lists[0].v[i] : &lists[1].v[i - lists[0].n],
		                   &parts, e))
			return -1;
		for (const struct blob_part *part = parts.v; part < parts.v + parts.n; part++) {
			struct blob b = { 0 };

			if (!map_put(&counted, part->id, api))
				view_get(&t, &scratch, blob_key(&scratch, part->id), blob_fields,
				         &b, NULL);
			for (size_t k = 0; b.copies.expendable && k < b.copies.holders.n; k++)
				map_count_set(bytes, b.copies.holders.v[k],
				              map_count(bytes, b.copies.holders.v[k]) +
				                      (size_t)part->size);
		}
	}
	return 0;
}

/* The largest pays as soon as there is pressure, and the others when the node says so. Above a
 * single server's allowance, each large one pays that has more than an equal part of that. */
static int holder_judge(struct objects o, const struct snapshot_room *room, const struct holder *h,
                        const struct map *bytes, struct snapshot_owners *all, struct err *e)
{
	LIST_OF(struct disk_share) shares = { 0 };
	bool *is_named = arena_new_n(o.a, bool, all->n);
	int64_t total = 0, holders = 0;
	struct disk_holding it;
	auto_view t = { 0 };

	if (view_begin(o.api->view, &t, e))
		return -1;
	auto_records held = view_records(&t, STR(KEY_DISK_HOLDING "/"), disk_holding_fields, e);

	for (size_t i = 0; i < all->n; i++)
		ARENA_APPEND(o.a, &shares,
		             (struct disk_share){ .bytes = (int64_t)map_count(&bytes[i], h->id) });
	while (RECORDS_NEXT(&held, &it)) {
		const struct snapshot_owner *owner =
			str_eq(it.node, h->id) ? FIND_BY(all, account, it.account) : NULL;

		if (owner) {
			shares.v[owner - all->v].bytes += it.bytes + it.other;
			is_named[owner - all->v] = it.pays;
		} else if (str_eq(it.node, h->id)) {
			ARENA_APPEND(o.a, &shares,
			             (struct disk_share){ .bytes = it.bytes + it.other });
		}
	}
	disk_shares_judge(shares.v, shares.n, 0, 0);
	for (size_t i = 0; i < shares.n; i++) {
		total += shares.v[i].bytes;
		holders += shares.v[i].bytes > 0;
	}
	for (size_t i = 0; i < all->n; i++) {
		const struct disk_share *s = &shares.v[i];
		bool is_over = (int64_t)map_count(&bytes[i], h->id) >
		               room->allowance / 4 * 3 / (int64_t)all->n;

		if (s->is_large && (is_over || (h->pressure && (!s->rank || is_named[i]))))
			strs_add(o.a, &all->v[i].pays_on, h->id);
		all->v[i].is_small &= !s->is_large;
		all->v[i].has_neighbour |= s->room != DISK_ROOM_ANY;
		all->v[i].growth = MIN(all->v[i].growth, total / MAX(holders, 1) - s->bytes);
	}
	return held.failed ? -1 : 0;
}

/* `newcomer` is listed even if it has no default snapshot yet. */
static int owners_read(struct objects o, const struct snapshot_room *room, int64_t used,
                       struct str newcomer, struct snapshot_owners *out, struct err *e)
{
	bool is_short = snapshot_pressure(room, used) != PRESSURE_NONE;
	struct strs known, accounts = { 0 };
	struct map *bytes;
	int rc = 0;

	if (snapshot_directories_get(o, STR(DEFAULT_SNAPSHOT_ROOT), &known, e))
		return -1;
	for (size_t i = 0; i < known.n; i++)
		strs_add(o.a, &accounts, known.v[i]);
	if (newcomer.n && !strs_has(&known, newcomer))
		strs_add(o.a, &accounts, newcomer);
	*out = (struct snapshot_owners){ arena_new_n(o.a, struct snapshot_owner, accounts.n + 1),
		                         accounts.n };
	bytes = arena_new_n(o.a, struct map, accounts.n + 1);
	for (size_t i = 0; i < out->n; i++) {
		out->v[i] = (struct snapshot_owner){ accounts.v[i], .is_small = true,
			                             .growth = INT64_MAX };
		if (is_short && !rc && i < known.n)
			rc = owner_measure(o.api, accounts.v[i], &bytes[i], e);
	}
	for (size_t i = 0; i < room->holders.n && out->n && !rc; i++)
		if (snapshot_pressure_on(room, &room->holders.v[i], used))
			rc = holder_judge(o, room, &room->holders.v[i], bytes, out, e);
	for (size_t i = 0; i < out->n; i++)
		map_release(&bytes[i]);
	return rc;
}

int snapshot_owners_read(struct objects o, const struct snapshot_room *room, int64_t used,
                         struct snapshot_owners *out, struct err *e)
{
	return owners_read(o, room, used, STR_NONE, out, e);
}

int64_t default_snapshots_fair_share(struct api *api, struct str account)
{
	auto_arena a = ARENA_INIT;
	const struct objects o = { .api = api, .a = &a };
	struct snapshot_owners all;
	struct snapshot_room room;
	struct err ignored;
	int64_t used;

	if (snapshot_room_measure(o, &room, &used, &ignored) || !snapshot_pressure(&room, used) ||
	    owners_read(o, &room, used, account, &all, &ignored))
		return 0;
	return FIND_BY(&all, account, account)->growth;
}

/* The newest snapshots of large accounts never go, so they could keep a small one out for good. */
int default_snapshots_admit(struct api *api, struct str account, int64_t bytes, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct objects o = { .api = api, .a = &a };
	const struct snapshot_owner *own;
	struct snapshot_owners all;
	struct snapshot_room room;
	int64_t used;

	if (snapshot_room_measure(o, &room, &used, e))
		return -1;
	if (bytes <= room.allowance - used)
		return 0;
	if (snapshot_owners_read(o, &room, used + bytes, &all, e))
		return -1;
	own = FIND_BY(&all, account, account);
	if (all.n && (!own || own->is_small) && bytes <= room.allowance / (int64_t)(all.n + !own))
		return 0;
	return err_set(e, ENOSPC,
	               "default snapshots would take more than a quarter of the free disk");
}
