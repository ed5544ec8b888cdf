/* The data directory's container side: opening, creating, removing; the exit record. */
#include "runtime/held.h"
#include "codec/rec.h"
#include "codec/crypto/sha256.h"
#include "os/path.h"
#include "os/quota.h"
#include "runtime/jsonlog.h"
#include "runtime/shim/call.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

static int mkdir_private(const char *path, struct err *e)
{
	if (mkdir(path, 0700) && errno != EEXIST)
		return err_sys(e, "make %s", path);
	return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

int runtime_open(struct runtime *rt, const char *data_path, const char *run_path, const char *instance, struct err *e)
{
	static const char *const dirs[] = { "fs/layers", "fs/containers", "fs/volumes", "fs/trash", "containers" };

	*rt = (struct runtime){ .data_path = data_path, .run_path = run_path, .data = -1, .run = -1, .owner = getpid(), .nursery = -1 };
	memset(&rt->held, -1, sizeof rt->held);
	rt->data = mkdir_private(data_path, e);
	rt->run = rt->data < 0 ? -1 : mkdir_private(run_path, e);
	if (rt->run < 0)
		goto fail;
	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++) {
		auto_fd d = path_mkdirs(rt->data, dirs[i], 0700, e);

		if (d < 0)
			goto fail;
	}
	if (mkdirat(rt->run, "shim", 0700) && errno != EEXIST) {
		err_sys(e, "make %s/shim", run_path);
		goto fail;
	}
	rt->quotas = quota_is_on(rt->data);
	if (cgroups_open(&rt->cgroups, instance, e))
		goto fail;
	if (held_open(rt, e)) {
		held_close(rt);
		cgroups_close(&rt->cgroups);
		goto fail;
	}
	return 0;
fail:
	fd_close(&rt->data);
	fd_close(&rt->run);
	return -1;
}

void runtime_close(struct runtime *rt)
{
	fd_close(&rt->data);
	fd_close(&rt->run);
	fd_close(&rt->nursery);
	cgroups_close(&rt->cgroups);
	held_close(rt);
}

static int check_id(struct str id, struct err *e)
{
	if (!str_is_hex(id, 64))
		return err_set(e, EINVAL, "a container id has 64 hex digits");
	return 0;
}

#define LOAN (4 << 20)

/* The tree of `path` may hold `disk` bytes; never less than before with `grow`. */
static int limit_disk(struct runtime *rt, const char *path, int64_t disk, bool grow, struct err *e)
{
	auto_fd dir = -1;
	int64_t had;

	if (!rt->quotas || disk <= 0)
		return 0;
	dir = path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, e);
	if (dir < 0)
		return -1;
	if (quota_limit_of(dir, &had) && (had == disk || (grow && had > disk)))
		return 0;                             /* to write it down takes the disk's journal */
	return quota_limit_tree(dir, disk, disk / QUOTA_BYTES_PER_FILE, e);
}

static void confine(struct runtime *rt, const char *path, int64_t room, int64_t least)
{
	auto_fd dir = room && rt->quotas ? path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, NULL) : -1;
	struct quota q;

	if (dir >= 0 && quota_get(dir, &q) && quota_with_room(q.max_bytes, q.bytes, room, least) < q.max_bytes)
		quota_limit_tree(dir, quota_with_room(q.max_bytes, q.bytes, room, least), q.max_files, NULL);
}

void runtime_container_confine(struct runtime *rt, const struct runtime_spec *s)
{
	auto_arena a = ARENA_INIT;
	auto_fd logs = path_open(rt->data, arena_printf(&a, "containers/%.*s", STR_ARG(s->id)).p, O_PATH | O_DIRECTORY, 0, NULL);

	jsonlog_set_room(logs, s->disk_room ? jsonlog_bytes(logs) : 0, s->disk_room ?: INT64_MAX);
	confine(rt, arena_printf(&a, "fs/containers/%.*s", STR_ARG(s->id)).p, s->disk_room, CONTAINER_DISK_MIN);
}

int runtime_limit_tree(struct runtime *rt, const char *path, int64_t disk, struct err *e)
{
	return limit_disk(rt, path, disk, true, e);
}

int runtime_create(struct runtime *rt, struct str id, int64_t disk, struct err *e)
{
	static const char *const dirs[] = { "upper", "work", "merged" };
	char path[128];
	auto_fd one = -1;

	if (check_id(id, e))
		return -1;
	snprintf(path, sizeof path, "containers/%.*s", STR_ARG(id));
	if (mkdirat(rt->data, path, 0700) && errno != EEXIST)
		return err_sys(e, "make %s", path);
	snprintf(path, sizeof path, "fs/containers/%.*s", STR_ARG(id));
	if (mkdirat(rt->data, path, 0700) && errno != EEXIST)
		return err_sys(e, "make %s", path);
	/* Its start and the node, for a copy or its size, may come at once: of two projects `upper` would get one and `work` the other.
	 * The lock is not on containers/ID, which log readers hold for as long as they follow. */
	one = path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, e);
	if (one < 0 || flock(one, LOCK_EX))
		return one < 0 ? -1 : err_sys(e, "lock %s", path);
	if (limit_disk(rt, path, disk, false, e))
		return -1;
	for (size_t i = 0; i < 3; i++) {
		snprintf(path, sizeof path, "fs/containers/%.*s/%s", STR_ARG(id), dirs[i]);
		if (mkdirat(rt->data, path, i == 0 ? 0755 : 0700) && errno != EEXIST)
			return err_sys(e, "make %s", path);
	}
	return 0;
}

bool runtime_disk_lend(struct runtime *rt, struct str id)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = !rt->quotas ? -1 : path_open(rt->data, arena_printf(&a, "fs/containers/%.*s", STR_ARG(id)).p, O_RDONLY | O_DIRECTORY, 0, NULL);
	int64_t used, disk;
	struct statvfs left;                          /* of the project */

	if (fstatvfs(dir, &left) || (left.f_bavail * left.f_frsize >= LOAN && left.f_ffree >= LOAN / QUOTA_BYTES_PER_FILE))
		return false;
	quota_usage_of(dir, &used, &disk);
	return disk && quota_limit_tree(dir, MAX(used, disk) + LOAN, (MAX(used, disk) + LOAN) / QUOTA_BYTES_PER_FILE, NULL) == 0;
}

int runtime_disk_grow(struct runtime *rt, struct str id, int64_t disk, struct err *e)
{
	char path[128];

	if (check_id(id, e))
		return -1;
	snprintf(path, sizeof path, "fs/containers/%.*s", STR_ARG(id));
	return limit_disk(rt, path, disk, true, e);
}

int runtime_file_change(struct runtime *rt, struct str id, const char *name, struct str before, struct str after, struct err *e)
{
	auto_arena a = ARENA_INIT;
	char *now = arena_alloc(&a, before.n + 1), path[128];
	auto_fd fd = -1;
	ssize_t n;

	if (check_id(id, e))
		return -1;
	snprintf(path, sizeof path, "fs/containers/%.*s/%s", STR_ARG(id), name);
	fd = path_open(rt->data, path, O_RDWR, 0, e);
	if (fd < 0)
		return -1;
	n = pread(fd, now, before.n + 1, 0);
	if (n != (ssize_t)before.n || memcmp(now, before.p, before.n) || str_eq(before, after))
		return 0;
	if (pwrite(fd, after.p, after.n, 0) != (ssize_t)after.n || ftruncate(fd, (off_t)after.n))
		return err_sys(e, "write %s", path);
	return 0;
}

/* Its shim, if one lives, would wait for ever for somebody who writes down how it ended. */
static void dismiss(struct runtime *rt, struct str id)
{
	auto_fd conn = shim_connect(rt, id, NULL);

	if (conn >= 0)
		shim_send(conn, &(struct shim_call){ .op = SHIM_DISMISS }, -1, NULL);
}

int runtime_layer_remove(struct runtime *rt, struct str account, struct str id, struct err *e)
{
	char path[128];

	if (check_id(id, e))
		return -1;
	snprintf(path, sizeof path, "fs/containers/%.*s", STR_ARG(id));
	return path_put_aside_for(rt->data, path, account, e);
}

int runtime_remove(struct runtime *rt, struct str account, struct str id, struct err *e)
{
	char name[65], path[128];

	if (check_id(id, e))
		return -1;
	dismiss(rt, id);
	snprintf(name, sizeof name, "%.*s", STR_ARG(id));
	if (cgroup_kill(&rt->cgroups, name, e) || cgroup_remove(&rt->cgroups, name, 500, e))
		return -1;
	snprintf(path, sizeof path, "shim/%s.sock", name);
	unlinkat(rt->run, path, 0);
	if (runtime_layer_remove(rt, account, id, e))
		return -1;
	snprintf(path, sizeof path, "containers/%s", name);
	return path_put_aside_for(rt->data, path, account, e);
}

int runtime_names(struct arena *a, int dir, const char *path, const char *end, struct strs *ids, struct err *e)
{
	struct strs names;

	if (path_list(a, dir, path, &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++) {
		struct str id = str_head(names.v[i], 64);

		if (str_is_hex(id, 64) && str_is(str_drop(names.v[i], id.n), end))
			strs_add(a, ids, arena_str(a, id));
	}
	return 0;
}

int runtime_list(struct arena *a, struct runtime *rt, struct strs *ids, struct err *e)
{
	*ids = (struct strs){ 0 };
	if (runtime_names(a, rt->data, "containers", "", ids, e) || runtime_names(a, rt->data, "fs/containers", "", ids, e))
		return -1;
	return runtime_names(a, rt->run, "shim", ".sock", ids, e);
}

int runtime_logs_hold(struct runtime *rt, struct str id, struct err *e)
{
	auto_fd dir = -1;
	char path[128];

	if (check_id(id, e))
		return -1;
	snprintf(path, sizeof path, "containers/%.*s", STR_ARG(id));
	dir = path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, e);
	if (dir < 0)
		return -1;
	return flock(dir, LOCK_SH | LOCK_NB) ? err_sys(e, "lock %s", path) : fd_take(&dir);
}

static int volume_path(char out[640], struct str account, struct str name, struct err *e)
{
	if (!path_is_name(account) || !path_is_name(name))
		return err_set(e, EINVAL, "not a volume's name");
	snprintf(out, 640, "fs/volumes/%.*s/%.*s", STR_ARG(account), STR_ARG(name));
	return 0;
}

/* A mark holds for the directory that it was made for, where it was: not for one that somebody has copied or moved by hand. It fits into the inode. */
#define MARK "trusted.triton.volume"

struct mark { int64_t created_ns; unsigned char place[8]; };

static int volume_is_stale(struct runtime *rt, const char *path, int64_t created_ns, struct err *e)
{
	auto_fd dir = path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, e);
	struct mark ours = { .created_ns = created_ns }, found;
	auto_arena a = ARENA_INIT;
	unsigned char digest[32];
	struct sha256 place;
	struct str handle;
	ssize_t n;

	if (dir < 0 || path_handle(&a, dir, &handle, e))
		return e->code == ENOENT ? 0 : -1;
	sha256_init(&place);
	sha256_add(&place, path, strlen(path) + 1);
	sha256_add(&place, handle.p, handle.n);
	sha256_end(&place, digest);
	memcpy(ours.place, digest, sizeof ours.place);
	n = fgetxattr(dir, MARK, &found, sizeof found);
	if (n < 0 && errno != ENODATA && errno != EOPNOTSUPP && errno != ERANGE)
		return err_sys(e, "read the mark of %s", path);
	if (n == sizeof found && memcmp(found.place, ours.place, sizeof ours.place) == 0)
		return found.created_ns < created_ns; /* a later one's stay: the state is that of a backup */
	if (created_ns)
		fsetxattr(dir, MARK, &ours, sizeof ours, 0); /* a full disk must not keep who would make room from starting */
	return 0;
}

int runtime_volume_is_stale(struct runtime *rt, struct str account, struct str name, int64_t created_ns, struct err *e)
{
	char path[640];

	return volume_path(path, account, name, e) ? -1 : volume_is_stale(rt, path, created_ns, e);
}

int64_t runtime_volume_mark(struct runtime *rt, const char *path)
{
	auto_fd dir = path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, NULL);
	struct mark found;

	return dir >= 0 && fgetxattr(dir, MARK, &found, sizeof found) == sizeof found ? found.created_ns : 0;
}

int runtime_volume_unmark(struct runtime *rt, const char *path, struct err *e)
{
	auto_fd dir = path_open(rt->data, path, O_RDONLY | O_DIRECTORY, 0, e);

	if (dir < 0)
		return -1;
	return fremovexattr(dir, MARK) && errno != ENODATA && errno != EOPNOTSUPP ? err_sys(e, "remove the mark of %s", path) : 0;
}

int runtime_volume_create(struct runtime *rt, struct str account, struct str name, int64_t created_ns, int64_t disk, struct err *e)
{
	char path[640];
	auto_fd d = -1;
	int stale;

	if (volume_path(path, account, name, e))
		return -1;
	d = path_mkdirs(rt->data, path, 0700, e);
	stale = d < 0 ? -1 : volume_is_stale(rt, path, created_ns, e);
	if (stale > 0)
		return err_set(e, EAGAIN, "the node has not removed the files of an earlier volume of this name yet: try again in a minute; its log says why");
	if (stale < 0 || limit_disk(rt, path, disk, true, e))
		return -1;
	if (mkdirat(d, "_data", 0755))                /* one that is there has the mode that its containers gave it */
		return errno == EEXIST ? 0 : err_sys(e, "make volume");
	return fchmodat(d, "_data", 0755, 0) ? err_sys(e, "make volume") : 0;
}

void runtime_volume_confine(struct runtime *rt, struct str account, struct str name, int64_t room)
{
	char path[640];

	if (volume_path(path, account, name, NULL) == 0)
		confine(rt, path, room, 0);
}

int runtime_volume_prepare(struct runtime *rt, const struct runtime_spec *s, const struct runtime_mount *m, struct err *e)
{
	struct str account, name;

	str_cut(m->source, '/', &account, &name);
	if (runtime_volume_create(rt, account, name, m->created_ns, m->tmpfs_size ? m->tmpfs_size : s->disk, e))
		return -1;
	runtime_volume_confine(rt, account, name, s->disk_room);
	return 0;
}

int runtime_volume_open(struct runtime *rt, struct str account, struct str name, struct err *e)
{
	char path[640], data[660];

	if (volume_path(path, account, name, e))
		return -1;
	snprintf(data, sizeof data, "%s/_data", path);
	return path_open(rt->data, data, O_RDONLY | O_DIRECTORY, 0, e);
}

int runtime_volume_remove(struct runtime *rt, struct str account, struct str name, struct err *e)
{
	char path[640];

	if (volume_path(path, account, name, e))
		return -1;
	return path_put_aside(rt->data, path, e);
}

int runtime_volume_list(struct arena *a, struct runtime *rt, struct str account, struct strs *out, struct err *e)
{
	struct str path = account.n ? arena_printf(a, "fs/volumes/%.*s", STR_ARG(account)) : STR("fs/volumes");
	struct strs names;
	int rc = path_list(a, rt->data, path.p, &names, e);

	*out = (struct strs){ 0 };
	for (size_t i = 0; i < names.n; i++)
		if (names.v[i].p[0] != '.')           /* no account's and no volume's name begins so */
			strs_add(a, out, names.v[i]);
	return rc;
}

bool runtime_has(struct runtime *rt, struct str id, pid_t pid)
{
	auto_arena a = ARENA_INIT;

	return pid > 0 && cgroup_has(&rt->cgroups, arena_cstr(&a, id), pid);
}

int runtime_pause(struct runtime *rt, struct str id, bool on, struct err *e)
{
	auto_arena a = ARENA_INIT;

	return cgroup_freeze(&rt->cgroups, arena_cstr(&a, id), on, e);
}

int runtime_read_stats(struct runtime *rt, struct str id, struct cgroup_stats *s, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (cgroup_read(&rt->cgroups, arena_cstr(&a, id), s, e))
		return -1;
	s->pids -= s->pids > 0;                       /* the agent does not count */
	if (s->pids_limit && s->pids_limit != UINT64_MAX)
		s->pids_limit--;
	return 0;
}

int runtime_exit_read(struct arena *a, struct runtime *rt, struct str id, struct runtime_event *ev, struct err *e)
{
	struct str rec, path = arena_printf(a, "containers/%.*s/exit", STR_ARG(id));

	*ev = (struct runtime_event){ 0 };
	if (check_id(id, e) || path_read(a, rt->data, path.p, 64 << 10, &rec, e))
		return -1;
	return rec_decode(a, rec, runtime_event_fields, ev, e);
}
