#include "billing/tally.h"

#include "billing/calendar.h"

#include <sys/param.h>

#define CLOCK_STEP_NS (60 * NS_PER_MINUTE) /* more than two leaders' clocks differ */

/* A node may report any time. Two of these can be added. */
static int64_t bounded(int64_t ns)
{
	return MAX(0, MIN(ns, INT64_MAX / 2));
}

/* The last minute of a closed month may end this late. */
int64_t tally_earliest_ns(const struct billing *b)
{
	return b->open_day * NS_PER_DAY + NS_PER_MINUTE;
}

static int64_t minutes_begun(int64_t ns)
{
	return (ns + NS_PER_MINUTE - 1) / NS_PER_MINUTE;
}

/* Adds at most three charges, however long the time: the first day, whole days, the last day. */
static void pay_until(struct tally *t, int64_t end_ns, struct accrual *x)
{
	int64_t unpaid_ns = end_ns - t->paid_until.ns;
	int64_t left = t->item.running ? minutes_begun(unpaid_ns) : unpaid_ns / NS_PER_MINUTE;

	while (left > 0) {
		int64_t day = t->paid_until.ns / NS_PER_DAY;
		int64_t minutes =
			MIN(left, minutes_begun((day + 1) * NS_PER_DAY - t->paid_until.ns));
		int64_t days = minutes == MINUTES_PER_DAY ? left / MINUTES_PER_DAY : 1;

		ARENA_APPEND(x->a, &x->charges,
		             (struct charge){ .item = t->item,
		                              .first_day = day,
		                              .last_day = day + days - 1,
		                              .minutes = minutes });
		t->paid_until.ns += days * minutes * NS_PER_MINUTE;
		left -= days * minutes;
	}
}

static void skip_outage(struct tally *t, const struct outage *o, int64_t end_ns, struct accrual *x)
{
	/* Its last change was a report too. */
	int64_t from_ns = MIN(o->from.ns, MAX(o->from.ns - o->unreported_ns, t->changed.ns + 1));

	if (!str_eq(o->node, t->node) || from_ns >= MIN(o->to.ns, end_ns))
		return;
	pay_until(t, from_ns, x);
	t->paid_until.ns = MAX(t->paid_until.ns, MIN(o->to.ns, end_ns));
}

/* Charges the present state up to a change at `at_ns`, or at the nearest time that is possible.
 * That is after the previous change, so the shortest run still costs a minute. */
static void advance(struct tally *t, int64_t at_ns, struct accrual *x)
{
	int64_t earliest = tally_earliest_ns(x->billing);

	if (t->changed.ns > x->now_ns + CLOCK_STEP_NS && x->now_ns > earliest)
		t->changed.ns = t->paid_until.ns = x->now_ns; /* the clock was set back */
	earliest = MAX(earliest, t->changed.ns + t->item.running);
	at_ns = MAX(MIN(at_ns, x->now_ns), earliest);
	for (size_t i = 0; i < x->billing->outages.n; i++)
		skip_outage(t, &x->billing->outages.v[i], at_ns, x);
	skip_outage(t, &x->lost, at_ns, x);
	pay_until(t, at_ns, x);
	t->changed.ns = at_ns;
	t->paid_until.ns = MAX(t->paid_until.ns, at_ns);
}

/* If the start has to be moved, the end moves with it: a node's wrong clock changes no duration.
 * A start before the previous change is impossible, so it is taken to be now. */
static void start_run(struct tally *t, const struct container *c, struct accrual *x)
{
	advance(t, c->started.ns < t->changed.ns - NS_PER_MINUTE ? x->now_ns : c->started.ns, x);
	t->item.running = true;
	t->run = c->started;
	t->shift_ns = bounded(t->changed.ns) - bounded(c->started.ns);
}

static void end_run(struct tally *t, const struct container *c, struct accrual *x)
{
	bool reported = c->finished.ns >= t->run.ns;

	advance(t, reported ? bounded(c->finished.ns) + t->shift_ns : x->now_ns, x);
	t->item.running = false;
}

struct tally tally_of(const struct container *c, struct str account_id)
{
	bool running = container_is_running(c);
	int64_t since = bounded(MAX(c->created.ns, running ? c->started.ns : c->finished.ns));

	return (struct tally){
		.item = { c->account, account_id, container_holds(c)->package, running },
		.node = c->node,
		.run = c->started,
		.changed.ns = since,
		.paid_until.ns = since,
	};
}

static bool same_package_and_node(const struct tally *t, const struct container *c)
{
	return str_eq(t->item.package, container_holds(c)->package) && str_eq(t->node, c->node);
}

bool tally_is_current(const struct tally *t, const struct container *c)
{
	return t->run.ns == c->started.ns && t->item.running == container_is_running(c) &&
	       same_package_and_node(t, c);
}

/* One report may hold both the start and the exit of a run. */
void tally_update(struct tally *t, const struct container *c, struct accrual *x)
{
	bool new_run = t->run.ns != c->started.ns;

	if (t->item.running && new_run)
		end_run(t, c, x);
	if (!t->item.running && (new_run || container_is_running(c)))
		start_run(t, c, x);
	if (t->item.running && !container_is_running(c))
		end_run(t, c, x);
	if (!same_package_and_node(t, c)) {
		tally_settle(t, x);
		t->item.package = container_holds(c)->package;
		t->node = c->node;
	}
}

void tally_interrupt(struct tally *t, int64_t last_seen_ns, struct accrual *x)
{
	advance(t, bounded(last_seen_ns) + t->shift_ns, x);
	t->item.running = false;
	t->paid_until.ns = MAX(t->paid_until.ns, x->now_ns);
}

void tally_settle(struct tally *t, struct accrual *x)
{
	advance(t, x->now_ns, x);
}
