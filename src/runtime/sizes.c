#include "runtime/sizes.h"

#include "base/log.h"
#include "ipc/sandbox.h"
#include "os/caps.h"
#include "os/errand.h"
#include "os/path.h"
#include "os/proc.h"
#include "runtime/archive_parts.h"
#include "runtime/jsonlog.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define LINE_MAX_BYTES 24

static int64_t bytes_of(int dir, const struct sizes_call *q, struct str name)
{
	auto_arena a = ARENA_INIT;
	auto_fd tree = -1;
	struct str path;
	struct err e;

	if (!path_is_name(name))
		return -1;
	if (dir < 0) /* the account has mounted no volume on this node yet */
		return 0;
	path = arena_printf(&a, "%.*s/%s", STR_ARG(name), q->volumes ? "_data" : "upper");
	tree = path_open(dir, path.p, O_RDONLY | O_DIRECTORY, 0, &e);
	if (tree < 0)
		return e.code == ENOENT ? 0 : -1; /* it is made at the first start */
	return changes_tree_bytes(tree, &e);
}

static int confine(struct runtime *rt, struct str account, int dir, int out, struct err *e)
{
	static const char *const calls[] = { "@base",      "openat",     "openat2",
		                             "newfstatat", "getdents64", NULL };
	auto_arena a = ARENA_INIT;
	const struct sandbox box = {
		.caps = CAP_BIT(DAC_READ_SEARCH),
		.root = dir < 0 ? "" : arena_printf(&a, "/proc/self/fd/%d", dir).p,
		.syscalls = calls,
	};

	return errand_begin(&rt->cgroups, account, "triton-size", (int[]){ dir, out }, 2, e)
	               ?: sandbox_enter(&box, e);
}

static int64_t log_bytes_of(struct runtime *rt, struct str id)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = path_open(rt->data, arena_printf(&a, "containers/%.*s", STR_ARG(id)).p,
	                        O_PATH | O_DIRECTORY, 0, NULL);

	return str_is_hex(id, 64) ? jsonlog_bytes(dir) : 0;
}

static int count_all(struct runtime *rt, const struct sizes_call *q, int dir, int out,
                     struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf lines = BUF_INIT((q->names.n + 1) * LINE_MAX_BYTES);
	int64_t *logs = arena_new_n(&a, int64_t, q->names.n + 1);

	for (size_t i = 0; q->with_logs && i < q->names.n; i++)
		logs[i] = log_bytes_of(rt, q->names.v[i]);
	if (confine(rt, q->account, dir, out, e))
		return -1;
	for (size_t i = 0; i < q->names.n; i++) {
		int64_t bytes = bytes_of(dir, q, q->names.v[i]);

		buf_printf(&lines, "%lld\n", (long long)(bytes < 0 ? bytes : bytes + logs[i]));
	}
	return fd_write_all(out, lines.p, lines.n) ? err_sys(e, "write the sizes") : 0;
}

void sizes_count_allocated(struct runtime *rt, struct str account, const struct strs *paths,
                           int out)
{
	int fs = path_open(rt->data, "fs", O_RDONLY | O_DIRECTORY, 0, NULL);
	struct err e;

	if (fs < 0 || confine(rt, account, fs, out, &e))
		return;
	for (size_t i = 0; i < paths->n; i++) {
		auto_fd tree =
			path_open(fs, paths->v[i].p + strlen("fs/"), O_RDONLY | O_DIRECTORY, 0, &e);
		int64_t bytes = tree >= 0          ? changes_tree_allocated(tree, &e)
		                : e.code == ENOENT ? 0
		                                   : -1;

		if (fd_write_all(out, &bytes, sizeof bytes))
			return;
	}
}

int sizes_count(struct runtime *rt, const struct sizes_call *q, int out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str volumes = arena_printf(&a, "fs/volumes/%.*s", STR_ARG(q->account));
	auto_fd dir = -1;
	pid_t pid;

	if (!path_is_name(q->account))
		return err_set(e, EINVAL, "no such account");
	dir = path_open(rt->data, q->volumes ? volumes.p : "fs/containers", O_RDONLY | O_DIRECTORY,
	                0, e);
	if (dir < 0 && e->code != ENOENT)
		return -1;
	pid = proc_clone(0, -1, NULL, e);
	if (pid != 0)
		return pid < 0 ? -1 : 0;
	if (count_all(rt, q, dir, out, e))
		log_failed("disk usage could not be counted", e, L("account", q->account));
	_exit(0);
}
