#include "node/offer.h"

#include "os/machine.h"
#include "os/proc.h"
#include "sched/eviction.h"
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

/* No process inside can go below the score, and the runtime of a nested container insists on 0. */
static bool keeps_own_score(const struct container *c)
{
	return c->host.oom_score_adj || c->nesting || c->host.privileged;
}

/* This decides if memory goes faster than node/container/eviction.c can act. The kernel kills the
 * process with the most memory, and adds a thousandth of the machine's for each point of the score.
 * So one that is above its reservation outranks any process with a score of 0, and the furthest
 * above goes first. */
int64_t offer_oom_score(const struct container *c)
{
	const struct memory_user user = memory_user_of(c, 0);
	int64_t asked = c->host.oom_score_adj, reserved;

	if (user.claim == CLAIM_STATED || asked < 0 ||
	    (!c->booking.overcommits && keeps_own_score(c)))
		return asked;
	reserved = user.claim == CLAIM_DEFAULT ? user.reserved / PLACE_ELASTIC : user.reserved;
	return MAX(asked, PROC_OOM_FIRST - reserved * PROC_OOM_FIRST / (machine_memory() ?: 1));
}
