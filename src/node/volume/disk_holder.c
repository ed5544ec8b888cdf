#include "node/volume/disk_holder.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/object/object.h"
#include "model/volume/migration.h"
#include "node/volume/removed.h"
#include "os/fd.h"
#include "os/quota.h"
#include "store/account/disk_holdings.h"
#include "store/state_walk.h"
#include "store/view_records.h"

#include <stdlib.h>
#include <sys/param.h>

#define FILES_MIN     65536                /* that any disk limit allows */
#define MOVE_NS       (10 * NS_PER_SECOND) /* for the old home of moved files to report */
#define SMALL_NEWS_MS 20000

static void (*measured)(void);

struct disk_holder *disk_holder_new(struct node_role *n, struct str login)
{
	struct arena name = ARENA_INIT;
	struct disk_holder *h = arena_new(&name, struct disk_holder);

	*h = (struct disk_holder){ .n = n,
		                   .login = arena_str(&name, login),
		                   .granted = DISK_ROOM_ANY,
		                   .count.fd = -1,
		                   .share.room = DISK_ROOM_ANY };
	h->name = name;
	return h;
}

void disk_holder_free(struct disk_holder *h)
{
	struct arena name = h->name;

	arena_release(&h->arena);
	arena_release(&h->paused_arena);
	arena_release(&name);
}

/* --- from the state --- */

static bool has_just_moved(struct view_txn *t, struct arena *a, struct str login)
{
	auto_records all =
		view_records(t, key_prefix(a, KEY_MIGRATION, login), migration_fields, NULL);
	struct migration m;

	while (RECORDS_NEXT(&all, &m))
		if (m.switched && (!m.finished.ns || agreed_known_ns() - m.finished.ns < MOVE_NS))
			return true;
	return false;
}

void disk_holder_read_terms(struct disk_holder *h, struct view_txn *t, size_t copies_on)
{
	auto_arena a = ARENA_INIT;
	struct object_usage stored = { 0 };
	struct account owner = { 0 };
	struct disk_held held = { 0 };

	view_get(t, &a, key_make(&a, KEY_ACCOUNT, h->login), account_fields, &owner, NULL);
	view_get(t, &a, key_make(&a, KEY_STORED, h->login), object_usage_fields, &stored, NULL);
	if (owner.limits.disk)
		held = disk_held_read(object_tree_of(t, &a), h->login, h->n->id);
	h->has_new_terms |= owner.limits.disk != h->limit;
	h->limit = owner.limits.disk;
	h->limit_since_ns = h->limit ? view_get_number(t, STR(KEY_BYTES_COUNT_SINCE)) : 0;
	h->elsewhere = held.on_nodes + held.in_books;
	h->is_moving = held.on_nodes && has_just_moved(t, &a, h->login);
	h->objects = copies_on ? stored.bytes / (int64_t)copies_on : 0;
	h->share.overcommits = owner.overcommit;
}

static bool record_read(const struct disk_holder *h, struct view_txn *t, struct arena *a,
                        struct disk_holding *out)
{
	return view_get(t, a, key_make(a, KEY_DISK_HOLDING, h->login, h->n->id),
	                disk_holding_fields, out, NULL) == 1;
}

void disk_holder_adopt(struct disk_holder *h, struct view_txn *t)
{
	struct disk_holding told = { 0 };

	if (!record_read(h, t, &h->paused_arena, &told))
		return;
	h->bytes = told.bytes;
	h->paused = told.paused;
	h->is_stopped = told.is_stopped;
	h->is_dirty = true;
}

/* --- measuring --- */

static void measurement_end(struct disk_holder *h)
{
	auto_map before = { 0 };

	for (size_t i = 0; i < h->trees.n; i++)
		map_put(&before, h->trees.v[i].name, &h->trees.v[i]);
	h->bytes = h->files = 0;
	for (struct disk_tree *it = h->next.v; it < h->next.v + h->next.n; it++) {
		const struct disk_tree *was = map_get(&before, it->name);

		if (it->bytes < 0)
			it->bytes = was ? was->bytes : 0;
		it->base = was ? MIN(was->base, it->bytes) : 0;
		it->cpu_base_ns = was && was->cpu_ns <= it->cpu_ns ? was->cpu_base_ns : 0;
		h->bytes += it->bytes + it->log_bytes;
		h->files += it->files;
	}
	arena_release(&h->arena);
	h->arena = h->next_arena;
	h->trees = h->next;
	h->next_arena = (struct arena)ARENA_INIT;
	h->cost_ms = clock_mono_ms() - h->measured_ms;
	h->is_fresh = true;
	measured();
}

/* If the child fails, the old figures stay. */
static void counted(struct loop_watch *w, uint32_t events)
{
	struct disk_holder *h = list_entry(w, struct disk_holder, count);
	size_t total = h->next.n * sizeof *h->sizes;
	ssize_t n = read(w->fd, (char *)h->sizes + h->got, total - h->got);

	(void)events;
	if (n > 0 && (h->got += (size_t)n) < total)
		return;
	loop_remove(&h->n->loop, w);
	fd_close(&w->fd);
	if (n <= 0) {
		arena_release(&h->next_arena);
		return;
	}
	for (size_t i = 0; i < h->next.n; i++)
		h->next.v[i].bytes = MIN(h->sizes[i], HOLDING_BYTES_MAX);
	measurement_end(h);
}

static int64_t removed_bytes(struct disk_holder *h, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct removed_volumes all;
	int64_t bytes = 0;

	removed_list(h->n, t, &a, h->login, &all, &(struct err){ 0 });
	for (size_t i = 0; i < all.n; i++)
		bytes += all.v[i].bytes;
	return MIN(bytes, HOLDING_BYTES_MAX);
}

void disk_holder_measure(struct disk_holder *h, struct view_txn *t, void (*done)(void))
{
	measured = done;
	h->measured_ms = clock_mono_ms();
	h->is_dirty = h->has_new_terms = false;
	h->removed = removed_bytes(h, t);
	h->next = disk_trees_read(h->n, t, &h->next_arena, h->login, &h->is_active);
	if (h->n->rt.quotas || !h->next.n) {
		measurement_end(h);
		return;
	}
	h->sizes = arena_new_n(&h->next_arena, int64_t, h->next.n);
	h->got = 0;
	h->count = (struct loop_watch){ .fd = disk_trees_count(h->n, h->login, &h->next),
		                        .ready = counted };
	if (h->count.fd < 0 || loop_add(&h->n->loop, &h->count, EPOLLIN, NULL)) {
		fd_close(&h->count.fd);
		arena_release(&h->next_arena);
	}
}

/* --- enforcing --- */

static int64_t limit_left(const struct disk_holder *h)
{
	if (!h->limit)
		return DISK_ROOM_ANY;
	return MAX(h->limit - (h->is_moving ? 0 : h->elsewhere) - h->bytes, 0);
}

int64_t disk_holder_room_left(const struct disk_holder *h)
{
	return MIN(limit_left(h), h->share.room);
}

static void bases_reset(struct disk_holder *h)
{
	for (struct disk_tree *it = h->trees.v; it < h->trees.v + h->trees.n; it++) {
		it->base = it->bytes;
		it->cpu_base_ns = it->cpu_ns;
	}
}

/* An entry that is still there stays, so that the container goes on with the others. */
static void writer_pause(struct disk_holder *h, int64_t least, int64_t since_ns)
{
	struct str id = disk_trees_fastest(h->n, h->login, &h->trees, least, since_ns);
	const struct local *l = id.n ? map_get(&h->n->locals, id) : NULL;

	if (!l || h->paused.n == HOLDING_PAUSED_MAX)
		return;
	bases_reset(h);
	if (l->rec.want_paused) /* it wrote that before it was frozen */
		return;
	log_warn("an account has no room left on the disk: pausing its fastest-growing container",
	         L("account", h->login), L("id", id));
	strs_add(&h->paused_arena, &h->paused, arena_str(&h->paused_arena, id));
}

void disk_holder_enforce(struct disk_holder *h, int64_t reserve, bool may_pause)
{
	int64_t margin = MAX(MIN(reserve, h->limit ?: reserve) / 64, DISK_GRAIN);
	int64_t room = disk_holder_room_left(h), files = INT64_MAX;

	if (h->limit)
		files = MAX(MAX(h->limit / QUOTA_BYTES_PER_FILE, FILES_MIN) - h->files, 0);
	disk_trees_limit(h->n, h->login, &h->trees, room, files);
	h->granted = room;
	h->is_fresh = false;
	if (may_pause)
		h->is_stopped =
			h->share.room < (h->is_stopped ? 2 : 1) * MAX(reserve / 64, DISK_GRAIN);
	if (room >= 2 * margin) {
		h->paused = (struct strs){ 0 };
		arena_release(&h->paused_arena);
		bases_reset(h);
	} else if (!h->n->rt.quotas && may_pause && !h->share.room) {
		writer_pause(h, margin, 0);
	} else if (!h->n->rt.quotas && !limit_left(h)) {
		writer_pause(h, margin, h->limit_since_ns);
	}
}

/* --- reporting --- */

/* Each report is an entry of the log. Other nodes need a figure only as exact as the room is small.
 */
static bool differs(int64_t told, int64_t is, int64_t room, bool has_waited)
{
	return llabs(is - told) >= (has_waited ? DISK_GRAIN : MAX(MIN(is, room) / 8, DISK_GRAIN));
}

bool disk_holder_news(struct disk_holder *h, struct view_txn *t, struct disk_holding *out,
                      bool *is_known)
{
	bool has_waited = clock_mono_ms() - h->reported_ms > SMALL_NEWS_MS;
	struct disk_holding told = { 0 };
	auto_arena a = ARENA_INIT;

	*is_known = record_read(h, t, &a, &told);
	*out = (struct disk_holding){ .account = h->login,
		                      .bytes = h->bytes,
		                      .other = h->removed + h->objects,
		                      .pays = h->share.pays,
		                      .is_stopped = h->is_stopped,
		                      .paused = h->paused };
	if (!out->bytes && !out->other && !out->paused.n)
		return *is_known;
	return differs(told.bytes, out->bytes, limit_left(h), has_waited) ||
	       differs(told.other, out->other, DISK_ROOM_ANY, false) || told.pays != out->pays ||
	       told.is_stopped != out->is_stopped || !strs_eq(&told.paused, &out->paused);
}
