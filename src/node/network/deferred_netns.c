#include "node/network/deferred_netns.h"

#include "base/map_values.h"
#include "node/container/life.h"
#include "os/fd.h"
#include "overlay/unplug.h"

#include <unistd.h>

#define CROWD        1000 /* containers on the node */
#define DEFERRED_MAX 512  /* beyond these, namespaces die with their containers */
#define LULL_MS      1000
/* Between two, for each container on the node. The kernel needs about a third of this. */
#define PAUSE_US 200

static struct {
	struct node_role *node;
	struct loop_timer timer;
	int netns[DEFERRED_MAX];
	size_t count;
} deferred;

static bool is_crowded(const struct node_role *n)
{
	return n->locals.n >= CROWD && !n->stopping;
}

static void release_one(struct loop_timer *t)
{
	struct node_role *n = deferred.node;

	close(deferred.netns[--deferred.count]);
	if (deferred.count)
		loop_after(&n->loop, t, (int64_t)n->locals.n * PAUSE_US / 1000);
}

void deferred_netns_expect(struct local *l)
{
	if (l->netns < 0 && l->rec.endpoints.n && is_crowded(l->n))
		l->netns = life_netns(l, NULL);
}

/* By --network container:NAME, which goes on working when NAME has ended. */
static bool may_be_shared(const struct local *l)
{
	const struct local *other;

	for (size_t at = 0; (other = map_next_value(&l->n->locals, &at));)
		if (other->phase != IDLE && !other->rec.endpoints.n &&
		    str_starts(other->rec.host.network_mode, STR("container:")) &&
		    str_eq(other->account, l->account))
			return true;
	return false;
}

void deferred_netns_add(struct local *l)
{
	auto_fd netns = fd_take(&l->netns);

	if (netns < 0 || deferred.count == DEFERRED_MAX || l->connecting || may_be_shared(l) ||
	    !overlay_unplug(netns))
		return;
	deferred.node = l->n;
	deferred.netns[deferred.count++] = fd_take(&netns);
	deferred.timer.fire = release_one;
	loop_after(&l->n->loop, &deferred.timer, LULL_MS);
}

size_t deferred_netns_count(void)
{
	return deferred.count;
}
