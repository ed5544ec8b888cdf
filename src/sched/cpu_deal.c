/* Choosing a container's CPUs when it starts or is resized. Pure. A set stays within one NUMA node
 * if it fits into one, and there takes different cores before two threads of one. Successive sets
 * go round the cores. */
#include "sched/cpus.h"

#include <stdbool.h>

struct hand {
	cpu_set_t cpus;
	int missing;
	int in_core[CPUS_MAX], in_numa[CPUS_MAX]; /* of `cpus` */
	int offered[CPUS_MAX];                    /* by NUMA node */
};

#define CRITERIA 5
struct rank {
	uint64_t by[CRITERIA]; /* lower is better; the first that differs decides */
};

static struct rank rank_of(const struct cpu_dealer *d, const struct topology *t,
                           const struct hand *h, size_t cpu)
{
	size_t core = t->core[cpu], numa = t->numa[cpu];
	int spill = h->missing > h->offered[numa] ? h->missing - h->offered[numa] : 0;

	return (struct rank){ { h->in_numa[numa] == 0, (uint64_t)spill, (uint64_t)h->in_core[core],
		                d->core_turn[core], d->cpu_turn[cpu] } };
}

static bool is_better(const struct rank *a, const struct rank *b)
{
	for (int i = 0; i < CRITERIA; i++)
		if (a->by[i] != b->by[i])
			return a->by[i] < b->by[i];
	return false;
}

/* Adds the best of `offer` until none is missing or the offer is used up. */
static void draw(struct cpu_dealer *d, const struct topology *t, struct hand *h,
                 const cpu_set_t *offer)
{
	uint16_t left[CPUS_MAX];
	size_t n = 0;

	for (uint16_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, offer) && !CPU_ISSET(cpu, &h->cpus)) {
			left[n++] = cpu;
			h->offered[t->numa[cpu]]++;
		}
	for (; h->missing > 0 && n > 0; h->missing--) {
		struct rank best = rank_of(d, t, h, left[0]);
		size_t at = 0;

		for (size_t i = 1; i < n; i++) {
			struct rank r = rank_of(d, t, h, left[i]);

			if (is_better(&r, &best)) {
				best = r;
				at = i;
			}
		}

		size_t cpu = left[at];

		memmove(left + at, left + at + 1, (--n - at) * sizeof *left);
		CPU_SET(cpu, &h->cpus);
		h->in_core[t->core[cpu]]++;
		h->in_numa[t->numa[cpu]]++;
		h->offered[t->numa[cpu]]--;
		d->cpu_turn[cpu] = d->core_turn[t->core[cpu]] = ++d->turn;
	}
}

void cpu_deal(struct cpu_dealer *d, const struct topology *t, const cpu_set_t *usable, int count,
              cpu_set_t *set)
{
	if (count >= CPU_COUNT(usable)) {
		*set = *usable;
		return;
	}

	struct hand h = { .missing = count };

	CPU_AND(set, set, usable);
	draw(d, t, &h, set);
	draw(d, t, &h, usable);
	*set = h.cpus;
}
