/* The node's part of its orderly shutdown (model/node/shutdown.h). */
#include "node/shutdown.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/door/door.h"
#include "model/node/node_kind.h"
#include "model/node/shutdown.h"
#include "node/container/interrupted.h"
#include "node/container/life.h"
#include "node/container/stop.h"
#include "node/host.h"
#include "node/network/sync.h"
#include "node/recover.h"
#include "node/report.h"
#include "node/service/stop_order.h"
#include "node/volume/drbd_volumes.h"
#include "node/volume/shares.h"
#include "sched/watch.h"

#include <sys/param.h>

#define POLL_MS     100
#define POLL_MAX_MS 1000
#define LOG_MS      5000
#define RACK_MS     1000 /* for other nodes to say that they shut down too, before anything moves */
#define ANSWER_MS   500  /* that the leader gets even if it seems to be gone */
#define SILENCE_MS  (LEASE_ASK_MS + 5000) /* without a renewed lease; an election is shorter */

static struct {
	size_t step;
	int64_t began_ms, step_ms, logged_ms;
	bool may_write; /* something could not be stopped, so no snapshot is the last */

	bool asking;
	size_t asked_step;
	int64_t asked_ms, next_ask_ms;
	bool leader_done;
} self;

/* What this node's copy of the state says of the others. */
struct outlook {
	bool can_announce, announced;
	bool others_stay, quorum_stays;
};

static struct outlook outlook_read(struct node_role *n)
{
	size_t managers = 0, away = 0;
	auto_arena a = ARENA_INIT;
	struct outlook o = { 0 };
	struct nodes all = { 0 };
	auto_view t = { 0 };

	if (view_begin(n->view, &t, NULL))
		return o;
	view_nodes(&t, &a, &all, NULL);
	for (const struct node *node = all.v; node < all.v + all.n; node++) {
		bool own = str_eq(node->id, n->id), manager = node_is_manager(node) && node->server;

		o.announced |= own && node->shutdown && n->registered;
		o.others_stay |= !own && !node_is_away(node);
		managers += manager;
		away += manager && !own && node_is_away(node);
	}
	o.can_announce = all.n > 1;
	o.quorum_stays = 2 * away < managers;
	return o;
}

/* --- steps on this node --- */

/* The door's requests need the containers behind it. */
static bool stop_doors(struct node_role *n)
{
	bool stopped = true;
	struct local *l;

	if (!n->stopping) {
		n->stopping = true;
		recover(n); /* without a leader since the start, containers are not known yet */
		interrupted_record(n);
	}
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		if (l->phase != RUNNING || !container_is_door(&l->rec))
			continue;
		stop_begin(l, stop_all_grace(l));
		stopped = false;
	}
	return stopped;
}

static bool stop_writers(struct node_role *n)
{
	bool active = false;
	struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		if (l->phase == RUNNING)
			stop_begin(l, stop_all_grace(l));
		active |= l->phase == STARTING || l->phase == RUNNING;
	}
	self.may_write = active || !shares_park(n);
	return !self.may_write;
}

/* Without a leader, the next start reports them. */
static bool exits_are_recorded(struct node_role *n)
{
	const struct local *l;

	if (clock_mono_ms() >= self.step_ms + ANSWER_MS && !outlook_read(n).quorum_stays)
		return true;
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		if (l->phase != IDLE || l->in_flight)
			return false;
	return true;
}

/* The limits add up to less than SHUTDOWN_MAX_MS. A step without one has the time that those before
 * it have left unused. */
static const struct step {
	const char *name;
	int64_t limit_s;
	enum shutdown_stage stage;
	bool (*run)(struct node_role *n); /* is called until it returns true */
} steps[] = {
	{ "replace tasks", 60, SHUTDOWN_REPLACE, NULL },
	{ "drain the remaining tasks", 30, SHUTDOWN_DRAIN, NULL },
	{ "move volumes and containers", 80, SHUTDOWN_MOVE, NULL },
	{ "finish the requests of tasks that stay", 10, SHUTDOWN_WITHDRAW, NULL },
	{ "finish the door's requests", 31, SHUTDOWN_LOCAL, stop_doors },
	{ "stop what depends on other services", 0, SHUTDOWN_LOCAL, stop_order_advance },
	{ "stop containers", 57, SHUTDOWN_LOCAL, stop_writers },
	{ "record their exits", 3, SHUTDOWN_LOCAL, exits_are_recorded },
	{ "take last snapshots", 50, SHUTDOWN_SNAPSHOT, NULL },
	{ "close volumes with two copies", 16, SHUTDOWN_LOCAL, drbd_volumes_close },
	{ "leave", 5, SHUTDOWN_LEAVE, NULL },
};
#define STEP_COUNT (sizeof steps / sizeof *steps)

/* --- steps on the leader --- */

/* An error is logged already, and ends the step. A busy leader is asked less often. */
static void answered(void *ctx, const struct err *e, struct str payload)
{
	struct shutdown_progress progress = { 0 };
	int64_t now = clock_mono_ms();
	auto_arena a = ARENA_INIT;

	(void)ctx;
	self.asking = false;
	if (!e)
		rec_decode(&a, payload, shutdown_progress_fields, &progress, NULL);
	for (size_t i = 0; i < progress.warnings.n; i++)
		log_warn("the handover is incomplete", L("why", progress.warnings.v[i]));
	if (self.asked_step != self.step)
		return;
	self.leader_done = !progress.waiting;
	self.next_ask_ms = now + MIN(POLL_MS + 4 * (now - self.asked_ms), POLL_MAX_MS);
	if (progress.waiting && (!self.logged_ms || now >= self.logged_ms + LOG_MS)) {
		self.logged_ms = now;
		log_info("the shutdown waits", L("step", steps[self.step].name),
		         L("count", progress.waiting), L("example", progress.example));
	}
}

static bool leader_is_gone(const struct node_role *n, const struct outlook *o)
{
	int64_t silent_ms = clock_boot_ms() - (n->lease.until_ms - LEASE_MS);

	return self.asking && clock_mono_ms() >= self.asked_ms + ANSWER_MS &&
	       (!o->quorum_stays || silent_ms >= SILENCE_MS);
}

static const char *reason_to_skip(struct node_role *n, enum shutdown_stage stage)
{
	struct outlook o = outlook_read(n);

	if (!o.can_announce || (o.announced && !o.others_stay))
		return "no other node can take over";
	if (leader_is_gone(n, &o))
		return "the leader does not answer";
	return stage >= SHUTDOWN_SNAPSHOT && self.may_write ? "a container has not stopped" : NULL;
}

static bool ask_leader(struct node_role *n, const struct step *step)
{
	int64_t now = clock_mono_ms();
	const char *skip;

	if (self.leader_done)
		return true;
	skip = reason_to_skip(n, step->stage);
	if (skip) {
		log_info("the shutdown skips a step", L("step", step->name), L("why", skip));
		return true;
	}
	if (step->stage == SHUTDOWN_DRAIN && n->locals.n && now < self.began_ms + RACK_MS)
		return false;
	if (self.asking || now < self.next_ask_ms)
		return false;
	self.asking = true;
	self.asked_step = self.step;
	self.asked_ms = now;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_NODE_SHUTDOWN, node_shutdown_fields,
	             &(struct node_shutdown){ step->stage }, answered, NULL);
	return false;
}

/* --- the sequence --- */

static int64_t step_end_ms(const struct step *step)
{
	int64_t end_ms = self.began_ms;

	if (step->limit_s)
		return self.step_ms + step->limit_s * 1000;
	for (const struct step *before = steps; before < step; before++)
		end_ms += before->limit_s * 1000;
	return end_ms;
}

static bool step_is_over(struct node_role *n, const struct step *step)
{
	bool done = step->run ? step->run(n) : ask_leader(n, step);
	int64_t took_ms = clock_mono_ms() - self.step_ms;

	if (!done && clock_mono_ms() < step_end_ms(step))
		return false;
	if (!done)
		log_warn("a step of the shutdown ran out of time", L("step", step->name));
	else if (took_ms >= POLL_MS)
		log_info("a step of the shutdown has ended", L("step", step->name),
		         L("ms", took_ms));
	return true;
}

static void finish(struct node_role *n)
{
	struct err e;

	life_shims_end(n);
	if (n->overlay && overlay_remove_all(n->overlay, &e))
		log_failed("networks could not be removed", &e);
	encryption_close(n);
	host_close();
	ipc_chan_event(n->serve, OP_READY, NULL, NULL, NULL, 0);
}

void shutdown_advance(struct node_role *n)
{
	if (!self.began_ms)
		return;
	while (self.step < STEP_COUNT && step_is_over(n, &steps[self.step])) {
		self.step++;
		self.step_ms = clock_mono_ms();
		self.next_ask_ms = self.logged_ms = 0;
		self.leader_done = false;
	}
	if (self.step < STEP_COUNT)
		scan_within(n, POLL_MS);
	else
		finish(n); /* each time, since a scan may have set something up again */
}

void shutdown_begin(struct node_role *n)
{
	self.began_ms = self.step_ms = clock_mono_ms();
	scan_within(n, 0);
}

bool shutdown_has_begun(void)
{
	return self.began_ms != 0;
}
