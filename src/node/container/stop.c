/* Stopping and signalling containers: docker stop, kill, pause, and when they all have to go. Their shims are told; one that does not
 * listen keeps no container alive. */
#include "node/container/stop.h"

#include "base/clock.h"
#include "base/log.h"
#include "model/node/failover.h"
#include "model/container/vm.h"
#include "node/child.h"
#include "node/container/interrupted.h"
#include "node/lease.h"
#include "node/network/door.h"
#include "node/network/deferred_netns.h"
#include "node/container/life.h"
#include "node/recover.h"
#include "node/report.h"
#include "node/container/thaw.h"
#include "os/fuse_abort.h"
#include "runtime/guest.h"
#include "sched/watch.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#define STOP_ALL_S     50                             /* the longest grace period when the node shuts down */
#define KILL_AGAIN_MS  5000
#define FREEZING_MS    4000                           /* then all go on for a moment: one may be waiting for another that is frozen */
#define THAWED_MS      200
#define THAW_AGAIN_MS  1000
#define FUSE_ABORT_S   60

static void signalled(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e)
{
	(void)r;
	if (e && !shim_gone(e))
		log_failed("a signal could not be delivered", e, L("id", l->id), L("signal", (int)(intptr_t)ctx));
}

static void deliver(struct local *l, int sig)
{
	shim_ask(l, &(struct shim_call){ .op = SHIM_SIGNAL, .signal = sig }, -1, signalled, (void *)(intptr_t)sig);
}

static void abort_fuse_mounts(const struct local *l)
{
	uid_t first = (uid_t)(UID_BASE + l->rec.uid_slot * UID_RANGE);
	struct err e;
	pid_t pid = node_fork((struct node_child){ "triton-fuse", .dies_with_node = true }, NULL, &e);

	if (pid == 0)
		alarm(FUSE_ABORT_S);
	if (pid < 0 || (pid == 0 && fuse_abort((pid_t)l->pid, first, UID_RANGE, &e) && e.code != ENOENT))
		log_failed("a container's FUSE mounts could not be aborted", &e, L("id", l->id));
	if (pid == 0)
		_exit(0);
}

static void kill_group(struct local *l)
{
	auto_arena a = ARENA_INIT;
	struct err e;

	if (cgroup_kill(&l->n->rt.cgroups, arena_cstr(&a, l->id), &e))
		log_failed("a container could not be killed", &e, L("id", l->id));
	if (l->rec.nesting)
		abort_fuse_mounts(l);
}

static void killed(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e)
{
	(void)ctx;
	(void)r;
	if (e && l->phase == RUNNING)
		kill_group(l);
}

/* A frozen one does not even die. */
static void thaw(struct local *l)
{
	struct err ignored;

	if (l->rec.status == STATUS_PAUSED || l->freezing_ms)
		runtime_pause(&l->n->rt, l->id, false, &ignored);
	l->freezing_ms = 0;
}

/* Again until it has ended, and from the second time on without its shim, which may not listen. */
void stop_kill(struct local *l)
{
	deferred_netns_expect(l);
	thaw(l);
	if (l->kill_sent)
		kill_group(l);
	else
		shim_ask(l, &(struct shim_call){ .op = SHIM_SIGNAL, .signal = SIGKILL }, -1, killed, NULL);
	l->kill_sent = true;
	loop_after(&l->n->loop, &l->stop_timer, KILL_AGAIN_MS);
}

void stop_over(struct loop_timer *t)
{
	struct local *l = list_entry(t, struct local, stop_timer);

	if (l->phase != RUNNING)
		return;
	l->overdue = l->overdue || !l->kill_sent;
	stop_kill(l);
}

void stop_begin(struct local *l, int64_t grace_s)
{
	struct str name = l->rec.stop_signal.n ? l->rec.stop_signal : l->rec.config.stop_signal;
	struct err ignored;
	int sig = name.n ? signal_parse(name, &ignored) : l->rec.is_system && !container_is_vm(&l->rec) ? guest_stop_signal((pid_t)l->pid) : SIGTERM;

	if (sig < 1)
		sig = SIGTERM;
	if (l->stop_sent && l->stop_grace_s == grace_s && l->stop_signal == sig)
		return;
	l->stop_sent = true;                          /* again, for somebody who is more or less patient, or has another signal */
	l->stop_grace_s = grace_s;
	l->stop_signal = sig;
	deferred_netns_expect(l);
	thaw(l);
	if (!door_defers_stop(l, deliver))
		deliver(l, sig);
	if (grace_s >= 0 && grace_s <= INT32_MAX)     /* 68 years are for ever, too */
		loop_after(&l->n->loop, &l->stop_timer, grace_s * 1000);
	else
		loop_cancel(&l->n->loop, &l->stop_timer);
}

int64_t stop_all_grace(const struct local *l)
{
	int64_t s = container_stop_timeout(&l->rec);

	return s < 0 || s > STOP_ALL_S ? STOP_ALL_S : s;
}

static void kill_done(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e)
{
	struct node_report out = { .id = l->id, .account = l->account, .killed = true, .kill_gen = l->kill_asked };

	signalled(l, ctx, r, e);
	report_send(l->n, l, &out);
}

/* Several clients may have sent one each since the last look. The shim takes them in this order, so the answer to the last is that to all. */
void kill_wanted(struct local *l)
{
	const struct container *c = &l->rec;
	int64_t told = l->kill_asked > c->kill_done ? l->kill_asked : c->kill_done;
	size_t n = c->kill_signals.n, more = (size_t)(c->kill_gen - told);
	int sig = (int)c->kill_signal;

	if (l->kill_asked == c->kill_gen)             /* its shim has not answered yet */
		return;
	for (size_t i = more < n ? n - more : 0; i + 1 < n; i++)
		deliver(l, c->kill_signals.p[i]);
	l->kill_asked = c->kill_gen;                  /* a frozen one gets it when it goes on: the next step */
	shim_ask(l, &(struct shim_call){ .op = SHIM_SIGNAL, .signal = sig }, -1, kill_done, (void *)(intptr_t)sig);
}

void pause_again(struct loop_timer *t)
{
	struct local *l = list_entry(t, struct local, pause_timer);
	auto_view now = { 0 };
	struct err e;

	if (view_begin(l->n->view, &now, &e) || record_read(l, &now) != 1 || !l->rec.want_paused)
		thaw(l);                              /* given up: its record asks for nothing, so no scan comes to it */
	scan_within(l->n, 0);
}

/* Looks again after a quarter of what it has taken so far. */
static void pause_later(struct local *l, const struct err *e)
{
	int64_t now = clock_mono_ms(), wait;

	if (!l->freezing_ms)
		l->freezing_ms = now;
	wait = (now - l->freezing_ms) / 4 + 1;
	if (now - l->freezing_ms > FREEZING_MS) {
		if (!l->pause_failed)
			log_failed("a container cannot be paused yet", e, L("id", l->id));
		l->pause_failed = true;
		thaw(l);
		wait = THAWED_MS;
	}
	loop_after(&l->n->loop, &l->pause_timer, wait);
}

void pause_wanted(struct local *l)
{
	struct node_report r = { .id = l->id, .account = l->account, .paused = l->rec.want_paused, .unpaused = !l->rec.want_paused };
	bool for_copy = l->rec.want_paused && l->rec.commit_pause;
	struct err e;

	if (l->pause_timer.slot)                      /* whatever else there is to look at */
		return;
	if (for_copy && thaw_watch(l, &e))            /* waiting would hang the client; the timer still ends the pause */
		log_failed("a pause for a copy would outlast this process", &e, L("id", l->id));
	if (runtime_pause(&l->n->rt, l->id, l->rec.want_paused, &e) == 0) {
		if (!for_copy)
			thaw_forget(l);
		l->pause_failed = false;
		l->freezing_ms = 0;
		l->rec.status = l->rec.want_paused ? STATUS_PAUSED : STATUS_RUNNING; /* who stops all of them goes by it */
		l->rec_revision = 0;
		report_send(l->n, l, &r);
	} else if (l->rec.want_paused) {
		pause_later(l, &e);
	} else {
		log_failed("a paused container cannot go on yet", &e, L("id", l->id));
		loop_after(&l->n->loop, &l->pause_timer, THAW_AGAIN_MS);
	}
}

/* The leader may start these elsewhere soon. What comes of it is reported when somebody listens again. */
void stop_moving(struct node_role *n)
{
	size_t at = 0;
	struct str key;
	bool interrupts = false;
	void *val;

	recover(n);
	while (map_next(&n->locals, &at, &key, &val)) {
		struct local *l = val;

		if (l->phase != RUNNING || l->stop_sent || !lease_forbids(n, &l->rec))
			continue;
		log_warn("the leader does not answer: a container that may start elsewhere is stopped", L("id", l->id));
		if (container_follows_failover(&l->rec)) {
			interrupted_add(l->id);
			interrupts = true;
		}
		stop_begin(l, LEASE_GRACE_S);
	}
	if (interrupts)
		interrupted_save(n);
}
