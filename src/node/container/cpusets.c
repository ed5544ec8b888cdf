/* A container whose CPU limit is below the machine's size runs in a cpuset of that many CPUs, so
 * that the kernel itself reports the limit to nproc and to thread pools. CPUs are dealt at start
 * and rebalanced by load (sched/cpus.h). The cgroups hold the only record.
 * Privileged containers and those with --cpuset-cpus are left alone. */
#include "node/container/cpusets.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "model/container/vm.h"
#include "node/child.h"
#include "node/image/parts.h"
#include "node/offer.h"
#include "os/cgroup/cpuset.h"
#include "os/fd.h"
#include "os/machine.h"
#include "os/proc.h"
#include "sched/cpus.h"

#include <fcntl.h>

#define PERIOD_MS               1000
#define PERIOD_PER_CONTAINER_MS 10  /* keeps the cost of sampling near 1% of a CPU */
#define SAMPLE_MS               300 /* three periods of a CPU quota */
#define IDLE_PERCENT            3   /* of one CPU, for all containers together */

static struct {
	struct node_role *node;
	struct loop_timer timer;
	struct topology topology;
	struct cpu_dealer dealer;
	cpu_set_t all;
	int child; /* pidfd of the process that rebalances, or -1 */
	struct cpu_ticks ticks[CPUS_MAX];
	uint64_t used_ns; /* by all containers, at `looked_ns` */
	int64_t looked_ns;
} balancer = { .child = -1 };

/* 0 if its CPUs are not ours to choose. */
static int cpus_wanted(const struct container *c)
{
	const struct resources limits = offer_limits(c), *r = &limits;
	int64_t count = CPUS_MAX;

	if (c->host.privileged || r->cpuset_cpus.n || build_step_has_all_cpus(c->id))
		return 0;
	/* A guest counts its own CPUs, and qemu's I/O threads must not preempt them. */
	if (r->cpu_quota_us > 0 && r->cpu_period_us > 0 && !container_is_vm(c))
		count = (r->cpu_quota_us - 1) / r->cpu_period_us + 1;
	return count < CPUS_MAX ? (int)count : CPUS_MAX;
}

/* After a failed read, the last known set: an empty one would let a container start on all CPUs. */
static cpu_set_t cpus_all(const struct node_role *n)
{
	cpu_set_t now = cgroup_cpus(&n->rt.cgroups, ".");

	if (CPU_COUNT(&now))
		balancer.all = now;
	return balancer.all;
}

/* Leaves out CPUs that serve may not run on (isolcpus, CPUAffinity). */
static cpu_set_t cpus_usable(const struct node_role *n)
{
	cpu_set_t usable = cpus_all(n), own;

	if (sched_getaffinity(0, sizeof own, &own) == 0)
		CPU_AND(&usable, &usable, &own);
	return usable;
}

void cpusets_assign(struct node_role *n, struct arena *a, const struct container *c,
                    struct runtime_spec *s)
{
	cpu_set_t all = cpus_all(n), usable = cpus_usable(n), set = { 0 };
	auto_buf text = BUF_INIT(CPUSET_TEXT_MAX);

	cpu_deal(&balancer.dealer, &balancer.topology, &usable, cpus_wanted(c), &set);
	if (CPU_COUNT(&set) == 0 || CPU_EQUAL(&set, &all))
		return;
	cpuset_format(&set, &text);
	s->cpuset_cpus = arena_str(a, buf_as_str(&text));
}

int cpusets_update(struct node_role *n, const struct container *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *group = arena_cstr(&a, c->id);
	cpu_set_t usable = cpus_usable(n), before = cgroup_cpus(&n->rt.cgroups, group),
		  set = before;

	cpu_deal(&balancer.dealer, &balancer.topology, &usable, cpus_wanted(c), &set);
	if (CPU_COUNT(&before) == 0 || CPU_COUNT(&set) == 0 || CPU_EQUAL(&set, &before))
		return 0;
	return cgroup_set_cpus(&n->rt.cgroups, group, &set, e) ? err_wrap(e, "choose CPUs") : 0;
}

/* --- rebalancing --- */

struct sample {
	const struct container *container;
	const char *group;
	cpu_set_t cpus;
	uint64_t used_ns;
	int64_t at_ns;
};

/* The running containers that have fewer CPUs than `usable`. Only counts them if `out` is NULL. */
static size_t find_movable(const struct node_role *n, int usable, struct sample *out)
{
	size_t at = 0, count = 0;
	const struct local *l;

	while ((l = map_next_value(&n->locals, &at))) {
		int wanted = l->phase == RUNNING ? cpus_wanted(&l->rec) : 0;

		if (wanted == 0 || wanted >= usable)
			continue;
		if (out)
			out[count].container = &l->rec;
		count++;
	}
	return count;
}

static struct cpu_user sample_finish(const struct cgroups *g, struct sample *s)
{
	struct cpu_user u = { .weight = (double)s->container->resources.cpu_shares };
	uint64_t used_ns = cgroup_cpu_ns(g, s->group);

	if (used_ns <= s->used_ns)
		return u;
	u.cpus = s->cpus = cgroup_cpus(g, s->group);
	/* Otherwise an update is under way, or a release without cpusets started it. */
	if (CPU_COUNT(&u.cpus) == cpus_wanted(s->container))
		u.load = (double)(used_ns - s->used_ns) / (double)(clock_mono_ns() - s->at_ns);
	return u;
}

static void rebalance(const struct node_role *n, const cpu_set_t *usable, size_t count)
{
	auto_arena a = ARENA_INIT;
	const struct cgroups *g = &n->rt.cgroups;
	struct sample *samples = arena_new_n(&a, struct sample, count);
	struct cpu_user *users = arena_new_n(&a, struct cpu_user, count);
	double busy[CPUS_MAX];

	find_movable(n, CPU_COUNT(usable), samples);
	for (struct sample *s = samples; s < samples + count; s++) {
		s->group = arena_cstr(&a, s->container->id);
		s->used_ns = cgroup_cpu_ns(g, s->group);
		s->at_ns = clock_mono_ns();
	}
	clock_sleep_ms(SAMPLE_MS);
	machine_cpu_load(balancer.ticks, busy);
	for (size_t i = 0; i < count; i++)
		users[i] = sample_finish(g, &samples[i]);
	cpus_balance(users, count, &balancer.topology, usable, busy);
	for (size_t i = 0; i < count; i++)
		if (!CPU_EQUAL(&users[i].cpus, &samples[i].cpus)) /* fails if it has exited */
			cgroup_set_cpus(g, samples[i].group, &users[i].cpus, NULL);
}

void cpusets_cancel(void)
{
	if (balancer.child >= 0)
		proc_pidfd_signal(balancer.child, SIGKILL, NULL);
	fd_close(&balancer.child);
}

/* Since the last call. Then the load is the host's own, and no move would help. */
static bool containers_were_idle(const struct node_role *n)
{
	uint64_t before = balancer.used_ns, span = (uint64_t)(clock_mono_ns() - balancer.looked_ns);

	balancer.used_ns = cgroup_cpu_ns(&n->rt.cgroups, ".");
	balancer.looked_ns += (int64_t)span;
	return before && balancer.used_ns - before < span / 100 * IDLE_PERCENT;
}

static void on_timer(struct loop_timer *t)
{
	struct node_role *n = balancer.node;
	cpu_set_t usable = cpus_usable(n);
	size_t count = find_movable(n, CPU_COUNT(&usable), NULL);
	struct node_child child = { "triton-cpusets", .cgroups = &n->rt.cgroups,
		                    .dies_with_node = true, .pidfd = &balancer.child };
	double busy[CPUS_MAX];

	loop_after(&n->loop, t, PERIOD_MS + PERIOD_PER_CONTAINER_MS * (int64_t)count);
	if (balancer.child >= 0 && proc_pidfd_signal(balancer.child, 0, NULL) == 0)
		return;
	fd_close(&balancer.child);
	if (count == 0 || containers_were_idle(n) ||
	    machine_cpu_load(balancer.ticks, busy) < CPUS_CONTENDED ||
	    node_fork(child, NULL, NULL) != 0)
		return;
	rebalance(n, &usable, count);
	_exit(0);
}

void cpusets_open(struct node_role *n)
{
	auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);

	topology_read(&balancer.topology, root);
	balancer.node = n;
	balancer.all = cpus_all(n);
	balancer.timer.fire = on_timer;
	loop_after(&n->loop, &balancer.timer, PERIOD_MS);
}
