#include "node/container/bpf_room.h"

#include "base/log.h"
#include "base/map_values.h"
#include "node/child.h"
#include "node/container/stop.h"
#include "os/fd.h"
#include "os/machine.h"
#include "os/path.h"
#include "os/seccomp.h"

#include <fcntl.h>
#include <unistd.h>

#define LOOK_MS       2000
#define PROBE_MS      5000 /* also for the kernel to free the filters of a container that is killed */
#define SUSPECT_PART  16   /* of the limit: an account that has less is not the cause */
#define CERTAIN_TIMES 2    /* the limit: an account that has so much has used it up */

static struct {
	struct node_role *node;
	struct loop_timer timer;
	struct loop_watch verdict; /* of the child: a container's id; fd -1: no child */
} self = { .verdict.fd = -1 };

/* The source of a compiled program is charged to its cgroup, and is of a similar size. */
static const struct local *culprit_find(struct node_role *n, int64_t limit, size_t *bytes)
{
	auto_map of_account = { 0 };
	auto_map of_container = { 0 };
	const struct local *l, *worst = NULL;
	size_t worst_account = (size_t)limit / SUSPECT_PART, worst_own = 0;
	auto_arena a = ARENA_INIT;
	struct cgroup_stats stats;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		if (l->phase != RUNNING ||
		    cgroup_read_usage(&n->rt.cgroups, arena_cstr(&a, l->id), &stats, NULL))
			continue;
		map_count_set(&of_container, l->id, stats.vmalloc);
		map_count_set(&of_account, l->account,
		              map_count(&of_account, l->account) + stats.vmalloc);
	}
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		size_t account = map_count(&of_account, l->account);
		size_t own = map_count(&of_container, l->id);

		if (account > worst_account || (account == worst_account && own > worst_own)) {
			worst = l;
			worst_account = account;
			worst_own = own;
		}
	}
	*bytes = worst_account;
	return worst;
}

/* A kernel that can also interpret filters, as Debian's, refuses none, but runs everybody's new
 * ones slowly. There only the amount tells; a privileged container may have that in BPF maps. The
 * probe comes last, because it gives up this process's capabilities. */
static _Noreturn void judge(struct node_role *n, int64_t limit, int out)
{
	size_t bytes;
	const struct local *l = culprit_find(n, limit, &bytes);
	bool is_certain = l && !l->rec.host.privileged && bytes >= CERTAIN_TIMES * (size_t)limit;

	if (is_certain || (l && seccomp_room_is_used_up()))
		fd_write_all(out, l->id.p, l->id.n);
	_exit(0);
}

static void end_culprit(struct local *l)
{
	auto_arena a = ARENA_INIT;
	struct str notice =
		arena_printf(&a, "containers/%.*s/" RUNTIME_KILL_NOTICE, STR_ARG(l->id));

	log_warn("the kernel has no room for BPF programs: killing the container that has most",
	         L("id", l->id), L("container", l->rec.name), L("account", l->account));
	l->took_bpf_room = true;
	path_write(l->n->rt.data, notice.p, STR(BPF_ROOM_REASON), 0600, false, NULL);
	stop_kill(l);
}

static void on_verdict(struct loop_watch *w, uint32_t events)
{
	char id[64];
	struct local *l = read(w->fd, id, sizeof id) == sizeof id
	                          ? map_get(&self.node->locals, str_make(id, sizeof id))
	                          : NULL;

	(void)events;
	loop_remove(&self.node->loop, w);
	fd_close(&w->fd);
	if (l && l->phase == RUNNING && !l->kill_sent)
		end_culprit(l);
}

static void look(struct loop_timer *t)
{
	struct node_role *n = self.node;
	struct node_child child = { "triton-bpf", .cgroups = &n->rt.cgroups, .dies_with_node = true,
		                    .channel = SOCK_SEQPACKET | SOCK_NONBLOCK };
	int64_t limit = n->locals.n ? machine_bpf_limit() : 0;
	bool may_be_full = limit && machine_vmalloc_used() >= limit / 2;
	pid_t pid;

	loop_after(&n->loop, t, may_be_full ? PROBE_MS : LOOK_MS);
	if (!may_be_full || self.verdict.fd >= 0)
		return;
	pid = node_fork(child, &self.verdict.fd, NULL);
	if (pid == 0)
		judge(n, limit, self.verdict.fd);
	if (pid > 0 && loop_add(&n->loop, &self.verdict, EPOLLIN, NULL))
		fd_close(&self.verdict.fd);
}

void bpf_room_open(struct node_role *n)
{
	self.node = n;
	self.timer.fire = look;
	self.verdict.ready = on_verdict;
	loop_after(&n->loop, &self.timer, LOOK_MS);
}
