/* The cpusets of one node's containers. Pure. */
#ifndef SCHED_CPUS_H
#define SCHED_CPUS_H

#include "os/topology.h"

/* --- cpu_deal.c --- */

struct cpu_dealer { /* zeroed at first */
	uint64_t turn;
	uint64_t cpu_turn[CPUS_MAX], core_turn[CPUS_MAX]; /* when each was last dealt */
};

/* Makes `set` a subset of `usable` with `count` CPUs, or all of them, keeping as many as it can. */
void cpu_deal(struct cpu_dealer *d, const struct topology *t, const cpu_set_t *usable, int count,
              cpu_set_t *set);

/* --- cpus.c; loads are in CPUs --- */

#define CPUS_CONTENDED 0.6 /* nothing is moved off a CPU with less load */

struct cpu_user {
	cpu_set_t cpus;
	double load;   /* on all of them together */
	double weight; /* its CPU shares */
};

/* Replaces CPUs of `users` by others of `usable`; each keeps its number of CPUs. A user that shares
 * a contended CPU or core moves to a clearly quieter one. Where no CPU has time to spare, the
 * weights of the active users are evened out. Single CPUs are replaced within their NUMA node; only
 * if that does not help, a whole set moves to another. `busy` is each CPU's load from all sources,
 * 0 to 1. */
void cpus_balance(struct cpu_user *users, size_t n, const struct topology *t,
                  const cpu_set_t *usable, const double busy[CPUS_MAX]);

#endif
