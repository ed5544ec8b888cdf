#include "node/offer.h"

#include "os/machine.h"
#include "os/proc.h"
#include "sched/place.h"

#include <sys/param.h>

#define MIB        (INT64_C(1) << 20)
#define TASKS_PART 2 /* of the kernel's limit, so that a fork bomb leaves some to the others */

struct node_offer offer_of_node(void)
{
	static struct node_offer offer;

	if (!offer.memory) {
		int64_t memory = machine_memory();

		offer.memory = (memory - place_memory_reserve(memory)) / MIB * MIB;
		offer.pids = machine_tasks_max() / TASKS_PART;
	}
	return offer;
}

struct resources offer_limits(const struct container *c)
{
	return sizing_limits(c, offer_of_node());
}

bool offer_is_its_limit(const struct container *c)
{
	return c->booking.overcommits && offer_limits(c).memory == offer_of_node().memory;
}

/* This decides if memory goes faster than node/container/eviction.c can act. The kernel kills the
 * process with the most memory, and adds a thousandth of the machine's for each point of the score.
 * So one that is above its reservation outranks any process with a score of 0, and the furthest
 * above goes first. */
int64_t offer_oom_score(const struct container *c)
{
	int64_t asked = c->host.oom_score_adj, reserved;

	if (!c->booking.overcommits || asked < 0)
		return asked;
	reserved = sizing_reservation(c) * PROC_OOM_FIRST / (machine_memory() ?: 1);
	return MAX(asked, PROC_OOM_FIRST - reserved);
}
