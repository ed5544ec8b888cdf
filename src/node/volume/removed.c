#include "node/volume/removed.h"

#include "base/agreed_time.h"
#include "base/find.h"
#include "base/log.h"
#include "base/map_values.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "model/node/tidy.h"
#include "model/volume/volume_restore.h"
#include "node/child.h"
#include "node/container/life.h"
#include "node/image/parts.h"
#include "node/recover.h"
#include "node/report.h"
#include "node/volume/disk_holders.h"
#include "node/volume/drbd_volumes.h"
#include "node/volume/transfer.h"
#include "os/path.h"
#include "runtime/archive.h"
#include "store/view_records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>

#define SOON_MS       50
#define WATCH_MS      1000 /* between looks at the free space: a writer will not wait for a sweep */
#define REFUSED_MS    15000  /* after the leader has given up nothing */
#define TRASH_WAIT_MS 300000 /* for what was given up to be deleted, before more is */

static struct {
	struct node_role *n;
	struct loop_timer look, watch;
	struct loop_watch counter; /* the child that measures */
	struct arena arena;        /* of the next two */
	struct str account, id;    /* what is being measured or reported; empty: nothing */
	size_t count;              /* of this node's records at the last look */
	int64_t bytes;             /* of those that can be given up */
	bool has_unmeasured;
	int64_t wanted; /* by removed_make_room() */
	size_t payers;  /* their number when the leader was last asked */
	bool asking, refused;
	int64_t answered_ms;
} self;

static const char *path_of(struct arena *a, struct str id)
{
	return arena_printf(a, REMOVED_DIR "/%.*s", STR_ARG(id)).p;
}

static const char *copy_path(struct arena *a, struct str id)
{
	return arena_printf(a, DRBD_VOLUMES_DIR "/%.*s", STR_ARG(id)).p;
}

static const char *home_path(struct arena *a, struct str account, struct str name)
{
	return key_make(a, "fs/volumes", account, name).p;
}

static const char *layer_path(struct arena *a, struct str container)
{
	return key_make(a, "fs/containers", container).p;
}

/* A disk that fails does not say that the files are gone. */
static bool is_absent(struct node_role *n, const char *path)
{
	return faccessat(n->rt.data, path, F_OK, 0) && errno == ENOENT;
}

static int relocate(struct node_role *n, const char *from, const char *to, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str parent = str_head(str_of(to), (size_t)str_rfind(str_of(to), '/'));
	auto_fd made = path_mkdirs(n->rt.data, arena_cstr(&a, parent), 0700, e);

	if (made < 0)
		return -1;
	return renameat(n->rt.data, from, n->rt.data, to) ? err_sys(e, "move %s to %s", from, to)
	                                                  : 0;
}

int removed_list(struct node_role *n, struct view_txn *t, struct arena *a, struct str account,
                 struct removed_volumes *out, struct err *e)
{
	auto_records all = view_keys(
		t, account.n ? key_prefix(a, KEY_REMOVED, account, n->id) : STR(KEY_REMOVED "/"),
		e);

	*out = (struct removed_volumes){ 0 };
	while (view_keys_next(&all)) {
		struct removed_volume it = { 0 };

		if (!removed_key_is_of_node(all.key, n->id))
			continue;
		if (rec_decode(a, arena_str(a, all.val), removed_volume_fields, &it, e))
			return -1;
		if (str_is_hex(it.id, 32) && (!it.container.n || str_is_hex(it.container, 64)))
			ARENA_APPEND(a, out, it);
	}
	return all.failed ? -1 : 0;
}

static bool is_claimed(struct view_txn *t, struct arena *a, const struct removed_volume *it)
{
	struct volume_restore r = { 0 };

	if (it->undeleted_as.n)
		view_get(t, a, key_make(a, KEY_RESTORE, it->volume.account, it->undeleted_as),
		         volume_restore_fields, &r, NULL);
	return restore_claims(&r, it->id);
}

/* --- setting aside, and bringing back --- */

/* A node that was away may find several records of one name. The directory's mark tells whose it
 * is, so that it never passes to a later volume, which may be another account's. */
int removed_set_aside(struct node_role *n, struct view_txn *t, struct str account, struct str name,
                      struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *home = home_path(&a, account, name);
	const struct removed_volume *owner = NULL;
	struct removed_volumes all;

	if (is_absent(n, home))
		return 0;
	if (removed_list(n, t, &a, account, &all, e))
		return -1;
	for (const struct removed_volume *it = all.v; it < all.v + all.n; it++) {
		int stale;

		if (!str_eq(it->volume.name, name) || it->set_aside.ns || it->copy.n || it->found ||
		    it->container.n || !is_absent(n, path_of(&a, it->id)) ||
		    (owner && owner->removed.ns > it->removed.ns))
			continue;
		stale = runtime_volume_is_stale(&n->rt, account, name, it->volume.created.ns, e);
		if (stale < 0)
			return -1;
		if (!stale)
			owner = it;
	}
	if (!owner)
		return 0;
	removed_look_soon(n);
	/* A disk that has no room for one more name needs these files gone. */
	return relocate(n, home, path_of(&a, owner->id), e) && e->code != ENOSPC ? -1 : 0;
}

/* An image that was brought back has the id of its record. */
int removed_set_aside_copy(struct node_role *n, struct view_txn *t, struct str id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct removed_volume *it;
	struct removed_volumes all;

	if (removed_list(n, t, &a, STR(""), &all, e))
		return -1;
	it = FIND_BY(&all, copy, id) ?: FIND_BY(&all, id, id);
	if (!it)
		return 0;
	if (is_absent(n, copy_path(&a, id)) || is_claimed(t, &a, it))
		return 1;
	removed_look_soon(n);
	return relocate(n, copy_path(&a, id), path_of(&a, it->id), e) ?: 1;
}

/* The directory moves as a whole, since it has the project quota. tend() completes it. */
int removed_set_aside_container(struct node_role *n, struct view_txn *t, struct str account,
                                struct str id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct removed_volumes all;

	if (is_absent(n, layer_path(&a, id)))
		return 0;
	if (removed_list(n, t, &a, account, &all, e))
		return -1;
	removed_volumes_sort_newest(&all);
	for (const struct removed_volume *it = all.v; it < all.v + all.n; it++) {
		const char *kept = path_of(&a, it->id);

		if (!str_eq(it->container, id) || it->set_aside.ns || !is_absent(n, kept))
			continue;
		removed_look_soon(n);
		return relocate(n, layer_path(&a, id), kept, e) && e->code != ENOSPC ? -1 : 0;
	}
	return 0;
}

/* Gives a container's directory the form of a volume's. It can be repeated. */
static int layer_convert(struct node_role *n, struct arena *a, const char *kept, struct err *e)
{
	const char *upper = arena_printf(a, "%s/upper", kept).p;

	return is_absent(n, upper) ? 0 : relocate(n, upper, arena_printf(a, "%s/_data", kept).p, e);
}

int removed_bring_back(struct node_role *n, struct view_txn *t, struct str account, struct str id,
                       struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *kept = path_of(&a, id);
	const struct removed_volume *it;
	struct removed_volumes all;

	if (removed_list(n, t, &a, account, &all, e))
		return -1;
	it = FIND_BY(&all, id, id);
	if (!it)
		return err_set(e, ENOENT, "the removed files are gone");
	if (!it->set_aside.ns && volume_sweep(n, t, account, it->volume.name, true, e))
		return -1;
	if (removed_set_aside(n, t, account, name, e))
		return -1;
	if (is_absent(n, kept))
		return 0;
	if (it->copy.n)
		return relocate(n, kept, copy_path(&a, id), e);
	if (runtime_volume_unmark(&n->rt, kept, e) ||
	    runtime_volume_remove(&n->rt, account, name, e))
		return -1;
	return relocate(n, kept, home_path(&a, account, name), e);
}

/* --- reports, one at a time --- */

static void reported(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	disk_holder_changed(self.account, false);
	self.id = self.account = STR_NONE;
	arena_release(&self.arena);
	loop_after(&((struct node_role *)ctx)->loop, &self.look, e ? WATCH_MS : 0);
}

static void report(struct removed_report q)
{
	q.id = self.id;
	node_command(self.n, self.account, CMD_REMOVED_REPORT, removed_report_fields, &q, reported,
	             self.n);
}

/* Files that cannot be measured are kept all the same, and count as one byte. */
static void counted(struct loop_watch *w, uint32_t events)
{
	int64_t bytes;

	(void)events;
	if (recv(w->fd, &bytes, sizeof bytes, 0) != sizeof bytes) {
		log_warn("the files of a removed volume could not be measured", L("id", self.id));
		bytes = 1;
	}
	loop_remove(&self.n->loop, w);
	fd_close(&w->fd);
	report((struct removed_report){ .bytes = bytes });
}

/* Once it is reported, nobody looks for the directory under its old name, so the rename must be on
 * the disk first. */
static _Noreturn void count_child(struct runtime *rt, int out)
{
	auto_arena a = ARENA_INIT;
	int parent = path_open(rt->data, REMOVED_DIR, O_RDONLY | O_DIRECTORY, 0, NULL);
	int dir = path_open(rt->data, path_of(&a, self.id), O_RDONLY | O_DIRECTORY, 0, NULL);
	int64_t bytes = -1;
	struct err e;

	if (parent >= 0 && dir >= 0 && fsync(parent) == 0)
		bytes = archive_count_allocated(rt, self.account, dir, out, &e);
	_exit(bytes < 0 || write(out, &bytes, sizeof bytes) != sizeof bytes);
}

static void report_begin(struct node_role *n, const struct removed_volume *it, bool missing)
{
	const struct node_child child = { .keep = { n->rt.data },
		                          .cgroups = &n->rt.cgroups,
		                          .channel = SOCK_SEQPACKET };
	struct err e;
	pid_t pid;

	self.account = arena_str(&self.arena, it->volume.account);
	self.id = arena_str(&self.arena, it->id);
	if (missing) {
		report((struct removed_report){ .missing = true });
		return;
	}
	self.counter = (struct loop_watch){ .fd = -1, .ready = counted };
	pid = node_fork(child, &self.counter.fd, &e);
	if (pid == 0)
		count_child(&n->rt, self.counter.fd);
	if (pid < 0 || loop_add(&n->loop, &self.counter, EPOLLIN, &e)) {
		fd_close(&self.counter.fd);
		reported(n, &e, STR_NONE);
	}
}

/* Whether files that are not set aside can still come. A volume that no container has started with
 * has none. */
static bool is_awaited(struct node_role *n, struct view_txn *t, struct arena *a,
                       const struct removed_volume *it)
{
	struct str account = it->volume.account, name = it->volume.name;
	struct container placed = { 0 };
	struct volume now = { 0 };

	if (it->found && !it->set_aside.ns)
		return true;
	if (it->container.n) /* one that has come back to this node uses its files again */
		return !it->set_aside.ns && !is_absent(n, layer_path(a, it->container)) &&
		       view_get(t, a, key_make(a, KEY_CONTAINER, account, it->container),
		                container_place_fields, &placed, NULL) >= 0 &&
		       !str_eq(placed.node, n->id);
	if (it->copy.n)
		return !is_absent(n, copy_path(a, it->copy)) || !is_absent(n, copy_path(a, it->id));
	if (it->set_aside.ns || is_absent(n, home_path(a, account, name)))
		return false;
	return view_get(t, a, key_make(a, KEY_VOLUME, account, name), volume_fields, &now, NULL) <
	               0 ||
	       !str_eq(now.node, n->id) || now.hold.n ||
	       runtime_volume_is_stale(&n->rt, account, name, now.created.ns, &(struct err){ 0 });
}

static void tend(struct node_role *n, struct view_txn *t, const struct removed_volume *it)
{
	auto_arena a = ARENA_INIT;
	const char *kept = path_of(&a, it->id);
	struct err e;

	if (is_claimed(t, &a, it))
		return;
	if (it->container.n && !it->set_aside.ns && layer_convert(n, &a, kept, &e)) {
		log_failed("a container's files could not be set aside", &e,
		           L("id", it->container));
		return;
	}
	if (!it->container.n && !it->set_aside.ns && is_absent(n, kept) &&
	    volume_sweep(n, t, it->volume.account, it->volume.name, true, &e))
		log_failed("a volume's files could not be set aside", &e,
		           L("volume", it->volume.name));
	if (is_absent(n, kept)) {
		if (!self.id.n && !is_awaited(n, t, &a, it))
			report_begin(n, it, true);
	} else if (!it->set_aside.ns) {
		self.has_unmeasured = true;
		if (!self.id.n)
			report_begin(n, it, false);
	}
}

/* --- deleting --- */

static void delete_unknown(struct node_role *n, const struct removed_volumes *all)
{
	auto_arena a = ARENA_INIT;
	auto_map known = { 0 };
	struct strs ids;
	struct err e;

	for (size_t i = 0; i < all->n; i++)
		map_put(&known, all->v[i].id, n);
	path_list(&a, n->rt.data, REMOVED_DIR, &ids, NULL);
	for (size_t i = 0; i < ids.n; i++) {
		const char *trash =
			arena_printf(&a, "fs/trash/%016llx", (unsigned long long)rand_u64()).p;

		if (map_get(&known, ids.v[i]))
			continue;
		if (relocate(n, path_of(&a, ids.v[i]), trash, &e))
			log_failed("a removed volume could not be deleted", &e, L("id", ids.v[i]));
		else
			loop_after(&n->loop, &n->sweep, SOON_MS); /* which empties the trash */
	}
}

static void answered(void *ctx, const struct err *e, struct str payload)
{
	auto_arena a = ARENA_INIT;
	struct tidy done = { 0 };

	if (!e)
		rec_decode(&a, payload, tidy_fields, &done, NULL);
	self.asking = false;
	self.refused = !done.count;
	self.answered_ms = clock_mono_ms();
	if (!done.count)
		return;
	log_info("the node has given up removed volumes", L("count", done.count),
	         L("bytes", done.bytes));
	removed_look_soon(ctx);
}

static bool has_entries(struct node_role *n, const char *dir)
{
	auto_arena a = ARENA_INIT;
	struct strs names;

	path_list(&a, n->rt.data, dir, &names, NULL);
	return names.n > 0;
}

/* The free space says nothing until the files that were given up last are deleted. */
static void ask_to_tidy(struct node_role *n, bool has_expired)
{
	int64_t since_ms = clock_mono_ms() - self.answered_ms;
	bool is_urgent = self.wanted || tidy_is_urgent(n);
	auto_arena a = ARENA_INIT;
	struct tidy q = { .bytes = MAX(tidy_bytes_lacking(n), self.wanted),
		          .spare_lost = !is_urgent,
		          .payers = disk_holders_paying(&a, self.wanted) };

	self.refused &= q.payers.n == self.payers;
	self.payers = q.payers.n;
	if (!q.payers.n || (!is_urgent && !tidy_is_exhausted()) || since_ms < WATCH_MS ||
	    (since_ms < TRASH_WAIT_MS && has_entries(n, "fs/trash")))
		q.bytes = 0;
	if (self.asking || (!q.bytes && !has_expired) || (self.refused && since_ms < REFUSED_MS))
		return;
	self.asking = true;
	self.wanted = 0;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_REMOVED_TIDY, tidy_fields, &q, answered, n);
}

static void watch(struct loop_timer *timer)
{
	if (!self.count)
		return;
	ask_to_tidy(self.n, false);
	loop_after(&self.n->loop, timer, WATCH_MS);
}

static bool has_expired(struct view_txn *t, struct arena *a, const struct removed_volumes *all)
{
	struct str setting = STR_NONE;
	int64_t keep_ns;

	if (view_get_raw(t, a, STR(KEY_KEEP_REMOVED), &setting, NULL) < 0 ||
	    keep_removed_parse(setting, &keep_ns, NULL))
		return false;
	for (const struct removed_volume *it = all->v; it < all->v + all->n; it++)
		if (removed_volume_expiry(it, keep_ns) &&
		    removed_volume_expiry(it, keep_ns) <= agreed_known_ns())
			return true;
	return false;
}

static void look(struct loop_timer *timer)
{
	struct node_role *n = self.n;
	auto_arena a = ARENA_INIT;
	struct removed_volumes all;
	struct cluster dc = { 0 };
	auto_view t = { 0 };
	struct err e;

	(void)timer;
	if (!n->settled || view_begin(n->view, &t, &e) || view_cluster(&t, &a, &dc, &e) != 1)
		return;
	life_events(n, &t);
	if (removed_list(n, &t, &a, STR(""), &all, &e)) {
		log_failed("the removed volumes cannot be read", &e);
		return;
	}
	self.refused &= all.n <= self.count && !self.has_unmeasured;
	self.has_unmeasured = false;
	self.count = all.n;
	removed_adopt(n, &t, &all);
	self.bytes = 0;
	for (const struct removed_volume *it = all.v; it < all.v + all.n; it++) {
		tend(n, &t, it);
		if (!removed_volume_is_pinned(it) && disk_holder_is_large(it->volume.account))
			self.bytes += it->bytes;
	}
	delete_unknown(n, &all);
	if (all.n || has_entries(n, STAGING_DIR))
		ask_to_tidy(n, has_expired(&t, &a, &all));
	if (all.n && !self.watch.slot)
		loop_after(&n->loop, &self.watch, WATCH_MS);
}

void removed_look_soon(struct node_role *n)
{
	self.n = n;
	self.look.fire = look;
	self.watch.fire = watch;
	if (!self.look.slot)
		loop_after(&n->loop, &self.look, SOON_MS);
}

int64_t removed_reclaimable(void)
{
	return self.bytes;
}

void removed_make_room(struct node_role *n, int64_t bytes)
{
	self.wanted = self.count ? bytes : 0;
	removed_look_soon(n);
}
