/* The loop of role/scheduler/scheduler.c in virtual time, around its own verdicts and choice of
 * moves. */
#include "sim/large/large.h"

#include "role/scheduler/decisions.h"

#include <stdlib.h>

#define LOOK_US SECOND_US

struct order {
	struct request request; /* first */
	struct arena a;
	struct str id, account;
};

static struct {
	struct view *view;
	struct moves moves;
	struct liveness liveness;
	int64_t look_us, pass_us;
	size_t verdicts;
	int moved, lost;
} scheduler;

static void marked(struct request *r, const struct err *e, struct str result, int64_t revision)
{
	(void)r, (void)result, (void)revision;
	if (e)
		fail("a node's state: %s", e->msg);
}

static void moved(struct request *r, const struct err *e, struct str result, int64_t revision)
{
	struct order *o = (struct order *)r;

	(void)result;
	if (!e) {
		scheduler.moved++;
		container_moved(o->account, o->id, revision);
	}
	if (moves_answered(&scheduler.moves, o->account)) {
		scheduler.look_us = scheduler.pass_us = 0;
		machine_wake(LEADER, world.now_us);
	}
	arena_release(&o->a);
	free(o);
}

static void move_all(struct view_txn *t, struct arena *a, const struct departures *nodes)
{
	struct move_list all =
		containers_to_move(t, a, nodes, &scheduler.liveness, world.now_us / 1000);
	size_t count = moves_choose(&scheduler.moves, all.v, all.n);

	for (const struct move *m = all.v; m < all.v + count; m++) {
		struct container_move q = move_command(m);
		struct order *o = calloc(1, sizeof *o);

		if (!o)
			abort();
		o->request.done = moved;
		o->id = arena_str(&o->a, m->id);
		o->account = arena_str(&o->a, m->account);
		submit(LEADER, &o->request,
		       (struct replica_call){ .cmd = CMD_CONTAINER_MOVE,
		                              .account = m->account,
		                              .operator_ = true,
		                              .from_node = true,
		                              .silent = (uint64_t)m->from->server,
		                              .silent_ms = m->silent_ms },
		       container_move_fields, &q);
	}
}

static void mark_lost(const struct node *n)
{
	static struct request request = { marked };

	if (machine_by_id(n->id)->up)
		fail("node %.*s is declared lost, but is up", STR_ARG(n->name));
	scheduler.lost++;
	submit(LEADER, &request,
	       (struct replica_call){ .cmd = CMD_NODE_STATE,
	                              .account = STR("operator"),
	                              .operator_ = true,
	                              .from_node = true,
	                              .silent = (uint64_t)n->server,
	                              .silent_ms = WATCH_LOST_MS },
	       node_update_fields, &(struct node_update){ .id = n->id, .state = STR("lost") });
}

static void judge(void)
{
	struct replica_status status = replica_status(LEADER->replica);
	auto_arena a = ARENA_INIT;
	struct departures leaving = { 0 };
	struct nodes all = { 0 };
	auto_view t = { 0 };
	size_t verdicts = 0;
	struct err e;

	if (!status.leader)
		fail("the leader has lost its office");
	if (view_begin(scheduler.view, &t, &e) ||
	    view_list(&t, &a, STR("d/"), node_fields, sizeof *all.v, &all, &e))
		fail("%s", e.msg);
	leaving.v = arena_new_n(&a, struct departure, all.n);
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		struct watch_verdict v = watch_node(
			n, replica_heard(LEADER->replica, (uint64_t)n->server), status.leading_ms);

		if (v.state)
			mark_lost(n);
		if (v.leave || v.replace)
			leaving.v[leaving.n++] = (struct departure){ n, v };
		verdicts += v.leave + v.replace;
	}
	if (leaving.n && (verdicts > scheduler.verdicts || world.now_us >= scheduler.pass_us)) {
		move_all(&t, &a, &leaving);
		scheduler.pass_us = world.now_us + MOVES_PASS_MS * 1000ll;
	}
	scheduler.verdicts = verdicts;
}

void scheduler_start(void)
{
	struct err e;

	if (!(scheduler.view = view_open(LEADER->dir, 0, &e)))
		fail("%s", e.msg);
}

int64_t scheduler_step(void)
{
	if (!scheduler.view)
		return INT64_MAX;
	if (scheduler.look_us <= world.now_us) {
		scheduler.look_us = world.now_us + LOOK_US;
		judge();
	}
	return scheduler.look_us;
}

struct view *scheduler_view(void)
{
	return scheduler.view;
}

int scheduler_moved(void)
{
	return scheduler.moved;
}

int scheduler_lost(void)
{
	return scheduler.lost;
}
