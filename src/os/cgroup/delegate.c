#include "os/cgroup/delegate.h"

#include "os/path.h"

#include <stdio.h>
#include <unistd.h>

#define DEPTH_MAX  "8" /* cgroup_pids() and cgroup_remove() look no deeper */
#define GROUPS_MAX "512"

int cgroup_delegate(struct cgroups *g, const char *name, pid_t pid, uid_t owner, struct err *e)
{
	static const char *const owned[] = { ".", "cgroup.procs", "cgroup.threads",
		                             "cgroup.subtree_control" };
	auto_fd parent = -1, child = -1;
	char text[16];

	if (g->version != 2)
		return 0;
	parent = cgroup_dir(g, name, e);
	if (parent < 0 || path_put(parent, "cgroup.max.depth", DEPTH_MAX, e) ||
	    path_put(parent, "cgroup.max.descendants", GROUPS_MAX, e))
		return -1;
	child = path_mkdirs(parent, "guest", 0755, e);
	if (child < 0)
		return -1;
	for (size_t i = 0; i < sizeof owned / sizeof *owned; i++)
		if (fchownat(child, owned[i], owner, owner, 0))
			return err_sys(e, "delegate the control group %s", name);
	snprintf(text, sizeof text, "%d", pid);
	return path_put(child, "cgroup.procs", text, e);
}
