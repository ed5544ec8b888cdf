/* The work that the records show. Neither the nodes nor the background threads keep a list of their
 * own, so this is most of it. Left out is whatever waits for a timer, a client or a lost node, and
 * whatever comes again by itself. */
#include "api/barrier/barrier.h"

#include "api/handler.h"
#include "api/node/group_copies.h"
#include "api/node/group_strays.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "model/project/operation.h"
#include "model/volume/migration.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_snapshot.h"
#include "model/volume/volume_standby.h"
#include "sched/rollout.h"
#include "store/project/read.h"
#include "store/view_records.h"

typedef int work_finder(struct barrier_round *round, struct view_txn *t, struct err *e);

static struct str prefix_of(struct barrier_round *round, const char *kind)
{
	return round->account.n ? key_prefix(&round->a, kind, round->account)
	                        : arena_printf(&round->a, "%s/", kind);
}

static bool lives(const struct barrier_round *round, struct str node)
{
	for (const struct node *n = round->nodes.v; n < round->nodes.v + round->nodes.n; n++)
		if (str_eq(n->id, node))
			return !node_is_lost(n);
	return false;
}

/* --- containers --- */

static const char *container_work(const struct container *c)
{
	if (c->want == WANT_REMOVED)
		return "it is being removed";
	if (c->want != WANT_RUNNING)
		return "it is stopping";
	if (container_is_running(c))
		return c->move ? "it is leaving its node" : "its node has yet to apply a change";
	if (c->held || c->task.held || (c->status == STATUS_RESTARTING && c->gen == c->start_gen))
		return NULL;
	return "it is starting";
}

/* `work` walks the node's keys KEY_WORK. The containers of tasks count with their services. */
static int container_check_work(struct barrier_round *round, struct view_txn *t,
                                struct view_records *work, struct err *e)
{
	struct container c = { 0 };
	struct str account, revision;
	const char *text;
	int found;

	if (!str_cut(work->val, '/', &account, &revision))
		account = work->val;
	if (round->account.n && !str_eq(account, round->account))
		return 0;
	found = view_get(t, &work->a, key_make(&work->a, KEY_CONTAINER, account, work->name),
	                 container_fields, &c, e);
	if (found != 1 || container_settled(&c) || !lives(round, c.node) ||
	    (c.task.id.n && c.want == WANT_RUNNING && !container_is_running(&c)))
		return found < 0 ? -1 : 0;
	text = container_work(&c);
	if (text)
		barrier_note(round, account, "container", c.name, text);
	return 0;
}

static int find_containers(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	for (const struct node *n = round->nodes.v; n < round->nodes.v + round->nodes.n; n++) {
		auto_records work = view_keys(t, key_prefix(&round->a, KEY_WORK, n->id), e);

		while (!node_is_lost(n) && round->busy.n < BUSY_MAX && view_keys_next(&work))
			if (container_check_work(round, t, &work, e))
				return -1;
		if (work.failed)
			return -1;
	}
	return 0;
}

/* --- services --- */

static bool task_keeps_failing(const struct task *task)
{
	return task->goal == GOAL_RUN && task->state != TASK_RUNNING &&
	       (task->attempt > 1 || task->compose.restarts > 0);
}

static const char *task_work(const struct barrier_round *round, const struct service *s,
                             const struct task *task)
{
	if (task->reservation || !lives(round, task->node))
		return NULL;
	if (task_has_ended(task))
		return task_log_is_open(task) && !task->log_error.n &&
		                       agreed_now_ns() - task->changed.ns < LOG_PATIENCE_NS
		               ? "the log of a task is being stored"
		               : NULL;
	if (!task_is_live(task))
		return NULL;
	if (task->goal != GOAL_RUN)
		return "a task is stopping";
	if (task->state == TASK_PREPARING && !s->held.n)
		return "a task is starting";
	return task->state == TASK_STARTING && !task->paused ? "a task is not ready yet" : NULL;
}

static bool service_is_due(struct view_txn *t, struct arena *a, const struct service *s)
{
	struct str due;
	int64_t due_ns;

	return view_get_raw(t, a, key_make(a, KEY_SERVICE_DUE, s->account, s->id), &due, NULL) ==
	               1 &&
	       str_to_i64(due, &due_ns) && due_ns <= agreed_now_ns();
}

static int service_check_work(struct barrier_round *round, struct view_txn *t, struct arena *a,
                              const struct service *s, struct err *e)
{
	auto_records all =
		view_records(t, key_prefix(a, KEY_TASK, s->account, s->id), task_fields, e);
	const char *text = NULL;
	bool fails = false;
	struct task task;

	while (RECORDS_NEXT(&all, &task)) {
		fails |= task_keeps_failing(&task) && !task_has_ended(&task);
		text = text ?: task_work(round, s, &task);
	}
	if (fails)
		text = NULL;
	if (!text && service_is_due(t, a, s))
		text = "the scheduler has yet to take its next step";
	if (text)
		barrier_note(round, s->account, "service", s->spec.name, text);
	return all.failed ? -1 : 0;
}

static int find_services(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, prefix_of(round, KEY_SERVICE), service_fields, e);
	struct service s;

	while (round->busy.n < BUSY_MAX && RECORDS_NEXT(&all, &s))
		if (service_check_work(round, t, &all.a, &s, e))
			return -1;
	return all.failed ? -1 : 0;
}

/* --- the background work of the api roles --- */

static int find_operations(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	auto_records all = view_keys(t, prefix_of(round, KEY_OPERATION_REQUEST), e);

	while (view_keys_next(&all)) {
		struct str name = str_drop(all.key, STR(KEY_OPERATION_REQUEST "/").n);
		struct str account, project;
		struct operation op;
		int found;

		str_cut(name, '/', &account, &project);
		found = operation_get(object_tree_of(t, &all.a), account, project, 0,
		                      operation_head_fields, &op, e);
		if (found < 0)
			return -1;
		if (found && !operation_has_ended(&op) && !account_is_suspended_in(t, account))
			barrier_note(round, account, "project", project,
			             arena_printf(&all.a, "its %s is in the phase %s",
			                          operation_noun(op.kind),
			                          operation_phase_name(op.progress.phase))
			                     .p);
	}
	return all.failed ? -1 : 0;
}

static int find_moves(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, prefix_of(round, KEY_MIGRATION), migration_fields, e);
	struct migration m;

	while (RECORDS_NEXT(&all, &m))
		if (str_is(m.state, "running") && lives(round, m.source) && lives(round, m.target))
			barrier_note(round, m.account, m.volume.n ? "volume" : "container", m.name,
			             "it is moving to another node");
	return all.failed ? -1 : 0;
}

static int find_restores(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, prefix_of(round, KEY_RESTORE), volume_restore_fields, e);
	struct volume_restore it;

	while (RECORDS_NEXT(&all, &it))
		if (restore_is_running(&it) && !it.staged && lives(round, it.target))
			barrier_note(round, it.account, "volume", it.volume,
			             "it is being restored");
	return all.failed ? -1 : 0;
}

/* Only those that their owners have asked for. */
static int find_snapshots(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	auto_records all =
		view_records(t, prefix_of(round, KEY_SNAPSHOT_PLAN), snapshot_plan_fields, e);
	struct snapshot_plan plan;

	while (RECORDS_NEXT(&all, &plan)) {
		struct volume v = { 0 };

		if (plan.pending &&
		    view_get(t, &all.a, key_make(&all.a, KEY_VOLUME, plan.account, plan.volume),
		             volume_fields, &v, NULL) == 1 &&
		    lives(round, v.node))
			barrier_note(round, plan.account, "volume", plan.volume,
			             "a snapshot of it is being taken");
	}
	return all.failed ? -1 : 0;
}

/* Only the first update, since each later snapshot brings another. */
static int find_standbys(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, prefix_of(round, KEY_STANDBY), volume_standby_fields, e);
	struct volume_standby s;

	while (RECORDS_NEXT(&all, &s))
		if (s.wanted != s.done && !s.snapshot.n && !s.failures && lives(round, s.node))
			barrier_note(round, s.account, "volume", s.volume,
			             "its standby is being filled");
	return all.failed ? -1 : 0;
}

/* Blobs are repaired in groups that mix all accounts, so only operators wait for that. */
static int find_repairs(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	struct blob_groups groups;
	struct storage_view s;

	if (round->account.n)
		return 0;
	if (storage_view_read(t, &round->a, &s, e) || blob_groups_read(t, &round->a, &groups, e))
		return -1;
	for (const struct blob_group *g = groups.v; g < groups.v + groups.n; g++) {
		struct verdict v = placement_judge(&s.holders, &g->copies);

		if (g->blobs && !g->copies.expendable && v.readable && v.needs_copy) {
			barrier_note(round, STR_NONE, "object store", STR_NONE,
			             "objects are getting the copies that they lack");
			break;
		}
	}
	return 0;
}

static bool is_any_group_changing(const struct barrier_round *round, struct view_txn *t)
{
	for (const struct node *n = round->nodes.v; n < round->nodes.v + round->nodes.n; n++)
		if (n->former_group.n)
			return true;
	return view_count(t, STR(KEY_CHANGING_GROUP "/"));
}

/* Only its end. Until then it has moves, or waits for what cannot move. */
static int find_group_changes(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	const char *text = "its change of groups is about to end";
	struct group_survey s;
	int64_t copies_due;

	if (!is_any_group_changing(round, t))
		return 0;
	if (group_survey_begin(t, &round->a, &s, e) || group_survey_finish(t, &round->a, &s, e) ||
	    (copies_due = group_copies_due(t, &round->a, e)) < 0)
		return -1;
	if (copies_due)
		return 0;
	for (const struct node *n = s.nodes.v; n < s.nodes.v + s.nodes.n; n++)
		if (n->former_group.n && !round->account.n && !group_change_is_held_up(&s, n, NULL))
			barrier_note(round, STR_NONE, "node", n->name, text);
	for (const struct account *a = s.accounts.v; a < s.accounts.v + s.accounts.n; a++)
		if (a->former_group.n && (!round->account.n || str_eq(round->account, a->login)) &&
		    !group_change_is_held_up(&s, NULL, a))
			barrier_note(round, a->login, "account", a->login, text);
	return 0;
}

int barrier_read_records(struct barrier_round *round, struct view_txn *t, struct err *e)
{
	static work_finder *const finders[] = {
		find_operations, find_moves,    find_restores,   find_snapshots,    find_standbys,
		find_repairs,    find_services, find_containers, find_group_changes
	};

	for (size_t i = 0; i < sizeof finders / sizeof *finders; i++)
		if (finders[i](round, t, e))
			return -1;
	return 0;
}
