#include "node/container/turns.h"

#include "base/clock.h"
#include "base/map_values.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#define TURN_MS   250    /* what takes longer waits for something else, and holds up nobody */
#define ACTIVE_MS 600000 /* after its last turn, an account may want another at any moment */
#define SETTLE_MS 2000   /* after a burst, until the kernel has caught up */

/* The kernel takes down a container's network after its end, and needs longer for each container
 * on the node (node/network/deferred_netns.h). Ends that come faster are taken down all at once. */
#define REST_MIN_MS  15
#define REST_US_EACH 200
#define REST_MAX_MS  50

/* An account that did not have to wait has the node to itself for about the life of a short
 * container. Each of the others still has its turns after twice that time. */
#define COURTESY_MS 50

struct account_turns {
	struct list holders, waiters; /* of struct local */
	long held;
	int64_t last_ms, rest_until_ms;
};

static struct map accounts; /* login -> struct account_turns, while it is active */
static int64_t settled_ms;
static struct {
	const struct account_turns *to; /* only compared */
	int64_t until_ms;
} courtesy;

static bool is_shared(void)
{
	return accounts.n > 1;
}

static bool has_room(const struct account_turns *of)
{
	static long cpus;

	if (!cpus)
		cpus = MAX(sysconf(_SC_NPROCESSORS_ONLN), 1);
	return of->held < (is_shared() ? MAX(cpus / 2, 1) : 4 * cpus);
}

/* For its first waiter. */
static int64_t due_ms(const struct account_turns *of)
{
	int64_t polite_ms = MIN(courtesy.until_ms, of->last_ms + 2 * COURTESY_MS);

	return MAX(of->rest_until_ms, courtesy.to == of ? 0 : polite_ms);
}

static struct local *first_of(const struct list *locals)
{
	return list_entry(locals->next, struct local, turn.link);
}

static void give(struct account_turns *of, struct local *l)
{
	int64_t rest_ms = REST_MIN_MS + (int64_t)l->n->locals.n * REST_US_EACH / 1000;

	turn_leave(l);
	list_add_tail(&of->holders, &l->turn.link);
	l->turn.state = TURN_HELD;
	l->turn.since_ms = of->last_ms = clock_mono_ms();
	of->held++;
	if (l->phase == RUNNING && is_shared())
		of->rest_until_ms = of->last_ms + MIN(rest_ms, REST_MAX_MS);
}

bool turn_take(struct local *l)
{
	struct account_turns *of = map_get(&accounts, l->account);

	if (l->turn.state != TURN_NONE)
		return l->turn.state == TURN_HELD;
	if (!of) {
		of = calloc(1, sizeof *of);
		if (!of)
			abort();
		list_init(&of->holders);
		list_init(&of->waiters);
		map_put(&accounts, l->account, of);
	}
	if (list_empty(&of->waiters) && has_room(of) && clock_mono_ms() >= of->rest_until_ms) {
		give(of, l);
		courtesy.to = of;
		courtesy.until_ms = of->last_ms + COURTESY_MS;
		return true;
	}
	/* Ends go first, since they give room back. */
	list_add_tail(l->phase == RUNNING ? of->waiters.next : &of->waiters, &l->turn.link);
	l->turn.state = TURN_AWAITED;
	return false;
}

void turn_leave(struct local *l)
{
	if (l->turn.state == TURN_HELD)
		((struct account_turns *)map_get(&accounts, l->account))->held--;
	if (l->turn.state != TURN_NONE)
		list_remove(&l->turn.link);
	l->turn.state = TURN_NONE;
}

static int64_t ms_left(const struct local *l, int64_t now_ms)
{
	bool is_under_way = l->phase == STARTING || (l->phase == RUNNING && l->kill_sent);

	return is_under_way ? MAX(l->turn.since_ms + TURN_MS - now_ms, 0) : 0;
}

void turns_deal(void)
{
	int64_t now_ms = clock_mono_ms();
	struct list *pos, *tmp;

	for (struct map_entry it = { 0 }; map_next_entry(&accounts, &it);) {
		struct account_turns *of = it.val;
		bool is_due = now_ms >= due_ms(of);

		list_each(pos, tmp, &of->holders)
		{
			struct local *l = list_entry(pos, struct local, turn.link);

			if (!ms_left(l, now_ms))
				turn_leave(l);
		}
		if (!list_empty(&of->waiters))
			settled_ms = now_ms + SETTLE_MS;
		while (is_due && !list_empty(&of->waiters) && has_room(of) &&
		       now_ms >= of->rest_until_ms)
			give(of, first_of(&of->waiters));
		if (!of->held && list_empty(&of->waiters) && now_ms - of->last_ms > ACTIVE_MS)
			free(map_del(&accounts, it.key));
	}
}

void turns_watch(struct node_role *n)
{
	const struct account_turns *of;
	int64_t now_ms = clock_mono_ms();
	struct list *pos, *tmp;

	for (size_t at = 0; (of = map_next_value(&accounts, &at));) {
		if (list_empty(&of->waiters))
			continue;
		if (has_room(of))
			scan_within(n, MAX(due_ms(of) - now_ms, 0));
		list_each(pos, tmp, &of->holders)
			scan_within(n, ms_left(list_entry(pos, struct local, turn.link), now_ms));
	}
}

bool turns_are_busy(void)
{
	return clock_mono_ms() < settled_ms;
}
