#include "model/container/sizing.h"
#include "model/container/vm.h"
#include "sched/place.h"

#include <errno.h>
#include <stdio.h>

/* A standard package has 2 GiB for each CPU. */
#define CPU_MEMORY (2ll << 30)
#define NANO       1000000000ll
#define ROOM_MAX   (1ll << 60)

#define RESERVE_BASE (256ll << 20) /* the roles, and the USB image's system */
#define RESERVE_PART 32            /* shims, conntrack, and the kernel's memory that no cgroup counts */

#define SIBLING_MEMORY (32ll << 20) /* assumed on top of what a node has reported, so that a burst of new containers is spread */

struct place_need place_need_of(const struct container *c)
{
	const struct resources *r = container_holds(c);

	if (c->booking.released)
		return (struct place_need){ 0 };
	if (c->booking.overcommits)
		return (struct place_need){ .size.memory = sizing_reservation(c) };
	return (struct place_need){ .size = { .memory = r->memory + vm_overhead(c, r), .nano_cpus = r->cpu_shares * NANO / 1024, .disk = r->disk },
		.elastic = c->host.memory == 0 && !container_is_vm(c) && !c->booking.firm };
}

int64_t place_memory_reserve(int64_t memory)
{
	int64_t reserve = RESERVE_BASE + memory / RESERVE_PART;

	return reserve < memory / 4 ? reserve : memory / 4;
}

void room_book(struct node_room *n, const struct place_need *need, int sign)
{
	struct amounts *to = need->elastic ? &n->elastic : &n->kept;

	to->memory += sign * need->size.memory;
	to->nano_cpus += sign * need->size.nano_cpus;
	to->disk += sign * need->size.disk;
	n->containers += sign;
}

bool room_open(const struct node_room *n)
{
	return !n->drained && !n->lost;
}

/* --- arithmetic: `has` 0 is no limit --- */

static int64_t left(int64_t has, int64_t times, int64_t promised)
{
	return has > 0 ? has * times - promised : ROOM_MAX;
}

static struct amounts left_in_full(const struct node_room *n)
{
	return (struct amounts){ left(n->has.memory, 1, n->kept.memory + n->elastic.memory),
		.nano_cpus = left(n->has.nano_cpus, PLACE_CPUS, n->kept.nano_cpus + n->elastic.nano_cpus) };
}

static struct amounts left_for_sure(const struct node_room *n)
{
	return (struct amounts){ left(n->has.memory, 1, n->kept.memory + n->elastic.memory / PLACE_ELASTIC),
		.nano_cpus = left(n->has.nano_cpus, PLACE_CPUS, n->kept.nano_cpus + n->elastic.nano_cpus / PLACE_ELASTIC) };
}

static int64_t cpus_as_memory(int64_t nano_cpus)
{
	return nano_cpus >= ROOM_MAX ? ROOM_MAX : (int64_t)((__int128)nano_cpus * CPU_MEMORY / NANO);
}

static int64_t least_of(const struct amounts *a)
{
	int64_t cpus = cpus_as_memory(a->nano_cpus);

	return a->memory < cpus ? a->memory : cpus;
}

int64_t room_left(const struct node_room *n)
{
	struct amounts full = left_in_full(n);

	return least_of(&full);
}

int64_t room_memory_left(const struct node_room *n)
{
	int64_t unreserved = left_for_sure(n).memory, unused = left(n->has.memory, 1, n->memory_used);

	return unreserved < unused ? unreserved : unused;
}

int64_t place_least(const struct place_need *need)
{
	return least_of(&need->size);
}

static bool lacks(int64_t need, int64_t left_over)
{
	return need && need > left_over;
}

enum place_why place_fits(const struct node_room *n, const struct place_need *need)
{
	const int64_t part = need->elastic ? PLACE_ELASTIC : 1;
	struct amounts sure = left_for_sure(n);

	if (n->lost)
		return PLACE_LOST;
	if (n->drained)
		return PLACE_DRAINED;
	if (lacks(need->size.memory / part, sure.memory))
		return PLACE_MEMORY;
	return lacks(need->size.nano_cpus / part, sure.nano_cpus) ? PLACE_CPU : PLACE_OK;
}

bool place_in_full(const struct node_room *n, const struct place_need *need)
{
	struct amounts full = left_in_full(n);

	return need->size.memory <= full.memory && need->size.nano_cpus <= full.nano_cpus;
}

/* --- choosing --- */

int64_t place_load(const struct node_room *n, int64_t siblings)
{
	__int128 used = (__int128)n->memory_used + (__int128)siblings * SIBLING_MEMORY;

	return n->has.memory > SIBLING_MEMORY ? (int64_t)(used * 1000000 / n->has.memory) : siblings;
}

static bool better(const struct place_choice *c, bool in_full, int64_t siblings, int64_t liking)
{
	if (!c->found || liking != c->liking)
		return !c->found || liking > c->liking;
	if (in_full != c->in_full)
		return in_full;
	return siblings < c->siblings;
}

void place_offer(struct place_choice *c, struct str node, bool in_full, int64_t siblings, int64_t liking)
{
	if (!better(c, in_full, siblings, liking))
		return;
	c->found = true;
	c->in_full = in_full;
	c->liking = liking;
	c->siblings = siblings;
	c->node = node;
}

bool place_done(const struct place_choice *c, bool in_full)
{
	return c->found && !c->liking_counts && c->siblings == 0 && (c->in_full || !in_full);
}

int place_refused(const struct place_tally *t, const struct place_need *need, struct err *e)
{
	/* one and many */
	static const char *const words[PLACE_WHYS][2] = {
		[PLACE_GROUP] = { "is in another group", "are in other groups" },
		[PLACE_LOST] = { "is lost", "are lost" }, [PLACE_DRAINED] = { "is drained", "are drained" },
		[PLACE_PINNED] = { "is not where its volumes or the container it joins are", "are not where its volumes or the container it joins are" },
		[PLACE_CONSTRAINT] = { "does not meet its constraints", "do not meet its constraints" },
		[PLACE_AFFINITY] = { "is ruled out by its affinities", "are ruled out by its affinities" },
		[PLACE_POOL] = { "does not serve its address pool", "do not serve its address pool" },
		[PLACE_REPLICAS] = { "has the most replicas that the service allows", "have the most replicas that the service allows" },
		[PLACE_ARCHITECTURE] = { "has another architecture", "have another architecture" },
		[PLACE_PORT] = { "has its host port in use by another service", "have its host port in use by another service" },
		[PLACE_NESTING] = { "cannot nest containers without cgroup v2", "cannot nest containers without cgroup v2" },
		[PLACE_SHARE] = { "has as many containers of this account as it takes", "have as many containers of this account as they take" },
		[PLACE_ADDRESS] = { "lacks the address that -p names", "lack the address that -p names" },
		[PLACE_MEMORY] = { "has too little memory left", "have too little memory left" },
		[PLACE_CPU] = { "has too little CPU left", "have too little CPU left" },
	};
	char text[512] = "";
	int64_t all = 0;
	size_t at = 0;

	for (int i = 1; i < PLACE_WHYS; i++)
		all += t->n[i];
	for (int i = 1; i < PLACE_WHYS && at < sizeof(text); i++)
		if (t->n[i])
			at += (size_t)snprintf(text + at, sizeof(text) - at, "%s%lld %s", at ? ", " : "", (long long)t->n[i], words[i][t->n[i] > 1]);
	if (!all)
		return err_set(e, ENOSPC, "no node can take this container: there is no node");
	if (!t->n[PLACE_MEMORY] && !t->n[PLACE_CPU])
		return err_set(e, ENOSPC, "no node can take this container: of %lld %s %s", (long long)all, all > 1 ? "nodes" : "node", text);
	return err_set(e, ENOSPC, "no node has room for this container (%lld MiB): of %lld %s %s", (long long)(need->size.memory >> 20),
	               (long long)all, all > 1 ? "nodes" : "node", text);
}
