#include "runtime/snapshot.h"

#include "os/errand.h"
#include "os/ns.h"
#include "os/path.h"
#include "runtime/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SCRATCH ".scratch" /* no snapshot's name begins with a dot */

#ifndef RENAME_EXCHANGE
#define RENAME_EXCHANGE 2
#endif

/* Returns the container's directory. */
static int enter(struct runtime *rt, const struct runtime_spec *s, int keep, struct err *e)
{
	auto_fd userns = -1, own = -1;
	char path[96];

	snprintf(path, sizeof path, "fs/containers/%.*s", STR_ARG(str_head(s->id, 64)));
	if (errand_begin(&rt->cgroups, s->account, "triton-snapshot", (int[]){ keep, rt->data }, 2,
	                 e))
		return -1;
	userns = ns_user_new((uint32_t)s->uid_first, UID_RANGE, e);
	own = userns < 0 ? -1 : mapped_clone(rt->data, path, userns, e);
	fd_close(&rt->data);
	if (own < 0 || ns_enter(userns, CLONE_NEWUSER, e) || become_root_inside(e))
		return -1;
	/* The next node role would not know that a start has to wait for this. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != rt->owner)
		return err_set(e, ECANCELED, "the node role has ended");
	umask(0);
	return fd_take(&own);
}

static int copy_to_scratch(int dir, const char *name, int snapshots, struct err *e)
{
	const struct copy_how how = { .keep_owner = true, .mode = -1, .whiteouts = true };
	auto_fd from = path_open(dir, name, O_RDONLY | O_DIRECTORY, 0, e);
	auto_fd to = from < 0 ? -1 : path_mkdirs(snapshots, SCRATCH, 0700, e);
	struct stat st;

	if (to < 0 || copy_into(from, to, &how, e))
		return -1;
	if (fstat(from, &st) || fchownat(to, ".", st.st_uid, st.st_gid, 0) ||
	    fchmodat(to, ".", st.st_mode & 07777, 0) || syncfs(snapshots))
		return err_sys(e, "finish the copy");
	return 0;
}

static int act(uint32_t action, int own, int snapshots, const char *name, struct err *e)
{
	bool failed;

	switch (action) {
	case SNAPSHOT_CREATE:
		if (path_remove_tree(snapshots, name, e) ||
		    copy_to_scratch(own, "upper", snapshots, e))
			return -1;
		failed = renameat(snapshots, SCRATCH, snapshots, name);
		break;
	case SNAPSHOT_ROLLBACK:
		if (copy_to_scratch(snapshots, name, snapshots, e))
			return -1;
		failed = syscall(SYS_renameat2, snapshots, SCRATCH, own, "upper", RENAME_EXCHANGE);
		break;
	case SNAPSHOT_DELETE:
		failed = renameat(snapshots, name, snapshots, SCRATCH) && errno != ENOENT;
		break;
	default:
		return err_set(e, EINVAL, "unknown snapshot action %u", action);
	}
	return failed || fsync(snapshots) ? err_sys(e, "rename the copy") : 0;
}

int layer_snapshot(struct runtime *rt, const struct runtime_spec *s,
                   const struct snapshot_call *call, int keep, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd own = enter(rt, s, keep, e), snapshots = -1;
	int rc;

	if (own < 0)
		return -1;
	if (mkdirat(own, "snapshots", 0700) && errno != EEXIST)
		return err_sys(e, "make the directory for snapshots");
	snapshots = path_open(own, "snapshots", O_RDONLY | O_DIRECTORY, 0, e);
	if (snapshots < 0)
		return -1;
	if (flock(snapshots, LOCK_EX))
		return err_sys(e, "lock the snapshots");
	if (path_remove_tree(snapshots, SCRATCH, e))
		return -1;
	rc = act(call->action, own, snapshots, arena_cstr(&a, call->name), e);
	path_remove_tree(snapshots, SCRATCH, NULL); /* the next action tries again */
	return rc;
}
