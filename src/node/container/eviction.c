#include "node/container/eviction.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/container/oom.h"
#include "node/child.h"
#include "node/container/bpf_room.h"
#include "node/container/stop.h"
#include "node/offer.h"
#include "os/fd.h"
#include "os/machine.h"
#include "os/path.h"
#include "os/proc.h"
#include "os/resident.h"
#include "sched/eviction.h"
#include "sched/place.h"

#include <fcntl.h>

#define LOW_PART       8     /* of the machine's memory, by default */
#define EXHAUSTED_PART 4     /* of the node's own reserve, or of --low-memory */
#define DYING_MS       10000 /* that a killed container may take to free its memory */
#define LOOK_MS        1000
#define LOOK_SOON_MS   100
#define FILL_PER_MS    (4 << 20) /* how fast memory can go, for deciding when to look again */
#define MEASURE_MS     5000      /* for one container */
#define STUCK_MS       60000
#define REST_FACTOR    20 /* times as long as a measurement that found nobody */

DEFINE_LIST(running, const struct local *);

struct verdict {
	char id[64];
	int64_t pid; /* of its init, which tells this run from the next */
	struct eviction_cause cause;
};

static struct {
	struct node_role *node;
	struct loop_timer timer;
	struct loop_watch result; /* fd -1: no child */
	int child;                /* its pidfd */
	int64_t low_bytes, exhausted_bytes;
	int64_t killed_ms;
	bool program_is_locked;            /* or that has failed */
	int64_t began_ms, began_available; /* of the last measurement */
	int64_t rest_ms;                   /* until then, only a worse shortage starts another */
} watcher = { .result.fd = -1, .child = -1 };

static bool overcommits(const struct container *c)
{
	return c->booking.overcommits;
}

static bool may_exceed_reservation(const struct container *c)
{
	return memory_user_of(c, 0).claim != CLAIM_STATED;
}

static bool any_running(bool (*matches)(const struct container *c))
{
	const struct local *l;

	for (size_t at = 0; (l = map_next_value(&watcher.node->locals, &at));)
		if (l->phase == RUNNING && matches(&l->rec))
			return true;
	return false;
}

/* Is memory exhausted where not all of it is reserved, and is none about to be freed? */
static bool needs_victim(int64_t available)
{
	bool just_killed = clock_mono_ms() - watcher.killed_ms < DYING_MS;
	const struct local *l;

	if (!available || available + machine_swap_free() >= watcher.exhausted_bytes)
		return false;
	for (size_t at = 0; just_killed && (l = map_next_value(&watcher.node->locals, &at));)
		if (l->evicted.limit && (l->phase == RUNNING || l->phase == ENDING))
			return false;
	return any_running(may_exceed_reservation);
}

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
	out->limit = offer_limits(&l->rec).memory;
	out->charged_shared = (int64_t)(stats.shmem + stats.swap);
	uncharged_of_processes(a, pids, npids, clock_mono_ms() + MEASURE_MS, &out->holds);
	return cgroup_has(groups, group, (pid_t)l->pid)
	               ? uncharged_of_namespaces(a, (pid_t)l->pid, &out->holds, e)
	               : 0;
}

static void verdict_against(struct verdict *v, const struct local *l, struct eviction_cause cause)
{
	memcpy(v->id, l->id.p, sizeof v->id);
	v->pid = l->pid;
	v->cause = cause;
	v->cause.limit = offer_limits(&l->rec).memory;
}

static int judge_uncharged(struct arena *a, const struct running *running, struct verdict *v,
                           struct err *e)
{
	struct eviction_candidate *all = arena_new_n(a, struct eviction_candidate, running->n);
	const struct eviction_candidate *worst;

	for (size_t i = 0; i < running->n; i++)
		if (measure(a, running->v[i], &all[i], e))
			return -1;
	worst = eviction_choose(all, running->n);
	if (worst)
		verdict_against(v, running->v[worst - all],
		                (struct eviction_cause){ .locks = worst->holds.lock_bytes,
		                                         .sockets = worst->holds.socket_bytes,
		                                         .shared = worst->shared_bytes });
	return 0;
}

static int64_t memory_used(struct arena *a, const struct local *l)
{
	struct cgroup_stats stats;

	if (cgroup_read_usage(&l->n->rt.cgroups, arena_cstr(a, l->id), &stats, NULL))
		return 0;
	return cgroup_memory_held(&stats);
}

static void judge_overcommitted(struct arena *a, const struct running *running, struct verdict *v)
{
	struct memory_user *all = arena_new_n(a, struct memory_user, running->n);
	const struct memory_user *worst;

	for (size_t i = 0; i < running->n; i++)
		all[i] = memory_user_of(&running->v[i]->rec, memory_used(a, running->v[i]));
	worst = eviction_choose_overcommitted(all, running->n, offer_of_node().memory);
	if (worst)
		verdict_against(v, running->v[worst - all],
		                (struct eviction_cause){ .used = worst->used,
		                                         .reserved = worst->reserved });
}

static int judge(const struct node_role *n, int out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct running running = { arena_new_n(&a, const struct local *, n->locals.n), 0 };
	struct verdict v = { 0 };
	const struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		if (l->phase == RUNNING && !l->kill_sent && l->id.n == sizeof v.id)
			running.v[running.n++] = l;
	if (judge_uncharged(&a, &running, &v, e))
		return -1;
	if (!v.cause.limit && needs_victim(machine_memory_available()))
		judge_overcommitted(&a, &running, &v);
	return v.cause.limit && fd_write_all(out, &v, sizeof v) ? err_sys(e, "write") : 0;
}

/* --- the node role --- */

static struct str reason_of(struct arena *a, const struct local *l)
{
	const struct eviction_cause *c = &l->evicted;

	if (c->used)
		return arena_printf(
			a,
			OOM_SHORTAGE
			" and killed this container, which used "
			"%lld MiB and had reserved %lld MiB. Run less on the node, or protect it "
			"with %s",
			(long long)(c->used >> 20), (long long)(c->reserved >> 20),
			overcommits(&l->rec) ? "--memory-reservation (mem_reservation in Compose)"
					     : "-m (mem_limit in Compose)");
	return arena_printf(
		a,
		OOM_SHORTAGE
		" and killed this container, which held "
		"%lld MiB in file locks, %lld MiB in sockets and %lld MiB of shared memory "
		"beyond its limit of %s; hold less, or ask for more with -m (--memory)",
		(long long)(c->locks >> 20), (long long)(c->sockets >> 20),
		(long long)(c->shared >> 20), oom_size(a, c->limit).p);
}

static int container_dir(const struct local *l)
{
	auto_arena a = ARENA_INIT;

	return path_open(l->n->rt.data, arena_printf(&a, "containers/%.*s", STR_ARG(l->id)).p,
	                 O_PATH | O_DIRECTORY, 0, NULL);
}

struct str eviction_exit_reason(struct arena *a, const struct local *l,
                                const struct runtime_event *exit)
{
	if (l->evicted.limit || l->took_bpf_room) {
		auto_fd dir = container_dir(l);

		unlinkat(dir, RUNTIME_KILL_NOTICE, 0); /* if it came too late for the shim */
		return l->took_bpf_room ? STR(BPF_ROOM_REASON) : reason_of(a, l);
	}
	if (exit->node_was_short)
		return STR(OOM_NODE_WAS_SHORT);
	if (exit->oom_killed && offer_is_its_limit(&l->rec))
		return oom_message_whole_node(a, offer_of_node().memory);
	return STR_NONE;
}

static void evict(const struct verdict *v)
{
	struct local *l = map_get(&watcher.node->locals, str_make(v->id, sizeof v->id));
	auto_arena a = ARENA_INIT;
	auto_fd dir = -1;

	if (!l || l->phase != RUNNING || l->pid != v->pid)
		return;
	if (v->cause.used && !needs_victim(machine_memory_available()))
		return; /* the kernel has acted meanwhile */
	if (v->cause.used)
		log_warn("the node is out of memory: killing a container that is above its "
		         "reservation",
		         L("id", l->id), L("container", l->rec.name), L("account", l->account),
		         L("used", v->cause.used), L("reserved", v->cause.reserved));
	else
		log_warn("the node is short of memory: killing a container that holds uncharged "
		         "memory",
		         L("id", l->id), L("account", l->account), L("limit", v->cause.limit),
		         L("locks", v->cause.locks), L("sockets", v->cause.sockets),
		         L("shared", v->cause.shared), L("available", watcher.began_available));
	l->evicted = v->cause;
	watcher.killed_ms = clock_mono_ms();
	dir = container_dir(l);
	path_write(dir, RUNTIME_KILL_NOTICE, reason_of(&a, l), 0600, false, NULL);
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

/* The kernel drops every cached page before it kills. All roles would then wait for the disk at
 * each page of their code, miss their heartbeats, and be too slow to end the shortage. */
static void lock_program(void)
{
	struct err e;

	watcher.program_is_locked = true;
	if (resident_lock_program(&e))
		log_info("triton may stall if memory runs out", L("why", str_of(e.msg)));
}

static void look(struct loop_timer *t)
{
	int64_t available = machine_memory_available(), now = clock_mono_ms();
	int64_t wait_ms = (available - watcher.low_bytes) / FILL_PER_MS;
	bool worse = available < watcher.began_available - watcher.began_available / 8;
	bool urgent = now - watcher.began_ms >= LOOK_MS && needs_victim(available);

	loop_after(&watcher.node->loop, t,
	           !available || wait_ms > LOOK_MS ? LOOK_MS
	           : wait_ms < LOOK_SOON_MS        ? LOOK_SOON_MS
	                                           : wait_ms);
	if (!watcher.program_is_locked &&
	    any_running(available < watcher.low_bytes ? may_exceed_reservation : overcommits))
		lock_program();
	if (watcher.result.fd >= 0 && now - watcher.began_ms > STUCK_MS)
		end_child();
	if (available && available < watcher.low_bytes && watcher.node->locals.n &&
	    watcher.result.fd < 0 && (now >= watcher.rest_ms || worse || urgent))
		start_child(available);
}

void eviction_open(struct node_role *n, int64_t low_bytes)
{
	watcher.node = n;
	watcher.low_bytes = low_bytes >= 0 ? low_bytes : machine_memory() / LOW_PART;
	watcher.exhausted_bytes =
		(low_bytes >= 0 ? low_bytes : place_memory_reserve(machine_memory())) /
		EXHAUSTED_PART;
	watcher.timer.fire = look;
	watcher.result.ready = on_result;
	if (watcher.low_bytes)
		loop_after(&n->loop, &watcher.timer, LOOK_MS);
}
