/* The stages of a node's shutdown, and what they do about its tasks and containers. */
#include "store/node/shutdown.h"

#include "base/find.h"
#include "base/map.h"
#include "codec/rec.h"
#include "model/node/node_kind.h"
#include "store/container/vacate.h"
#include "store/record.h"
#include "store/service/task.h"
#include "store/service/task_files.h"
#include "store/volume/places.h"

#include <errno.h>

#define ROUND_BYTES (256 << 10) /* of writes; the rest is left to the next command */

void shutdown_await(struct shutdown *s, const char *kind, struct str account, struct str name)
{
	if (!s->progress.waiting++)
		s->progress.example = arena_printf(s->c->a, "%s %.*s of %.*s", kind, STR_ARG(name),
		                                   STR_ARG(account));
}

struct command_env shutdown_env(const struct shutdown *s, struct str account)
{
	struct command_env env = *s->c;

	env.account = account;
	env.node = STR("");
	env.from_worker = false;
	return env;
}

/* --- the node --- */

static struct str absence_key(struct command_env *c, struct str node)
{
	return key_make(c->a, KEY_ABSENCE, node);
}

/* The state does not say which managers vote, so this assumes that those away do. */
static bool quorum_may_end(const struct nodes *all)
{
	size_t managers = 0, away = 0;

	for (const struct node *n = all->v; n < all->v + all->n; n++) {
		managers += node_is_manager(n) && n->server;
		away += node_is_manager(n) && n->server && node_is_away(n);
	}
	return away && (2 * away >= managers || away > 2);
}

static int record_absences(struct shutdown *s, struct err *e)
{
	struct nodes all = { 0 };
	bool everybody;

	if (nodes_list(s->c, &all, e))
		return -1;
	everybody = node_is_manager(&s->node) && quorum_may_end(&all);
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		bool absent = n->shutdown || (everybody && !node_is_away(n));

		if (absent && txn_put_raw(s->c->t, absence_key(s->c, n->id), STR(""), e))
			return -1;
	}
	return 0;
}

static int announce(struct shutdown *s, struct str key, struct err *e)
{
	s->node.shutdown = true;
	if (txn_put(s->c->t, key, node_fields, &s->node, e) || record_absences(s, e))
		return -1;
	return place_node_changed(s->c, &s->node, e) ?: node_event(s->c, &s->node, "shutdown", e);
}

static int set_state(struct command_env *c, const struct node *n, const char *state, struct err *e)
{
	struct node_update q = { .id = n->id, .state = str_of(state) };

	return cmd_node_state(c, &q, &(struct str){ 0 }, e);
}

/* --- tasks --- */

struct task_scan {
	struct shutdown *s;
	struct tasks here;   /* on the node */
	struct map starting; /* slots with a task that is about to run elsewhere */
	struct map refused;  /* slots with a task that no node takes */
	struct err *e;
};

static struct str slot_name(struct arena *a, const struct task *t)
{
	return arena_printf(a, "%.*s.%lld", STR_ARG(t->service), (long long)t->slot);
}

static int classify_tasks(struct task_scan *scan)
{
	struct command_env *c = scan->s->c;
	auto_scan all = scan_all(c, STR(KEY_TASK "/"), task_fields, scan->e);
	struct task t;

	while (SCAN_NEXT(&all, &t))
		if (str_eq(t.node, scan->s->node.id)) {
			rec_copy(c->a, task_fields, &t, &t);
			ARENA_APPEND(c->a, &scan->here, t);
		} else if (t.goal == GOAL_RUN && t.state == TASK_PENDING && t.refusals && !t.fits) {
			map_put(&scan->refused, slot_name(&all.scratch, &t), scan);
		} else if (t.goal == GOAL_RUN && t.state < TASK_RUNNING && !t.attempt &&
		           !t.compose.crashes.count && !place_lost(c, t.node)) {
			map_put(&scan->starting, slot_name(&all.scratch, &t), scan);
		}
	return all.rc;
}

/* Returns 1 if the stage waits for the task, 0 if not, or -1. */
typedef int task_stage_fn(struct task_scan *scan, struct task *t);

/* A replacement may need this node's copy of the image, and the next node may go right after. */
static int replace(struct task_scan *scan, struct task *t)
{
	struct str slot = slot_name(scan->s->c->a, t);

	if (!task_is_live(t))
		return t->state == TASK_SHUTDOWN && map_get(&scan->starting, slot);
	return t->goal != GOAL_RUN || (!t->anchored && !map_get(&scan->refused, slot));
}

/* A dependent on this node stops first. If that stays with its data, `t` stays as long, and the
 * node stops both. */
static int drain(struct task_scan *scan, struct task *t)
{
	struct services dependents;
	bool waits = false;

	if (!task_is_live(t) || t->goal != GOAL_RUN)
		return task_is_live(t);
	if (t->anchored)
		return 0;
	if (task_dependents(scan->s->c, t, &dependents, scan->e))
		return -1;
	for (const struct task *it = scan->here.v; it < scan->here.v + scan->here.n; it++) {
		if (!task_is_live(it) || !FIND_BY(&dependents, id, it->service))
			continue;
		if (it->anchored && it->goal == GOAL_RUN)
			return 0;
		waits = true;
	}
	if (waits)
		return 1;
	t->goal = GOAL_SHUTDOWN;
	t->draining.ns = scan->s->c->now_ns;
	return task_save_and_wake(scan->s->c, t, scan->e) ?: 1;
}

static int withdraw(struct task_scan *scan, struct task *t)
{
	if (!task_is_live(t))
		return 0;
	return task_withdraw(scan->s->c, t, scan->e) ?: task_has_requests(scan->s->c, t);
}

/* If serve was killed during the shutdown, a task that was withdrawn may never have stopped. */
static int reinstate(struct task_scan *scan, struct task *t)
{
	if (!task_is_live(t) || t->goal != GOAL_RUN || !t->draining.ns)
		return 0;
	t->draining.ns = 0;
	return task_save_and_wake(scan->s->c, t, scan->e);
}

/* After `max_bytes` of writes, the other tasks are only waited for. */
static int each_task(struct shutdown *s, task_stage_fn *fn, size_t max_bytes, struct err *e)
{
	struct task_scan scan = { .s = s, .e = e };
	size_t written = txn_set(s->c->t).n;
	int rc = classify_tasks(&scan);

	for (struct task *t = scan.here.v; rc >= 0 && t < scan.here.v + scan.here.n; t++) {
		rc = txn_set(s->c->t).n - written < max_bytes ? fn(&scan, t) : 1;
		if (rc > 0)
			shutdown_await(s, "task", t->account, t->id);
	}
	map_release(&scan.starting);
	map_release(&scan.refused);
	return rc < 0 ? -1 : 0;
}

/* Only a quorum puts a task into the rotation. So the manager that takes it away waits until the
 * tasks that have moved with their volumes are ready. */
static int await_moved_tasks(struct shutdown *s, struct err *e)
{
	auto_scan all = scan_all(s->c, STR(KEY_TASK "/"), task_fields, e);
	struct nodes nodes = { 0 };
	struct task t;

	if (nodes_list(s->c, &nodes, e))
		return -1;
	if (!node_is_manager(&s->node) || !quorum_may_end(&nodes))
		return 0;
	while (SCAN_NEXT(&all, &t)) {
		const struct node *on = FIND_BY(&nodes, id, t.node);

		if (t.anchored && t.goal == GOAL_RUN && t.state < TASK_RUNNING && !t.attempt &&
		    on && !node_is_away(on))
			shutdown_await(s, "task", t.account, t.id);
	}
	return all.rc;
}

/* --- other containers --- */

static int move_containers(struct shutdown *s, struct err *e)
{
	size_t until = txn_set(s->c->t).n + ROUND_BYTES;
	struct containers all;

	if (containers_on(s->c, s->node.id, &all, e))
		return -1;
	for (const struct container *ct = all.v; ct < all.v + all.n; ct++) {
		struct container_move q = { .id = ct->id,
			                    .account = ct->account,
			                    .node = ct->node };
		struct command_env env = shutdown_env(s, ct->account);
		bool moves = ct->move || txn_set(s->c->t).n >= until;
		struct err refusal;

		if (ct->task.id.n ? !task_moves_alone(command_state(&env), ct)
		                  : !container_moves(ct))
			continue;
		if (moves || command_nest(&env, CMD_CONTAINER_MOVE, container_move_fields, &q, NULL,
		                          &refusal) == 0)
			shutdown_await(s, "container", ct->account, ct->name);
	}
	return 0;
}

/* --- the command --- */

static int advance(struct shutdown *s, int64_t stage, struct err *e)
{
	switch (stage) {
	case SHUTDOWN_REPLACE:
		return each_task(s, replace, ROUND_BYTES, e);
	case SHUTDOWN_DRAIN:
		return each_task(s, drain, ROUND_BYTES, e);
	case SHUTDOWN_MOVE:
		return shutdown_move_volumes(s, e) ?: move_containers(s, e) ?: await_moved_tasks(s, e);
	case SHUTDOWN_WITHDRAW:
		return each_task(s, withdraw, ROUND_BYTES, e);
	case SHUTDOWN_SNAPSHOT:
		return vacating_abort(s->c, s->node.id, e) ?: shutdown_snapshot_volumes(s, e);
	case SHUTDOWN_LEAVE:
		return vacating_abort(s->c, s->node.id, e) ?: set_state(s->c, &s->node, "lost", e) ?: shutdown_leave_volumes(s, e);
	default:
		return err_set(e, EINVAL, "unknown stage %lld of a shutdown", (long long)stage);
	}
}

COMMAND(cmd_node_shutdown)
{
	const struct node_shutdown *q = in;
	struct str key = key_make(c->a, KEY_NODE, c->node);
	struct shutdown s = { .c = c };

	if (record_load(c, key, node_fields, &s.node, e, "No such node: %.*s", STR_ARG(c->node)))
		return -1;
	if (!s.node.shutdown && announce(&s, key, e))
		return -1;
	if (!str_is(s.node.state, "lost") && advance(&s, q->stage, e))
		return -1;
	*result = rec_encode_arena(c->a, shutdown_progress_fields, &s.progress);
	return 0;
}

/* --- the node's return --- */

int shutdown_forget(struct command_env *c, struct str node, struct err *e)
{
	if (txn_del(c->t, absence_key(c, node), e))
		return -1;
	return txn_del_all(c->t, key_prefix(c->a, KEY_HANDOVER, node), e);
}

int shutdown_end(struct command_env *c, const struct node *n, struct err *e)
{
	struct nodes all = { 0 };

	if (str_is(n->state, "lost") ? set_state(c, n, "up", e) : node_event(c, n, "up", e))
		return -1;
	if (each_task(&(struct shutdown){ .c = c, .node = *n }, reinstate, SIZE_MAX, e))
		return -1;
	if (shutdown_forget(c, n->id, e) || nodes_list(c, &all, e))
		return -1;
	return quorum_may_end(&all) ? txn_put_raw(c->t, absence_key(c, n->id), STR(""), e) : 0;
}

COMMAND(cmd_node_present)
{
	const struct by_id *q = in;
	struct nodes all = { 0 };

	if (nodes_list(c, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (n->shutdown && (str_eq(n->id, q->id) || !str_is(n->state, "lost")))
			return err_set(e, EAGAIN, "node %.*s is shutting down", STR_ARG(n->name));
	return shutdown_forget(c, q->id, e);
}
