/* The lease: until when this node may run containers that others may start elsewhere (sched/watch.h). Each answer of the
 * leader to "do you still lead?" is good for LEASE_MS from when the question was sent. When it is over the node stops
 * what is fenced (model/node/failover.h). Its end lies in a file of the run directory, by the clock that goes on while a machine sleeps, so that a node role that
 * is started again while the leader cannot be reached keeps it, too, and the watchdog knows it. */
#include "node/lease.h"

#include "base/clock.h"
#include "base/log.h"
#include "model/node/failover.h"
#include "node/container/stop.h"
#include "node/watchdog.h"
#include "os/fd.h"
#include "runtime/watchlist.h"
#include "sched/watch.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define ASK_TIMEOUT_MS 10000

static int64_t opened_ms;

bool lease_over(const struct node_role *n)
{
	return !n->sole_voter && clock_boot_ms() >= n->lease.until_ms; /* without the only voter, nobody could start anything elsewhere */
}

/* A node role that has just started has had no chance to renew it, and a restart must stop nothing that the watchdog has let run. */
bool lease_forbids(const struct node_role *n, const struct container *c)
{
	if (!lease_over(n))
		return false;
	return clock_boot_ms() - opened_ms < LEASE_MS ? container_is_fenced(c, &n->policy) : container_needs_lease(c, &n->policy);
}

/* Fixed width: one write replaces the other. */
static void remember(struct node_role *n)
{
	char text[24];

	snprintf(text, sizeof(text), "%020lld\n", (long long)n->lease.until_ms);
	if (n->lease.fd >= 0 && pwrite(n->lease.fd, text, 21, 0) != 21)
		log_warn("the lease cannot be written down", L("file", "lease"));
}

void lease_renew(struct node_role *n, int64_t asked_ms)
{
	bool was_over = lease_over(n);

	if (asked_ms + LEASE_MS <= n->lease.until_ms)
		return;
	n->lease.until_ms = asked_ms + LEASE_MS;
	remember(n);
	if (was_over && !lease_over(n))
		scan_within(n, 0);                    /* what waited may start */
}

struct question { struct node_role *n; int64_t asked_ms; };

static void answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct question *q = ctx;

	(void)a;
	(void)e;
	if (m)
		lease_renew(q->n, q->asked_ms);
	free(q);
}

static void ask(struct node_role *n)
{
	struct question *q = calloc(1, sizeof(*q));

	if (!q)
		abort();
	*q = (struct question){ n, clock_boot_ms() };
	ipc_chan_request(n->state, OP_FRESH, NULL, NULL, NULL, 0, ASK_TIMEOUT_MS, answered, q);
}

/* Also brings back a watchdog that was killed. */
static void check_watchdog(struct node_role *n)
{
	auto_view t = { 0 };
	struct err e;

	n->watchdog.dirty = true;
	if (view_begin(n->view, &t, &e) == 0)
		watchdog_sync(n, &t);
}

static void look(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, lease.timer);
	int64_t left = n->lease.until_ms - clock_boot_ms();

	if (n->state)
		ask(n);
	check_watchdog(n);
	if (lease_over(n) && !n->stopping)
		stop_moving(n);
	loop_after(&n->loop, &n->lease.timer, left > 0 && left < LEASE_ASK_MS ? left : left <= 0 ? LEASE_ASK_MS / 3 : LEASE_ASK_MS);
}

/* A file of another boot, or damaged, gives no lease: then nothing of before runs, or must not. */
void lease_open(struct node_role *n)
{
	opened_ms = clock_boot_ms();
	n->watchdog.pidfd = -1;
	n->lease.timer.fire = look;
	n->lease.fd = openat(n->rt.run, LEASE_FILE, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	n->lease.until_ms = lease_file_read(n->rt.run, LEASE_FILE);
	loop_after(&n->loop, &n->lease.timer, LEASE_ASK_MS / 3);
}
