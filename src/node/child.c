#include "node/child.h"

#include "base/spares.h"
#include "os/fd.h"
#include "os/proc.h"

#include <sys/prctl.h>

static void child_begin(const struct node_child *c, int end)
{
	const int keep[] = { c->keep[0], c->keep[1], c->keep[2], end };

	if (c->cgroups)
		cgroups_close_others(c->cgroups, keep, sizeof keep / sizeof *keep);
	else
		fd_close_others(keep, sizeof keep / sizeof *keep);
	proc_reset_signals();
	spares_keep(false);
	if (c->dies_with_node)
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (c->name)
		proc_set_name(c->name);
}

pid_t node_fork(struct node_child c, int *end, struct err *e)
{
	auto_fd parents = -1, childs = -1;
	pid_t pid;

	if (c.channel && fd_socket_pair(c.channel, &parents, &childs, e))
		return -1;
	pid = c.pidfd ? proc_clone(0, -1, c.pidfd, NULL) : fork();
	if (pid < 0)
		return err_sys(e, "fork");
	if (pid == 0) {
		fd_close(&parents);
		child_begin(&c, childs);
	}
	if (c.channel)
		*end = fd_take(pid ? &parents : &childs);
	return pid;
}
