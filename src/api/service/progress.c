/* What `triton service wait` waits for. See services.h. */
#include "api/problem/problems.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/map.h"
#include "model/door/route_labels.h"
#include "model/project/deploy.h"
#include "sched/compose.h"
#include "sched/job_run.h"
#include "sched/rerun.h"

#include <sys/param.h>

/* A task that fails later than this after it was ready is not taken for part of a crash loop. */
#define SHORT_LIFE_NS NS_PER_MINUTE

/* What the tasks of a service show. */
struct survey {
	struct service_counts counts;
	int64_t finished;             /* slots */
	struct str obstacle, failure; /* of a task that waits; of the newest that has failed */
	bool moving, crashing, stopping;
	bool retrying; /* a task waits to take the place of one that has failed */
	bool held;     /* a task may not start yet */
};

/* The task of a global service stays with a lost node that has its volume. It gets the new version
 * when that node is back, and no deploy waits for that. */
static void tasks_drop_absent(struct view_txn *t, struct arena *a, struct tasks *all)
{
	size_t kept = 0;

	for (size_t i = 0; i < all->n; i++) {
		struct node n = { 0 };

		view_get(t, a, key_make(a, KEY_NODE, all->v[i].node), node_fields, &n, NULL);
		if (!str_is(n.state, "lost"))
			all->v[kept++] = all->v[i];
	}
	all->n = kept;
}

/* Returns on how many nodes a global service should run. That includes those where its task has
 * ended and has no successor, yet or for good. */
static int64_t global_slots(const struct tasks *all)
{
	struct map nodes = { 0 };
	int64_t count;

	for (const struct task *t = all->v; t < all->v + all->n; t++)
		if (t->state != TASK_ORPHANED &&
		    (t->goal == GOAL_RUN || (t->goal == GOAL_SHUTDOWN && t->faulty)))
			map_put(&nodes, t->node, &nodes);
	count = (int64_t)nodes.n;
	map_release(&nodes);
	return count;
}

static bool is_newest_of_slot(const struct tasks *all, const struct task *task)
{
	for (const struct task *t = all->v; t < all->v + all->n; t++)
		if (t->serial > task->serial && t->slot == task->slot &&
		    (t->slot || str_eq(t->node, task->node)))
			return false;
	return true;
}

int64_t service_finished_slots(const struct service *s, const struct tasks *all)
{
	const struct service_spec *spec = &s->spec;
	int64_t count = 0;

	if (!pairs_get(&spec->labels, STR(LABEL_DEPLOY_SERVICE)) || mode_is_job(spec->mode) ||
	    spec->restart.condition == RESTART_ANY || spec->ports.n || spec->route_timeout_s ||
	    route_labels_present(&spec->labels))
		return 0;
	for (const struct task *t = all->v; t < all->v + all->n; t++)
		count += t->state == TASK_COMPLETE && t->goal == GOAL_RUN &&
		         str_eq(t->template, spec->template) && is_newest_of_slot(all, t);
	return count;
}

/* Returns for how long the task before this one in its slot was ready, or 0. */
static int64_t predecessor_life_ns(const struct tasks *all, const struct task *task)
{
	const struct task *last = NULL;

	for (const struct task *t = all->v; t < all->v + all->n; t++)
		if (t->serial < task->serial && t->slot == task->slot &&
		    (t->slot || str_eq(t->node, task->node)) && (!last || t->serial > last->serial))
			last = t;
	return last && last->ready.ns ? last->changed.ns - last->ready.ns : 0;
}

/* The tasks of a crash loop may each outlive the monitor period. So from a slot's second restart
 * on, that period begins at the age at which the last task failed. */
static bool is_proven(const struct service *s, const struct tasks *all, const struct task *task)
{
	int64_t beyond_ns = agreed_now_ns() - task->ready.ns - s->spec.update.monitor_ns, life_ns;

	if (!task->serving || task->state != TASK_RUNNING ||
	    (task->health == HEALTH_BAD && !s->spec.compose) || beyond_ns < 0)
		return false;
	if (task->attempt + task->compose.crashes.count < 2 || beyond_ns >= SHORT_LIFE_NS)
		return true;
	life_ns = task->compose.crashes.count ? task->compose.crashes.ran_ms * NS_PER_MS
	                                      : predecessor_life_ns(all, task);
	return life_ns > SHORT_LIFE_NS || beyond_ns >= life_ns;
}

/* One grace period is for its requests, and one for its process. */
static bool is_stopping(const struct service *s, const struct task *task)
{
	return task->goal != GOAL_RUN && !task_has_ended(task) &&
	       agreed_now_ns() - task->draining.ns <
	               2 * MAX(s->spec.grace_ns, s->previous.grace_ns);
}

/* A project's task stays when it crashes or is unhealthy. One that may be migrating its data has
 * not failed yet. */
static bool is_failing_in_place(const struct service *s, const struct task *task)
{
	if (!s->spec.compose || task->serving || !str_eq(task->template, s->spec.template))
		return false;
	return (task->health == HEALTH_BAD && !task->compose.activity) ||
	       (task->state == TASK_PREPARING && compose_is_in_crash_loop(task, agreed_now_ns()));
}

static int survey(struct view_txn *t, struct arena *a, const struct service *s, struct survey *out,
                  struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	int64_t failed = 0;
	struct str failure = STR_NONE, obstacle = STR_NONE, port = STR_NONE;
	struct tasks all;

	if (service_tasks(&scratch, t, s, &all, e))
		return -1;
	if (s->spec.mode == MODE_GLOBAL)
		tasks_drop_absent(t, &scratch, &all);
	*out = (struct survey){ .counts = service_count(t, s, &all),
		                .finished = service_finished_slots(s, &all) };
	if (s->spec.mode == MODE_GLOBAL)
		out->counts.desired = global_slots(&all);
	for (struct task *task = all.v; task < all.v + all.n; task++) {
		if (task_has_ended(task) && task->error.n && task->serial > failed) {
			failed = task->serial;
			failure = task->error;
		}
		out->stopping |= is_stopping(s, task);
		if (task_has_ended(task) || task->goal != GOAL_RUN)
			continue;
		out->moving |= !is_proven(s, &all, task);
		out->held |= s->held.n && task_is_about_to_start(task);
		out->crashing |= task->state == TASK_PENDING && task->attempt >= FAILING_ATTEMPTS &&
		                 !s->spec.restart.max_attempts;
		out->retrying |= task->state == TASK_PENDING && task->attempt;
		out->crashing |= is_failing_in_place(s, task);
		if (task_diagnose(t, &scratch, task, e))
			return -1;
		if (!task->error.n && task->compose.crashes.count && !is_proven(s, &all, task))
			task->error = arena_printf(&scratch, "it has exited with status %lld",
			                           (long long)task->compose.crashes.exit_code);
		obstacle = obstacle.n ? obstacle : task->error;
		if (!port.n && task_port_diagnose(t, &scratch, task, &port, e))
			return -1;
	}
	out->failure = arena_str(a, failure);
	out->obstacle = arena_str(a, out->held ? s->held : obstacle.n ? obstacle : port);
	return 0;
}

static void describe_job(const struct service *s, const struct survey *seen,
                         struct service_progress *p)
{
	/* A job of an earlier release has no state until its next step. */
	int64_t state = s->run.state || s->spec.schedule.n ? s->run.state : RUN_ACTIVE;

	p->state = str_of(run_state_name(state));
	if (state == RUN_ACTIVE && !seen->counts.running && (seen->obstacle.n || seen->retrying))
		p->state = STR("starting");
	p->settled = state != RUN_ACTIVE;
	p->failed = state == RUN_FAILING || state == RUN_FAILED;
	p->message = p->failed ? s->run.error : seen->obstacle;
	if (!p->message.n && seen->retrying)
		p->message = seen->failure;
	if (state == RUN_SUCCEEDED && s->spec.mode == MODE_REPLICATED_JOB && !s->spec.replicas) {
		p->state = STR("idle");
		p->message = STR("it has no task to run");
	}
	p->last_run = s->run.began;
	p->next_run.ns = s->spec.schedule.n ? s->run.next.ns : 0;
}

/* Its runs are repeated until one succeeds, so it does not settle, even once it has failed. */
static void describe_rerun(const struct service *s, const struct survey *seen,
                           struct service_progress *p)
{
	p->failed = s->rerun.overdue;
	p->due_for = str_is(s->held, RERUN_AWAITS_START) ? STR_NONE : s->rerun.volume;
	p->state = p->failed              ? str_of(run_state_name(RUN_FAILED))
	           : seen->counts.running ? str_of(run_state_name(RUN_ACTIVE))
	                                  : STR("starting");
	p->message = p->failed ? rerun_failure(s, seen->obstacle) : seen->obstacle;
	p->last_run = s->run.began;
}

/* With `due`, the planner may yet replace a task that has ended. */
static void describe_service(struct arena *a, const struct service *s, const struct survey *seen,
                             bool due, struct service_progress *p)
{
	int64_t update = s->status.state;
	bool rolling = update == UPDATE_RUNNING || update == ROLLBACK_RUNNING;
	bool lacking = seen->counts.running + seen->finished < seen->counts.desired;
	struct str cause = seen->obstacle;

	if (!rolling && update != UPDATE_NONE && update != UPDATE_COMPLETED) {
		p->state = str_of(update_state_name(update));
		p->message = s->status.message;
		p->settled = p->failed = true;
		return;
	}
	if (s->stop_phase == STOP_WAITS) {
		p->state = STR("stopping");
		p->message = STR("it stops after the services that depend on it");
		p->stopping = true;
		return;
	}
	if (!rolling && seen->finished && seen->finished >= seen->counts.desired) {
		p->state = STR("failed");
		p->message = STR("it has ended with status 0");
		p->settled = p->failed = p->finished = true;
		return;
	}
	p->failed = (seen->held ? s->rerun.overdue : seen->crashing) ||
	            (lacking && !rolling && !seen->moving && !due);
	p->settled = p->failed || !(rolling || lacking || seen->moving);
	p->state = str_of(p->failed    ? "failed"
	                  : rolling    ? update_state_name(update)
	                  : p->settled ? "running"
	                               : "starting");
	if (p->settled && s->spec.scale.max && !s->spec.replicas)
		p->state = STR("sleeping");
	if (p->failed && !(s->spec.compose && cause.n))
		cause = seen->failure;
	p->message =
		arena_printf(a, "%lld of %lld tasks run%s%.*s", (long long)seen->counts.running,
	                     (long long)seen->counts.desired, cause.n ? ": " : "", STR_ARG(cause));
}

int service_progress_read(struct view_txn *t, struct arena *a, const struct service *s,
                          struct service_progress *out, struct err *e)
{
	bool due = view_count(t, key_make(a, KEY_SERVICE_DUE, s->account, s->id)) != 0;
	struct survey seen;

	*out = (struct service_progress){ .name = s->spec.name,
		                          .stack = pairs_value(&s->spec.labels, LABEL_STACK),
		                          .schedule = s->spec.schedule,
		                          .zone = s->spec.zone };
	if (survey(t, a, s, &seen, e))
		return -1;
	out->compose = s->spec.compose;
	out->stopping = seen.stopping;
	out->held = seen.held && !s->rerun.overdue;
	if (rerun_is_due(s))
		describe_rerun(s, &seen, out);
	else if (mode_is_job(s->spec.mode))
		describe_job(s, &seen, out);
	else
		describe_service(a, s, &seen, due, out);
	return 0;
}
