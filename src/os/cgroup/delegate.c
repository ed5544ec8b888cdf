#include "os/cgroup/delegate.h"

#include "os/cgroup/cgroup_v.h"
#include "os/path.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define DEPTH_MAX  "8" /* cgroup_pids() and cgroup_remove() look no deeper */
#define GROUPS_MAX "512"

static int top_open(struct cgroups *g, const char *name, struct err *e)
{
	if (!cgroups_can_delegate(g))
		return err_set(e, ENOTSUP, "this node cannot nest containers without cgroup v2");
	return path_mkdirs(g->parent[g->version == 2 ? 0 : CGROUP_UNIFIED], name, 0755, e);
}

static int move(int group, pid_t pid, struct err *e)
{
	char text[16];

	snprintf(text, sizeof text, "%d", pid);
	return path_put(group, "cgroup.procs", text, e);
}

int cgroup_delegate(struct cgroups *g, const char *name, pid_t pid, uid_t owner, struct err *e)
{
	static const char *const owned[] = { ".", "cgroup.procs", "cgroup.threads",
		                             "cgroup.subtree_control" };
	auto_fd top = top_open(g, name, e), child = -1;

	if (top < 0 || path_put(top, "cgroup.max.depth", DEPTH_MAX, e) ||
	    path_put(top, "cgroup.max.descendants", GROUPS_MAX, e))
		return -1;
	child = path_mkdirs(top, CGROUP_GUEST, 0755, e);
	if (child < 0)
		return -1;
	for (size_t i = 0; i < sizeof owned / sizeof *owned; i++)
		if (fchownat(child, owned[i], owner, owner, 0))
			return err_sys(e, "delegate the control group %s", name);
	return move(child, pid, e);
}

int cgroup_delegate_controllers(struct cgroups *g, const char *name, pid_t init, pid_t agent,
                                struct err *e)
{
	/* Not io: with io.prio.class, a group can put its requests before those of all others. */
	static const char *const controllers[] = { "+cpu", "+cpuset", "+memory", "+pids" };
	auto_fd top = top_open(g, name, e);
	auto_fd leaf = top < 0 ? -1 : path_mkdirs(top, CGROUP_LEAF, 0755, e);
	struct stat guest;

	if (leaf < 0 || move(leaf, init, e) || move(leaf, agent, e))
		return -1;
	if (fstatat(top, CGROUP_GUEST, &guest, 0) ||
	    fchownat(leaf, "cgroup.procs", guest.st_uid, guest.st_gid, 0))
		return err_sys(e, "delegate the control group %s", name);
	for (size_t i = 0; i < sizeof controllers / sizeof *controllers; i++)
		if ((path_put(top, "cgroup.subtree_control", controllers[i], e) ||
		     path_put(top, CGROUP_GUEST "/cgroup.subtree_control", controllers[i], e)) &&
		    e->code != ENOENT) /* the node does not have it */
			return -1;
	return 0;
}
