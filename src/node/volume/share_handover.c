/* The checkpoints of a volume's paused sessions: CHECKPOINTS_DIR/ACCOUNT/VOLUME/CONTAINER.MOUNT. A
 * move copies them with the volume, so a new home, the old one after an abort and one that has
 * rebooted all do the same.
 *
 * While checkpoints exist the volume is in a grace period, as in NFS: their sessions reclaim open
 * files and locks, and nobody else may use it. Unlinking them lets the servers go on. */
#include "node/volume/shares.h"

#include "base/clock.h"
#include "base/log.h"
#include "model/keys.h"
#include "os/path.h"
#include "volume/share/share.h"

#include <fcntl.h>

#define GRACE_MS      15000
#define BOOT_GRACE_MS 60000 /* more, while the other nodes take this one for down */
#define TEND_MS       20

static struct {
	struct loop_timer tend;
	struct node_role *n;
	struct map deadlines; /* of grace periods, by directory */
	bool parked;
} self;

static struct str directory_of(struct arena *a, struct str account, struct str volume)
{
	return arena_printf(a, CHECKPOINTS_DIR "/%.*s/%.*s", STR_ARG(account), STR_ARG(volume));
}

static const char *path_of(struct arena *a, const struct share_call *q)
{
	return arena_printf(a, "%s/%.*s.%016llx", directory_of(a, q->account, q->volume).p,
	                    STR_ARG(q->container), (unsigned long long)q->mount)
	        .p;
}

int share_checkpoints_prepare(struct runtime *rt, struct str account, struct str volume,
                              struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = path_mkdirs(rt->data, directory_of(&a, account, volume).p, 0700, e);

	return dir < 0 ? -1 : 0;
}

int share_checkpoint_create(struct runtime *rt, const struct share_call *q, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = -1;

	if (share_checkpoints_prepare(rt, q->account, q->volume, e))
		return -1;
	unlinkat(rt->data, path_of(&a, q), 0);
	fd = path_open(rt->data, path_of(&a, q), O_RDWR | O_CREAT | O_EXCL, 0600, e);
	if (fd >= 0 && ftruncate(fd, SHARE_FILE_ASKED))
		return err_sys(e, "create a checkpoint");
	return fd_take(&fd);
}

/* The directory may have come from another node. */
int share_checkpoint_open(struct runtime *rt, const struct share_call *q)
{
	auto_arena a = ARENA_INIT;
	struct stat st;

	if (fstatat(rt->data, path_of(&a, q), &st, AT_SYMLINK_NOFOLLOW) || !S_ISREG(st.st_mode))
		return -1;
	return path_open(rt->data, path_of(&a, q), O_RDWR, 0, NULL);
}

/* --- the grace period --- */

static bool is_down(struct view_txn *t, struct str id, bool or_shutting_down)
{
	auto_arena a = ARENA_INIT;
	struct node node = { 0 };

	view_get(t, &a, key_make(&a, KEY_NODE, id), node_fields, &node, NULL);
	return str_is(node.state, "lost") || (or_shutting_down && node.shutdown);
}

static bool is_awaited(struct view_txn *t, struct str account, int dir, struct str name)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };
	struct str id, mount;
	struct stat st;

	if (fstatat(dir, name.p, &st, AT_SYMLINK_NOFOLLOW) || st.st_size == SHARE_FILE_DONE)
		return false;
	str_cut(name, '.', &id, &mount);
	view_get(t, &a, key_make(&a, KEY_CONTAINER, account, id), container_fields, &c, NULL);
	return (c.want == WANT_RUNNING || container_is_running(&c)) && !is_down(t, c.node, false);
}

static bool has_time(struct node_role *n, struct view_txn *t, struct str path)
{
	size_t now = (size_t)clock_mono_ms(), until = map_count(&self.deadlines, path);
	size_t most = now + GRACE_MS + (is_down(t, n->id, true) ? BOOT_GRACE_MS : 0);

	if (!until || until > most)
		map_count_set(&self.deadlines, path, until = most);
	return now < until;
}

static void tend(struct loop_timer *timer)
{
	auto_view t = { 0 };

	if (view_begin(self.n->view, &t, NULL))
		loop_after(&self.n->loop, timer, SHARE_BEAT_MS);
	else
		share_checkpoints_sweep(self.n, &t);
}

bool share_in_grace(struct node_role *n, struct view_txn *t, const struct volume *v)
{
	auto_arena a = ARENA_INIT;
	struct str path = directory_of(&a, v->account, v->name);
	auto_fd dir = path_open(n->rt.data, path.p, O_RDONLY | O_DIRECTORY, 0, NULL);
	struct strs names = { 0 };
	size_t awaited = 0;

	if (dir >= 0)
		path_list(&a, dir, ".", &names, NULL);
	if (self.parked || str_is(v->hold, HOLD_MOVE))
		return names.n > 0;
	for (size_t i = 0; i < names.n; i++)
		awaited += is_awaited(t, v->account, dir, names.v[i]);
	if (awaited && has_time(n, t, path)) {
		self.n = n;
		self.tend.fire = tend;
		if (!self.tend.slot)
			loop_after(&n->loop, &self.tend, TEND_MS);
		return true;
	}
	if (awaited)
		log_warn("mounts of a volume did not resume in time; their open files are lost",
		         L("account", v->account), L("volume", v->name),
		         L("mounts", (int64_t)awaited));
	for (size_t i = 0; i < names.n; i++)
		path_remove_tree(dir, names.v[i].p, NULL);
	map_del(&self.deadlines, path);
	return false;
}

void share_checkpoints_discard(struct node_role *n, struct str account, struct str volume)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, CHECKPOINTS_DIR "/%.*s", STR_ARG(account)).p;
	auto_fd dir = path_open(n->rt.data, path, O_RDONLY | O_DIRECTORY, 0, NULL);

	if (dir >= 0)
		path_remove_tree(dir, arena_cstr(&a, volume), NULL);
	unlinkat(n->rt.data, path, AT_REMOVEDIR);
	map_del(&self.deadlines, directory_of(&a, account, volume));
}

static void sweep_one(struct node_role *n, struct view_txn *t, struct str account, struct str name)
{
	auto_arena a = ARENA_INIT;
	struct volume v = { 0 };

	if (view_get(t, &a, key_make(&a, KEY_VOLUME, account, name), volume_fields, &v, NULL) < 0)
		return;
	if (str_eq(v.node, n->id))
		share_in_grace(n, t, &v);
	else if (!str_is(v.hold, HOLD_MOVE))
		share_checkpoints_discard(n, account, name);
}

void share_checkpoints_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct strs accounts, volumes;

	mkdirat(n->rt.data, EMPTY_DIR, 0700);
	path_list(&a, n->rt.data, CHECKPOINTS_DIR, &accounts, NULL);
	for (size_t i = 0; i < accounts.n; i++) {
		path_list(&a, n->rt.data, directory_of(&a, accounts.v[i], STR(".")).p, &volumes,
		          NULL);
		for (size_t k = 0; k < volumes.n; k++)
			sweep_one(n, t, accounts.v[i], volumes.v[k]);
	}
}

/* --- a shutdown --- */

bool shares_park(struct node_role *n)
{
	self.parked = true;
	return share_servers_pause(&n->rt, NULL, NULL, true);
}

bool shares_are_parked(void)
{
	return self.parked;
}
