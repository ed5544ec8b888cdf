/* Zygotes at hand for the next starts. What is taken is replaced a moment later, one at a time, so that a burst of starts is not
 * held up by its own replacements. A start that finds none has one forked: born of the nursery, a container's shim and agent are less
 * than half as large as those that a fork of this role would leave. */
#include "node/container/pool.h"

#include "base/log.h"

#include <poll.h>
#include <unistd.h>

#define REFILL_MS 20
#define LULL_MS   200                                 /* without a start; longer than a short container lives */

void pool_refill(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, pool_timer);
	struct err e;
	int i = 0;

	while (i < NODE_POOL && n->pool[i])
		i++;
	if (i == NODE_POOL || !n->pool_is_open || n->stopping)
		return;
	n->pool[i] = zygote_new(&n->rt, &e);
	if (n->pool[i] < 0) {
		log_failed("no zygote for the next start", &e);
		n->pool[i] = 0;
		return;                               /* the next start tries again */
	}
	loop_after(&n->loop, &n->pool_timer, REFILL_MS);
}

void pool_open(struct node_role *n)
{
	zygote_clean(&n->rt);
	n->pool_is_open = true;
	loop_after(&n->loop, &n->pool_timer, 0);
}

static int at_hand(const struct node_role *n)
{
	int count = 0;

	for (int i = 0; i < NODE_POOL; i++)
		count += n->pool[i] != 0;
	return count;
}

void pool_started(struct node_role *n)
{
	if (!at_hand(n))
		loop_after(&n->loop, &n->pool_timer, 0);
}

int pool_take(struct node_role *n)
{
	struct err e;
	int sock;

	loop_after(&n->loop, &n->pool_timer, at_hand(n) > 1 ? LULL_MS : REFILL_MS);
	for (int i = 0; i < NODE_POOL; i++) {
		sock = n->pool[i];
		n->pool[i] = 0;
		if (!sock)
			continue;
		if (poll(&(struct pollfd){ .fd = sock, .events = POLLIN }, 1, 0) == 0)
			return sock;
		close(sock);                          /* it says nothing before it is asked: it is dead */
		zygote_clean(&n->rt);
	}
	sock = zygote_new(&n->rt, &e);
	if (sock < 0)
		log_failed("no zygote for this start", &e);
	return sock;
}
