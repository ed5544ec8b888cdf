#include "sched/cpus.h"

#include <stdbool.h>

#define ACTIVE    0.005 /* a user with less load stays where it is */
#define SATURATED 0.9
#define MARGIN    0.25 /* what a move must gain, for it costs the caches' contents */
#define NO_CPU    ((size_t)CPUS_MAX)

struct plan {
	const cpu_set_t *usable;
	const double *busy;
	double load[CPUS_MAX], weight[CPUS_MAX]; /* after the moves so far */
};

/* cgroup v2 has no usage by CPU, so a user is taken to have the same fraction of each CPU's load.
 */
static double fraction_of(const struct plan *p, const struct cpu_user *u)
{
	double all = 0;

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, &u->cpus))
			all += p->busy[cpu];
	return u->load < all ? u->load / all : 1;
}

static void add_user(struct plan *p, const struct cpu_user *u)
{
	double fraction = fraction_of(p, u), weight = u->weight / CPU_COUNT(&u->cpus);

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, &u->cpus)) {
			p->load[cpu] += fraction * p->busy[cpu];
			p->weight[cpu] += weight;
		}
}

/* The CPU with the lowest value that the user could move to. */
static size_t lowest(const struct plan *p, const struct cpu_user *u, const double *value)
{
	size_t best = NO_CPU;

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, p->usable) && !CPU_ISSET(cpu, &u->cpus) &&
		    (best == NO_CPU || value[cpu] < value[best]))
			best = cpu;
	return best;
}

/* `load` and `weight` are the user's own on `from`. */
static size_t better_cpu(const struct plan *p, const struct cpu_user *u, size_t from, double load,
                         double weight)
{
	size_t to = lowest(p, u, p->load);

	if (to == NO_CPU)
		return NO_CPU;
	if (p->load[to] < SATURATED)
		return p->load[to] + MARGIN < p->load[from] - load ? to : NO_CPU;
	if (p->load[from] < SATURATED)
		return NO_CPU;
	to = lowest(p, u, p->weight);
	return (p->weight[to] + weight) * (1 + MARGIN) < p->weight[from] ? to : NO_CPU;
}

static void move_user(struct plan *p, struct cpu_user *u)
{
	double fraction = fraction_of(p, u), weight = u->weight / CPU_COUNT(&u->cpus);
	const cpu_set_t sampled = u->cpus;

	for (size_t from = 0; from < CPUS_MAX; from++) {
		bool contended = CPU_ISSET(from, &sampled) && p->load[from] >= CPUS_CONTENDED;
		double load = fraction * p->busy[from];
		size_t to = contended ? better_cpu(p, u, from, load, weight) : NO_CPU;

		if (to == NO_CPU)
			continue;
		CPU_CLR(from, &u->cpus);
		CPU_SET(to, &u->cpus);
		p->weight[from] -= weight;
		p->weight[to] += weight;
		if (p->load[to] < SATURATED) { /* else both stay saturated */
			p->load[from] -= load;
			p->load[to] += load;
		}
	}
}

void cpus_balance(struct cpu_user *users, size_t n, const cpu_set_t *usable,
                  const double busy[CPUS_MAX])
{
	struct plan p = { .usable = usable, .busy = busy };

	for (size_t i = 0; i < n; i++)
		if (users[i].load >= ACTIVE)
			add_user(&p, &users[i]);
	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (p.load[cpu] < busy[cpu]) /* the rest is from processes without a cpuset */
			p.load[cpu] = busy[cpu];
	for (size_t i = 0; i < n; i++)
		if (users[i].load >= ACTIVE)
			move_user(&p, &users[i]);
}
