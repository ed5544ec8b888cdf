#include "node/eviction.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/oom.h"
#include "node/child.h"
#include "node/stop.h"
#include "os/fd.h"
#include "os/machine.h"
#include "os/proc.h"
#include "sched/eviction.h"

#define LOW_PART     8 /* of the machine's memory, by default */
#define LOOK_MS      1000
#define LOOK_SOON_MS 100
#define FILL_PER_MS  (4 << 20) /* how fast memory can go, for deciding when to look again */
#define MEASURE_MS   5000      /* for one container */
#define STUCK_MS     60000
#define REST_FACTOR  20 /* times as long as a measurement that found nobody */

struct verdict {
	char id[64];
	int64_t gen;
	struct eviction_cause cause;
};

static struct {
	struct node_role *node;
	struct loop_timer timer;
	struct loop_watch result; /* fd -1: no child */
	int child;                /* its pidfd */
	int64_t low_bytes;
	int64_t began_ms, began_available; /* of the last measurement */
	int64_t rest_ms;                   /* until then, only a worse shortage starts another */
} watcher = { .result.fd = -1, .child = -1 };

/* --- the child --- */

static int measure(struct arena *a, const struct local *l, struct eviction_candidate *out,
                   struct err *e)
{
	struct cgroups *groups = &l->n->rt.cgroups;
	const char *group = arena_cstr(a, l->id);
	struct cgroup_stats stats;
	pid_t *pids;
	size_t npids;

	out->account = l->account;
	if (cgroup_read_usage(groups, group, &stats, NULL) ||
	    cgroup_pids(a, groups, group, &pids, &npids, NULL)) /* it has exited */
		return 0;
	out->limit = l->rec.resources.memory;
	out->charged_shared = (int64_t)(stats.shmem + stats.swap);
	uncharged_of_processes(a, pids, npids, clock_mono_ms() + MEASURE_MS, &out->holds);
	return cgroup_has(groups, group, (pid_t)l->pid)
	               ? uncharged_of_namespaces(a, (pid_t)l->pid, &out->holds, e)
	               : 0;
}

static int judge(const struct node_role *n, int out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct eviction_candidate *all = arena_new_n(&a, struct eviction_candidate, n->locals.n);
	const struct local **locals = arena_new_n(&a, const struct local *, n->locals.n);
	const struct eviction_candidate *worst;
	struct verdict v = { 0 };
	size_t at = 0, count = 0;
	const struct local *l;

	while ((l = map_next_value(&n->locals, &at))) {
		locals[count] = l;
		if (l->phase == RUNNING && !l->kill_sent && l->id.n == sizeof v.id &&
		    measure(&a, l, &all[count++], e))
			return -1;
	}
	worst = eviction_choose(all, count);
	if (!worst)
		return 0;
	memcpy(v.id, locals[worst - all]->id.p, sizeof v.id);
	v.gen = locals[worst - all]->gen;
	v.cause = (struct eviction_cause){ worst->limit, worst->holds.lock_bytes,
		                           worst->holds.socket_bytes, worst->shared_bytes };
	return fd_write_all(out, &v, sizeof v) ? err_sys(e, "write") : 0;
}

/* --- the node role --- */

struct str eviction_reason(struct arena *a, const struct local *l)
{
	const struct eviction_cause *c = &l->evicted;

	if (!c->limit)
		return STR_NONE;
	return arena_printf(
		a,
		"out of memory: the node ran short and killed this container, which held "
		"%lld MiB in file locks, %lld MiB in sockets and %lld MiB of shared memory "
		"beyond its limit of %s; hold less, or ask for more with -m (--memory)",
		(long long)(c->locks >> 20), (long long)(c->sockets >> 20),
		(long long)(c->shared >> 20), oom_size(a, c->limit).p);
}

static void evict(const struct verdict *v)
{
	struct local *l = map_get(&watcher.node->locals, str_make(v->id, sizeof v->id));

	if (!l || l->phase != RUNNING || l->gen != v->gen)
		return;
	log_warn("the node is short of memory: killing a container that holds uncharged memory",
	         L("id", l->id), L("account", l->account), L("limit", v->cause.limit),
	         L("locks", v->cause.locks), L("sockets", v->cause.sockets),
	         L("shared", v->cause.shared), L("available", watcher.began_available));
	l->evicted = v->cause;
	stop_kill(l);
}

static void end_child(void)
{
	if (watcher.child >= 0)
		proc_pidfd_signal(watcher.child, SIGKILL, NULL);
	fd_close(&watcher.child);
	loop_remove(&watcher.node->loop, &watcher.result);
	fd_close(&watcher.result.fd);
}

static void on_result(struct loop_watch *w, uint32_t events)
{
	int64_t now = clock_mono_ms();
	struct verdict v;

	(void)events;
	if (read(w->fd, &v, sizeof v) == sizeof v)
		evict(&v);
	else
		watcher.rest_ms = now + LOOK_MS + REST_FACTOR * (now - watcher.began_ms);
	end_child();
}

static void start_child(int64_t available)
{
	struct node_child child = { "triton-memory", .cgroups = &watcher.node->rt.cgroups,
		                    .dies_with_node = true, .channel = SOCK_STREAM | SOCK_NONBLOCK,
		                    .pidfd = &watcher.child };
	pid_t pid = node_fork(child, &watcher.result.fd, NULL);
	struct err e;

	if (pid == 0) {
		if (judge(watcher.node, watcher.result.fd, &e))
			log_failed("cannot measure uncharged memory", &e);
		_exit(0);
	}
	watcher.began_ms = clock_mono_ms();
	watcher.began_available = available;
	watcher.rest_ms = watcher.began_ms + LOOK_MS; /* for what is killed to be freed */
	if (pid > 0 && loop_add(&watcher.node->loop, &watcher.result, EPOLLIN, NULL))
		end_child();
}

static void look(struct loop_timer *t)
{
	int64_t available = machine_memory_available(), now = clock_mono_ms();
	int64_t wait_ms = (available - watcher.low_bytes) / FILL_PER_MS;
	bool worse = available < watcher.began_available - watcher.began_available / 8;

	loop_after(&watcher.node->loop, t,
	           !available || wait_ms > LOOK_MS ? LOOK_MS
	           : wait_ms < LOOK_SOON_MS        ? LOOK_SOON_MS
	                                           : wait_ms);
	if (watcher.result.fd >= 0 && now - watcher.began_ms > STUCK_MS)
		end_child();
	if (available && available < watcher.low_bytes && watcher.node->locals.n &&
	    watcher.result.fd < 0 && (now >= watcher.rest_ms || worse))
		start_child(available);
}

void eviction_open(struct node_role *n, int64_t low_bytes)
{
	watcher.node = n;
	watcher.low_bytes =
		low_bytes >= 0 ? low_bytes : sysconf(_SC_PHYS_PAGES) * getpagesize() / LOW_PART;
	watcher.timer.fire = look;
	watcher.result.ready = on_result;
	if (watcher.low_bytes)
		loop_after(&n->loop, &watcher.timer, LOOK_MS);
}
