/* Balancing cpusets within one node. The kernel cannot move a container off its cpuset, so this
 * decides from a sample of the load which containers get other CPUs. */
#include "sched/cpus.h"

#include <stdbool.h>

#define ACTIVE      0.005 /* a user with less load stays where it is */
#define SATURATED   0.9
#define MARGIN      0.25 /* what a move must gain, for it costs the caches' contents */
#define NUMA_MARGIN 0.4  /* and one to another NUMA node, for the memory stays behind */
#define SIBLING     0.4  /* what a busy thread takes from the other of its core */
#define NO_CPU      ((size_t)CPUS_MAX)

struct plan {
	const struct topology *t;
	const cpu_set_t *usable;
	const double *busy;
	double load[CPUS_MAX], weight[CPUS_MAX]; /* after the moves so far */
	double core_load[CPUS_MAX];
};

/* What a user has on each of its CPUs. */
struct part {
	double fraction; /* of the CPU's sampled load */
	double weight;
};

/* cgroup v2 has no usage by CPU, so a user is taken to have the same fraction of each CPU's load.
 */
static struct part part_of(const struct plan *p, const struct cpu_user *u)
{
	double all = 0;

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, &u->cpus))
			all += p->busy[cpu];
	return (struct part){ u->load < all ? u->load / all : 1, u->weight / CPU_COUNT(&u->cpus) };
}

static void add_load(struct plan *p, size_t cpu, double load)
{
	p->load[cpu] += load;
	p->core_load[p->t->core[cpu]] += load;
}

static void add_user(struct plan *p, const struct cpu_user *u)
{
	struct part own = part_of(p, u);

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, &u->cpus)) {
			add_load(p, cpu, own.fraction * p->busy[cpu]);
			p->weight[cpu] += own.weight;
		}
}

typedef double cost_fn(const struct plan *p, size_t cpu);

/* Its load, and what the other threads of its core take from it. */
static double pressure(const struct plan *p, size_t cpu)
{
	double siblings = p->core_load[p->t->core[cpu]] - p->load[cpu];

	return p->load[cpu] + SIBLING * (siblings < 1 ? siblings : 1);
}

static double weight(const struct plan *p, size_t cpu)
{
	return p->weight[cpu];
}

/* The cheapest CPU of a NUMA node to add to `set`, or NO_CPU. A core that has fewer of the set's
 * CPUs goes first. */
static size_t cheapest(const struct plan *p, const cpu_set_t *set, size_t numa, cost_fn *cost)
{
	uint16_t taken[CPUS_MAX] = { 0 };
	size_t best = NO_CPU;

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, set))
			taken[p->t->core[cpu]]++;
	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++) {
		if (!CPU_ISSET(cpu, p->usable) || CPU_ISSET(cpu, set) || p->t->numa[cpu] != numa)
			continue;

		int more = best == NO_CPU ? -1 : taken[p->t->core[cpu]] - taken[p->t->core[best]];

		if (more < 0 || (more == 0 && cost(p, cpu) < cost(p, best)))
			best = cpu;
	}
	return best;
}

/* A CPU of the same NUMA node that the user should have instead of `from`, or NO_CPU. */
static size_t better_cpu(const struct plan *p, const struct cpu_user *u, struct part own,
                         size_t from)
{
	cpu_set_t rest = u->cpus;

	CPU_CLR(from, &rest);

	size_t to = cheapest(p, &rest, p->t->numa[from], pressure);
	double others = pressure(p, from) - own.fraction * p->busy[from];

	if (to == NO_CPU)
		return NO_CPU;
	if (p->load[to] < SATURATED)
		return to != from && pressure(p, to) + MARGIN < others ? to : NO_CPU;
	if (p->load[from] < SATURATED)
		return NO_CPU;
	to = cheapest(p, &rest, p->t->numa[from], weight);
	return (p->weight[to] + own.weight) * (1 + MARGIN) < p->weight[from] ? to : NO_CPU;
}

static void move(struct plan *p, struct cpu_user *u, struct part own, size_t from, size_t to)
{
	CPU_CLR(from, &u->cpus);
	CPU_SET(to, &u->cpus);
	p->weight[from] -= own.weight;
	p->weight[to] += own.weight;
	if (p->load[to] < SATURATED) { /* else both stay saturated */
		add_load(p, from, -own.fraction * p->busy[from]);
		add_load(p, to, own.fraction * p->busy[from]);
	}
}

struct means {
	double load, busy, weight;
};

static struct means means_of(const struct plan *p, const cpu_set_t *set)
{
	struct means m = { 0 };
	int count = CPU_COUNT(set);

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, set)) {
			m.load += p->load[cpu] / count;
			m.busy += p->busy[cpu] / count;
			m.weight += p->weight[cpu] / count;
		}
	return m;
}

/* False: the NUMA node has fewer than `count`. */
static bool cheapest_set(const struct plan *p, size_t numa, int count, cost_fn *cost,
                         cpu_set_t *set)
{
	*set = (cpu_set_t){ 0 };
	while (count-- > 0) {
		size_t cpu = cheapest(p, set, numa, cost);

		if (cpu == NO_CPU)
			return false;
		CPU_SET(cpu, set);
	}
	return true;
}

/* As better_cpu(), for the whole set and another NUMA node. */
static bool better_set(const struct plan *p, const struct cpu_user *u, struct part own, size_t numa,
                       cpu_set_t *to)
{
	struct means here = means_of(p, &u->cpus);
	double others = here.load - own.fraction * here.busy;

	if (others < NUMA_MARGIN || !cheapest_set(p, numa, CPU_COUNT(&u->cpus), pressure, to))
		return false;

	double there = means_of(p, to).load;

	if (there < SATURATED)
		return there + NUMA_MARGIN < others;
	return here.load >= SATURATED && cheapest_set(p, numa, CPU_COUNT(&u->cpus), weight, to) &&
	       (means_of(p, to).weight + own.weight) * (1 + NUMA_MARGIN) < here.weight;
}

static void move_to_other_numa(struct plan *p, struct cpu_user *u, struct part own)
{
	const cpu_set_t before = u->cpus;
	cpu_set_t seen = { 0 }, to; /* seen: NUMA nodes */
	bool found = false;

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, &before))
			CPU_SET(p->t->numa[cpu], &seen);
	for (size_t cpu = 0; cpu < CPUS_MAX && !found; cpu++)
		if (CPU_ISSET(cpu, p->usable) && !CPU_ISSET(p->t->numa[cpu], &seen)) {
			CPU_SET(p->t->numa[cpu], &seen);
			found = better_set(p, u, own, p->t->numa[cpu], &to);
		}
	for (size_t from = 0, next = 0; found && from < CPUS_MAX; from++)
		if (CPU_ISSET(from, &before)) {
			while (!CPU_ISSET(next, &to))
				next++;
			move(p, u, own, from, next++);
		}
}

static void move_user(struct plan *p, struct cpu_user *u)
{
	const cpu_set_t sampled = u->cpus;
	struct part own = part_of(p, u);
	bool contended = false;

	for (size_t from = 0; from < CPUS_MAX; from++) {
		if (!CPU_ISSET(from, &sampled) || p->load[from] < CPUS_CONTENDED)
			continue;

		size_t to = better_cpu(p, u, own, from);

		contended = true;
		if (to != NO_CPU)
			move(p, u, own, from, to);
	}
	if (contended && CPU_EQUAL(&u->cpus, &sampled))
		move_to_other_numa(p, u, own);
}

void cpus_balance(struct cpu_user *users, size_t n, const struct topology *t,
                  const cpu_set_t *usable, const double busy[CPUS_MAX])
{
	struct plan p = { .t = t, .usable = usable, .busy = busy };

	for (size_t i = 0; i < n; i++)
		if (users[i].load >= ACTIVE)
			add_user(&p, &users[i]);
	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (p.load[cpu] < busy[cpu]) /* the rest is from processes without a cpuset */
			add_load(&p, cpu, busy[cpu] - p.load[cpu]);
	for (size_t i = 0; i < n; i++)
		if (users[i].load >= ACTIVE)
			move_user(&p, &users[i]);
}
