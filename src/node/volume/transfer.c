/* Starts the workers of a transfer. Which trees they get is read from the state, not from the call.
 */
#include "node/volume/transfer.h"

#include "model/volume/binds.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_standby.h"
#include "node/child.h"
#include "node/container/life.h"
#include "node/volume/drbd_volumes.h"
#include "node/volume/orphans.h"
#include "node/volume/removed.h"
#include "node/volume/shares.h"
#include "node/volume/snapshots.h"
#include "os/path.h"
#include "store/db.h"
#include "volume/copy/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

struct member {
	enum tree_kind kind;
	struct str name;
	struct tree_paths paths;
	int64_t quota, created_ns;
	bool is_dispensable; /* a move may go without it */
};

struct local_transfer {
	struct node_role *n;
	struct arena *a;
	const struct transfer_call *call;
	struct view_txn txn;
	struct migration migration;
	struct volume_restore restore;
	struct account account;
	struct member *members;
	size_t count;
};

static void transfer_end(struct local_transfer *t)
{
	view_end(&t->txn);
}
#define auto_transfer __attribute__((cleanup(transfer_end))) struct local_transfer

static int outdated(struct err *e)
{
	return err_set(e, EAGAIN, "the containers or volumes changed during the copy");
}

static int load(struct local_transfer *t, const char *prefix, struct str name,
                const struct field *f, void *out, struct err *e)
{
	int found =
		view_get(&t->txn, t->a, key_make(t->a, prefix, t->call->account, name), f, out, e);

	return found == 1 ? 0 : found == 0 ? outdated(e) : -1;
}

static void add(struct local_transfer *t, enum tree_kind kind, struct str name, int64_t quota,
                int64_t created_ns)
{
	struct tree_paths paths = tree_paths_of(t->a, kind, t->call->account, t->call->id, name);

	t->members = arena_more(t->a, t->members, t->count, sizeof *t->members);
	t->members[t->count++] =
		(struct member){ kind,  name,       paths,
		                 quota, created_ns, .is_dispensable = kind == TREE_CHECKPOINTS };
}

static int add_volume(struct local_transfer *t, struct str name, struct str home,
                      int64_t created_ns, struct err *e)
{
	struct volume v = { 0 };

	if (load(t, KEY_VOLUME, name, volume_fields, &v, e))
		return -1;
	if (!str_eq(v.node, home) || v.created.ns != created_ns ||
	    str_is(v.hold, HOLD_RESTORE) != (t->call->kind == TRANSFER_RESTORE))
		return outdated(e);
	if (t->call->kind == TRANSFER_MIGRATION && drbd_volumes_has(&t->txn, v.account, name))
		return 0; /* the target has its files */
	if (t->call->kind == TRANSFER_PACK && drbd_volumes_check(t->n, &t->txn, v.account, name, e))
		return -1;
	add(t, TREE_VOLUME, name, volume_quota(&v), created_ns);
	return 0;
}

static int add_container(struct local_transfer *t, struct str id, struct str node, struct err *e)
{
	struct container c = { 0 };

	if (load(t, KEY_CONTAINER, id, container_fields, &c, e))
		return -1;
	if (!str_eq(c.node, node))
		return outdated(e);
	add(t, TREE_CONTAINER, id, MAX(c.resources.disk, c.disk_most), 0);
	t->members[t->count - 1].is_dispensable = c.task.id.n && !c.started.ns;
	return 0;
}

/* Its restore is described as a migration to the node that it is on, for op_transfer_install(). */
static int add_disk(struct local_transfer *t, struct str id, struct err *e)
{
	struct container c = { 0 };

	if (load(t, KEY_CONTAINER, id, container_fields, &c, e))
		return -1;
	t->migration = (struct migration){ .target = c.node, .held = c.held };
	add(t, TREE_CONTAINER, id, MAX(c.resources.disk, c.disk_most), 0);
	return 0;
}

static int add_migration(struct local_transfer *t, struct err *e)
{
	struct migration *m = &t->migration;

	if (load(t, KEY_MIGRATION, t->call->id, migration_fields, m, e))
		return -1;
	if (m->attempt != t->call->version || !migration_is_pending(m))
		return outdated(e);
	for (size_t i = 0; i < m->volumes.n; i++) {
		int64_t created_ns = 0;

		str_to_i64(m->volumes.v[i].val, &created_ns);
		if (add_volume(t, m->volumes.v[i].key, m->source, created_ns, e))
			return -1;
		if (m->handover)
			add(t, TREE_CHECKPOINTS, m->volumes.v[i].key, 0, 0);
	}
	for (size_t i = 0; i < m->containers.n; i++) {
		if (!str_eq(m->containers.v[i].val, m->source))
			continue;
		if (add_container(t, m->containers.v[i].key, m->source, e))
			return -1;
		add(t, TREE_LOG, m->containers.v[i].key, 0, 0);
	}
	return 0;
}

/* What a restore holds is described as a migration to this node, for op_transfer_stopped(). */
static int add_restore(struct local_transfer *t, struct err *e)
{
	struct volume_restore *r = &t->restore;
	struct migration *m = &t->migration;
	struct volume v = { 0 };

	if (load(t, KEY_RESTORE, t->call->volume, volume_restore_fields, r, e) ||
	    load(t, KEY_VOLUME, r->volume, volume_fields, &v, e))
		return -1;
	if (r->created.ns != t->call->version || !restore_is_running(r) || r->installed)
		return outdated(e);
	*m = (struct migration){ .account = r->account, .target = r->target, .held = r->switched };
	pairs_add(t->a, &m->volumes, v.name, STR_NONE);
	for (size_t i = 0; i < r->containers.n; i++)
		pairs_add(t->a, &m->containers, r->containers.v[i].key, m->source);
	add(t, TREE_VOLUME, v.name, volume_quota(&v), v.created.ns);
	return 0;
}

/* Once a restore runs, the directory is its own: an update could change what it has verified. */
static int add_standby(struct local_transfer *t, struct err *e)
{
	struct volume_restore last = { 0 };
	struct str name = t->call->volume;
	struct volume_standby s = { 0 };
	struct volume v = { 0 };

	if (load(t, KEY_STANDBY, name, volume_standby_fields, &s, e) ||
	    load(t, KEY_VOLUME, name, volume_fields, &v, e) ||
	    view_get(&t->txn, t->a, key_make(t->a, KEY_RESTORE, v.account, name),
	             volume_restore_fields, &last, e) < 0)
		return -1;
	if (!str_eq(s.node, t->n->id) || !str_eq(s.id, t->call->id) || restore_is_running(&last))
		return outdated(e);
	add(t, TREE_VOLUME, name, volume_quota(&v), v.created.ns);
	return 0;
}

static int transfer_begin(struct local_transfer *t, struct ipc_req *r,
                          const struct transfer_call *call, struct err *e)
{
	*t = (struct local_transfer){ .n = r->ctx, .a = r->arena, .call = call };
	if (!str_is_hex(call->id, 32))
		return err_set(e, EINVAL, "invalid id of a transfer");
	if (!t->n->settled)
		return err_set(e, EAGAIN, "the node is starting");
	if (view_begin(t->n->view, &t->txn, e) ||
	    load(t, KEY_ACCOUNT, STR_NONE, account_fields, &t->account, e))
		return -1;
	life_events(t->n, &t->txn);
	if (call->kind == TRANSFER_MIGRATION)
		return add_migration(t, e);
	if (call->kind == TRANSFER_REPLACE)
		return add_restore(t, e);
	if (call->kind == TRANSFER_PACK_CONTAINER)
		return add_container(t, call->volume, t->n->id, e);
	if (call->kind == TRANSFER_STANDBY)
		return add_standby(t, e);
	if (call->kind == TRANSFER_DISK)
		return add_disk(t, call->volume, e);
	return add_volume(t, call->volume, t->n->id, call->version, e);
}

/* --- workers --- */

static struct str own_name(struct local_transfer *t)
{
	struct node own = { 0 };

	view_get(&t->txn, t->a, key_make(t->a, KEY_NODE, t->n->id), node_fields, &own, NULL);
	return own.name;
}

static struct copy_worker worker_of(struct local_transfer *t, bool staged, int stream)
{
	/* What belongs to one run on one node. */
	static struct str mounts[] = { { "work", 4 }, { "merged", 6 }, { "lock", 4 } },
			  exit_record = { "exit", 4 };
	const struct strs skip[TREE_KINDS] = {
		[TREE_CONTAINER] = { mounts, 3 }, [TREE_LOG] = { &exit_record, 1 }
	};
	struct copy_worker w = {
		.copy.trees = arena_new_n(t->a, struct copy_tree, t->count),
		.copy.count = t->count,
		.copy.stream = copy_stream_of(stream),
		.copy.node = own_name(t),
		.copy.archive = t->call->kind != TRANSFER_MIGRATION && !t->restore.from_tree,
		.dir = t->n->rt.data,
		.control = -1,
		.tracker = -1,
		.cgroups = &t->n->rt.cgroups,
		.account = t->call->account,
		.uid = t->n->sender_uid,
		.operator_ = t->account.operator_ || t->call->kind == TRANSFER_DISK,
	};

	for (size_t i = 0; i < t->count; i++) {
		const struct member *m = &t->members[i];

		w.copy.trees[i].skip = skip[m->kind];
		strs_add(t->a, &w.paths,
		         arena_printf(t->a, "%s/%s%s", staged ? m->paths.staging : m->paths.home,
		                      m->paths.name, m->kind == TREE_VOLUME ? "/_data" : ""));
	}
	return w;
}

/* What never ran has no directories yet, and a volume's directory needs its mark. */
static int home_ensure(struct local_transfer *t, const struct member *m, struct err *e)
{
	if (m->kind == TREE_VOLUME)
		return runtime_volume_create(&t->n->rt, t->call->account, m->name, m->created_ns,
		                             m->quota, e);
	if (m->kind == TREE_CHECKPOINTS)
		return share_checkpoints_prepare(&t->n->rt, t->call->account, m->name, e);
	return m->kind == TREE_CONTAINER ? runtime_create(&t->n->rt, m->name, m->quota, e) : 0;
}

/* The project's folder is a second tree, whose copy lies in that of the first. */
static void folder_add(struct local_transfer *t, struct copy_worker *w, struct str path)
{
	w->copy.count = 2;
	w->copy.trees = arena_new_n(t->a, struct copy_tree, 2);
	strs_add(t->a, &w->copy.trees[0].skip, STR(PROJECT_FILES));
	strs_add(t->a, &w->paths, path);
}

static int folder_target_set(struct local_transfer *t, struct copy_worker *w, struct err *e)
{
	struct str path = arena_printf(t->a, "%s/" PROJECT_FILES, w->paths.v[0].p);
	auto_fd dir = path_mkdirs(t->n->rt.data, path.p, 0700, e);

	folder_add(t, w, path);
	return dir < 0 ? -1 : 0;
}

/* Its sender reads the project's directory in the account's tree. */
static int tree_source_set(struct local_transfer *t, struct copy_worker *w, struct err *e)
{
	const char *top = arena_printf(t->a, "%s/" BIND_TREE "/_data", t->members->paths.home).p;
	struct str project = volume_name_project(t->restore.volume);
	struct volume tree = { 0 };

	if (load(t, KEY_VOLUME, STR(BIND_TREE), volume_fields, &tree, e))
		return -1;
	if (!str_eq(tree.node, t->n->id) || tree.hold.n)
		return outdated(e);
	w->paths.v[0] = arena_printf(t->a, "%s" PROJECTS_PATH "/%.*s", top, STR_ARG(project));
	if (t->restore.folder.n)
		folder_add(t, w, arena_printf(t->a, "%s%.*s", top, STR_ARG(t->restore.folder)));
	return drbd_volumes_check(t->n, &t->txn, tree.account, tree.name, e);
}

/* A full disk has no room for the directories of a task that it has kept from starting. That must
 * not stop the move that frees it, so an empty directory stands in. */
static int sources_ensure(struct local_transfer *t, struct copy_worker *w, struct err *e)
{
	for (size_t i = 0; i < t->count; i++) {
		const struct member *m = &t->members[i];

		if (home_ensure(t, m, e) == 0)
			continue;
		if (e->code != ENOSPC)
			return -1;
		if (!m->is_dispensable)
			return err_wrap(
				e,
				"the disk that it is to leave has no room to prepare the %s "
				"%.*s; free a little space there",
				m->kind == TREE_VOLUME ? "volume" : "container",
				STR_ARG(m->kind == TREE_VOLUME ? m->name : str_head(m->name, 12)));
		w->paths.v[i] = STR(EMPTY_DIR);
		if (i + 1 < t->count && m[1].kind == TREE_LOG)
			w->paths.v[i + 1] = STR(EMPTY_DIR);
	}
	return 0;
}

int op_transfer_send(struct ipc_req *r, void *in, struct err *e)
{
	auto_fd stream = ipc_msg_take(r->msg, 0), control = -1, theirs = -1;
	auto_transfer t = { 0 };
	struct copy_worker w;

	if (transfer_begin(&t, r, in, e) || fd_socket_pair(SOCK_SEQPACKET, &control, &theirs, e))
		return -1;
	if (stream < 0 ||
	    (t.call->kind == TRANSFER_MIGRATION && !str_eq(t.migration.source, t.n->id)))
		return outdated(e);
	w = worker_of(&t, false, stream);
	if (t.restore.from_tree ? tree_source_set(&t, &w, e) : sources_ensure(&t, &w, e))
		return -1;
	w.control = control;
	if ((t.call->kind == TRANSFER_MIGRATION ? tracking_worker_start(t.n, &t.txn, &w, e)
	                                        : copy_worker_start(&w, e)) < 0)
		return -1;
	return ipc_reply(r, NULL, NULL, &theirs, 1);
}

/* The quota comes before the first file, which inherits it. */
static int staging_ensure(struct local_transfer *t, const struct member *m, struct err *e)
{
	const char *path = arena_printf(t->a, "%s/%s", m->paths.staging, m->paths.name).p;
	auto_fd dir = path_mkdirs(t->n->rt.data, path, 0700, e);

	if (dir < 0 || runtime_limit_tree(&t->n->rt, path, m->quota, e))
		return -1;
	if (m->kind == TREE_VOLUME && mkdirat(dir, "_data", 0700) && errno != EEXIST)
		return err_sys(e, "make %s/_data", path);
	return 0;
}

static int packer_start(struct local_transfer *t, int stream, struct err *e)
{
	struct copy_worker w = worker_of(t, false, stream);
	char boot_id[64];

	if (db_boot_id(boot_id, e) || home_ensure(t, t->members, e))
		return -1;
	w.packs = true;
	w.scratch.boot_id = str_of(boot_id);
	return tracking_worker_start(t->n, &t->txn, &w, e) < 0 ? -1 : 0;
}

/* It lies beside the files, so that it goes wherever they go. */
static const char *note_path(struct local_transfer *t, const struct member *m)
{
	return arena_printf(t->a, "%s/%s/snapshot", m->paths.staging, m->paths.name).p;
}

int op_transfer_receive(struct ipc_req *r, void *in, struct err *e)
{
	auto_fd stream = -1, theirs = -1, lock = -1, note = -1;
	auto_transfer t = { 0 };
	struct copy_worker w;
	pid_t pid;

	if (transfer_begin(&t, r, in, e) || fd_socket_pair(SOCK_STREAM, &stream, &theirs, e))
		return -1;
	if (t.call->kind == TRANSFER_PACK || t.call->kind == TRANSFER_PACK_CONTAINER)
		return packer_start(&t, stream, e) ?: ipc_reply(r, NULL, NULL, &theirs, 1);
	if (staging_kill_holder(t.n, t.call->id))
		return err_set(e, EINPROGRESS, "an earlier copy has not ended yet");
	lock = staging_lock(t.n, t.call->id, e);
	if (lock < 0)
		return -1;
	for (size_t i = 0; i < t.count; i++)
		if (staging_ensure(&t, &t.members[i], e))
			return -1;
	w = worker_of(&t, true, stream);
	if (t.restore.from_tree && t.restore.folder.n && folder_target_set(&t, &w, e))
		return -1;
	w.copy.disk_fd = lock;
	w.copy.reclaimable = removed_reclaimable();
	w.copy.has_note = t.call->reuse && w.copy.archive;
	if (w.copy.has_note && (note = path_open(t.n->rt.data, note_path(&t, t.members),
	                                         O_RDWR | O_CREAT, 0600, e)) < 0)
		return -1;
	w.copy.note_fd = note;
	pid = copy_worker_start(&w, e);
	if (pid < 0)
		return -1;
	staging_note_holder(lock, pid);
	return ipc_reply(r, NULL, NULL, &theirs, 1);
}

/* --- the switch --- */

bool transfer_holds(struct node_role *n, struct str account, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };
	auto_view t = { 0 };

	return view_begin(n->view, &t, NULL) ||
	       view_get(&t, &a, key_make(&a, KEY_CONTAINER, account, id), container_fields, &c,
	                NULL) < 0 ||
	       c.held;
}

int op_transfer_mounts(struct ipc_req *r, void *in, struct err *e)
{
	struct served_mounts served = { 0 };
	auto_transfer t = { 0 };

	if (transfer_begin(&t, r, in, e) || shares_list(t.n, &t.txn, t.a, &t.migration, &served, e))
		return -1;
	return ipc_reply(r, served_mounts_fields, &served, NULL, 0);
}

/* Only the node knows of a start that is under way. Once it has seen the hold, it begins no other.
 */
int op_transfer_stopped(struct ipc_req *r, void *in, struct err *e)
{
	auto_transfer t = { 0 };
	struct pairs stops;

	if (transfer_begin(&t, r, in, e))
		return -1;
	if (!t.migration.held)
		return outdated(e);
	stops = migration_stops(t.a, &t.migration);
	for (size_t i = 0; i < stops.n; i++) {
		struct str id = stops.v[i].key;
		const struct local *l = map_get(&t.n->locals, id);
		struct container remote = { 0 }; /* needs its server until it has stopped */

		if (!str_eq(stops.v[i].val, t.migration.source) &&
		    load(&t, KEY_CONTAINER, id, container_fields, &remote, e))
			return -1;
		if ((l && (l->phase != IDLE || l->in_flight)) || container_is_running(&remote) ||
		    snapshots_busy(id))
			return err_set(e, EINPROGRESS, "container %.*s has not stopped",
			               STR_ARG(id));
	}
	if (!writers_kill(&t.migration))
		return err_set(e, EINPROGRESS, "a sync has not ended");
	if (!shares_stop(t.n, &t.migration))
		return err_set(e, EINPROGRESS, "a volume's server has not ended");
	if (!drbd_volumes_release(&t.migration))
		return err_set(e, EINPROGRESS, "a volume is still mounted");
	return 0;
}

/* On a new home, files of this name are from a time when this node was lost. */
static int keep_replaced(struct local_transfer *t, const struct member *m, struct err *e)
{
	struct tree_paths kept;

	if (!str_is_hex(t->restore.kept, 32))
		return orphans_set_aside(t->n, t->call->account, m->name, e);
	kept = tree_paths_of(t->a, m->kind, t->call->account, t->restore.kept, m->name);
	return staging_retire(t->n, &kept, e);
}

static int install(struct local_transfer *t, const struct member *m, struct err *e)
{
	struct str eviction;

	if (t->call->kind == TRANSFER_REPLACE || m->kind == TREE_CHECKPOINTS)
		share_checkpoints_discard(t->n, t->call->account, m->name);
	if (t->call->kind == TRANSFER_REPLACE && !t->restore.recorded && keep_replaced(t, m, e))
		return -1;
	if (m->kind == TREE_VOLUME &&
	    orphans_keep_volume(t->n, &t->txn, t->call->account, m->name, e))
		return -1;
	if (t->call->kind == TRANSFER_REPLACE && t->restore.removed.n)
		return removed_bring_back(t->n, &t->txn, t->call->account, t->restore.removed,
		                          m->name, e)
		               ?: home_ensure(t, m, e);
	if (m->kind == TREE_VOLUME &&
	    removed_set_aside(t->n, &t->txn, t->call->account, m->name, e))
		return -1;
	if (m->kind == TREE_CONTAINER &&
	    view_get_raw(&t->txn, t->a, key_make(t->a, KEY_WORK, t->n->id, m->name), &eviction, e))
		return err_set(e, EAGAIN, "the target is still removing an earlier copy");
	if (m->kind == TREE_VOLUME)
		unlinkat(t->n->rt.data, note_path(t, m), 0);
	if (staging_narrow(t->n, &m->paths, &t->restore, e) || staging_install(t->n, &m->paths, e))
		return -1;
	return m->kind == TREE_VOLUME ? home_ensure(t, m, e) : 0;
}

static _Noreturn void sync_homes(const struct local_transfer *t, int done)
{
	int data = t->n->rt.data;

	for (size_t i = 0; i <= t->count; i++) {
		auto_fd dir =
			path_open(data, i < t->count ? t->members[i].paths.home : "fs/volumes",
		                  O_RDONLY | O_DIRECTORY, 0, NULL);

		if (dir < 0 || fsync(dir))
			_exit(1);
	}
	_exit(write(done, "y", 1) != 1);
}

int op_transfer_install(struct ipc_req *r, void *in, struct err *e)
{
	auto_fd done = -1;
	auto_transfer t = { 0 };
	pid_t pid;

	if (transfer_begin(&t, r, in, e))
		return -1;
	if (t.call->kind != TRANSFER_RESTORE &&
	    !(t.migration.held && str_eq(t.migration.target, t.n->id)))
		return outdated(e);
	for (size_t i = 0; i < t.count; i++)
		if (install(&t, &t.members[i], e))
			return -1;
	pid = node_fork((struct node_child){ .keep = { t.n->rt.data }, .channel = SOCK_STREAM },
	                &done, e);
	if (pid == 0)
		sync_homes(&t, done);
	return pid < 0 ? -1 : ipc_reply(r, NULL, NULL, &done, 1);
}
