#include "sched/rerun.h"

#include "base/find.h"
#include "model/project/deploy.h"
#include "model/project/project.h"
#include "sched/compose.h"
#include "sched/job_run.h"

#include <sys/param.h>

#define BACKOFF_MAX_NS (5 * NS_PER_MINUTE)
#define POLL_MIN_NS    (100 * NS_PER_MS)
#define POLL_PART      16                   /* of the time for which it has been due */
#define STARTED_NS     (30 * NS_PER_SECOND) /* then a task will do whose health is not awaited */

bool service_runs_once(const struct service_spec *spec)
{
	return mode_is_job(spec->mode) && !spec->schedule.n;
}

/* A job with `scale: 0` may run no task at a time. */
bool service_is_migration(const struct service_spec *spec)
{
	return service_runs_once(spec) && pairs_get(&spec->labels, STR(LABEL_DEPLOY_FOR)) &&
	       service_project(spec).n && (spec->mode == MODE_GLOBAL_JOB || spec->max_concurrent);
}

/* --- becoming due --- */

/* A time that has not come yet was taken from a wrong clock. */
bool rerun_is_needless(const struct service *job, int64_t taken_ns, int64_t now_ns)
{
	int64_t done_ns = job->rerun.done.ns;

	if (rerun_is_due(job) ||
	    (job_run_is_open(&job->run) && (job->spec.replicas || mode_is_global(job->spec.mode))))
		return false;
	return done_ns && done_ns < taken_ns && taken_ns <= now_ns;
}

void rerun_begin(struct service *job, struct str volume, int64_t now_ns)
{
	job->rerun = (struct job_rerun){ .due.ns = now_ns, .volume = volume };
	job_deployed(job, now_ns);
}

void rerun_renew(struct service *job)
{
	job->rerun = (struct job_rerun){ .due = job->rerun.due, .volume = job->rerun.volume };
}

struct str rerun_failure(const struct service *job, struct str obstacle)
{
	if (job->run.error.n || job->rerun.error.n)
		return job->run.error.n ? job->run.error : job->rerun.error;
	return obstacle.n ? obstacle : STR("it takes too long");
}

/* --- who waits for whom --- */

static bool holds_others(const struct service *job)
{
	return rerun_is_due(job) &&
	       !(job->rerun.overdue && compose_has_rule(&job->spec, RULE_OPTIONAL));
}

/* A migration that is due also waits for an overdue one, since it builds on that one's work. */
const struct service *rerun_awaited(struct arena *a, const struct services *project,
                                    const struct service *s)
{
	LIST_OF(const struct service *) queue = { 0 };
	bool *seen = arena_new_n(a, bool, project->n);

	ARENA_APPEND(a, &queue, s);
	for (size_t i = 0; i < queue.n; i++) {
		struct str rest = pairs_value(&queue.v[i]->spec.labels, LABEL_DEPLOY_AFTER), name;

		while (rest.n && str_next(&rest, ',', &name)) {
			const struct service *job = FIND_BY(project, spec.name, name);

			if (!job || seen[job - project->v] || str_eq(job->id, s->id) ||
			    !service_runs_once(&job->spec))
				continue;
			if (rerun_is_due(s) ? rerun_is_due(job) : holds_others(job))
				return job;
			seen[job - project->v] = true;
			ARENA_APPEND(a, &queue, job);
		}
	}
	return NULL;
}

/* A service without Compose's rules has no label that would tell. */
static bool awaits_health(const struct service *job, const struct service *other)
{
	return !job->spec.compose ||
	       str_lists(pairs_value(&job->spec.labels, LABEL_DEPLOY_AWAITS), ',',
	                 pairs_value(&other->spec.labels, LABEL_DEPLOY_SERVICE));
}

bool rerun_waits_for(const struct service *job, const struct service *other,
                     const struct tasks *tasks, int64_t now_ns)
{
	bool rolls =
		other->status.state == UPDATE_RUNNING || other->status.state == ROLLBACK_RUNNING;
	bool comes = false, has_finished = false;

	if (compose_has_rule(&other->spec, RULE_OPTIONAL) || service_sleeps(other))
		return false;
	if (mode_is_job(other->spec.mode))
		return service_runs_once(&other->spec) && job_run_is_open(&other->run);
	for (const struct task *t = tasks->v; t < tasks->v + tasks->n; t++) {
		has_finished |= t->state == TASK_COMPLETE || t->compose.final;
		if (t->goal != GOAL_RUN || task_has_ended(t))
			continue;
		comes = true;
		if (t->state < TASK_STARTING ||
		    (rolls && !str_eq(t->template, other->spec.template)))
			continue;
		if ((t->state == TASK_RUNNING && t->serving) ||
		    (!awaits_health(job, other) && now_ns >= t->started.ns + STARTED_NS))
			return false;
	}
	return comes || !has_finished;
}

/* --- its runs --- */

struct run_tasks {
	bool any_complete, any_running;
	int64_t restarts; /* the most in one slot */
};

static struct run_tasks run_tasks_of(const struct rollout *r)
{
	struct run_tasks out = { 0 };

	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		if (t->iteration != r->service->iteration)
			continue;
		out.any_complete |= t->state == TASK_COMPLETE;
		out.any_running |= t->state == TASK_STARTING || t->state == TASK_RUNNING;
		out.restarts = MAX(out.restarts, t->attempt);
	}
	return out;
}

static void plan_again_by(struct rollout *r, int64_t when_ns)
{
	r->due_ns = MIN(r->due_ns ?: INT64_MAX, when_ns);
}

static void run_repeat(struct rollout *r, int64_t restarts)
{
	struct job_rerun *it = &r->service->rerun;

	it->failures += restarts + 1;
	it->error = r->service->run.error;
	it->not_before.ns = r->now_ns + MIN(NS_PER_SECOND << MIN(it->failures, 16), BACKOFF_MAX_NS);
	job_deployed(r->service, r->now_ns);
	plan_again_by(r, r->now_ns);
}

/* Returns for how long a condition has held, whose beginning `since` remembers. */
static int64_t lasted_ns(struct field_time *since, bool holds, int64_t now_ns)
{
	since->ns = holds ? MIN(since->ns ?: now_ns, now_ns) : 0;
	return holds ? now_ns - since->ns : 0;
}

static void patience_follow(struct rollout *r, const struct rerun_facts *facts,
                            struct run_tasks tasks)
{
	struct job_rerun *it = &r->service->rerun;
	bool counts = !facts->timeless && !r->suspended;
	bool is_stuck = counts && !tasks.any_running && !facts->awaited;

	it->overdue |= lasted_ns(&it->holding_since, counts, r->now_ns) >= RERUN_HOLD_MAX_NS;
	it->overdue |= lasted_ns(&it->stuck_since, is_stuck, r->now_ns) >= RERUN_STUCK_NS;
	it->overdue |= it->failures + tasks.restarts >= RERUN_FAILURES ||
	               (facts->awaited && facts->awaited->rerun.overdue);
}

/* Whatever holds it is in other records, whose changes do not make it due. So it looks again, less
 * and less often. */
static void next_look_plan(struct rollout *r)
{
	struct job_rerun *it = &r->service->rerun;
	int64_t pause_ns = MAX((r->now_ns - it->due.ns) / POLL_PART, POLL_MIN_NS);

	it->not_before.ns = MIN(it->not_before.ns, r->now_ns + BACKOFF_MAX_NS);
	plan_again_by(r, it->not_before.ns > r->now_ns ? it->not_before.ns
	                                               : r->now_ns + MIN(pause_ns, RETRY_MAX_NS));
}

/* A run without a task succeeds too, but does no work. */
bool rerun_plan(struct rollout *r, const struct rerun_facts *facts)
{
	struct service *s = r->service;
	struct run_tasks tasks = run_tasks_of(r);
	bool has_succeeded = s->run.state == RUN_SUCCEEDED;

	if (has_succeeded && facts->was_open && tasks.any_complete) {
		if (rerun_is_due(s))
			plan_again_by(r, r->now_ns); /* it may have no slots any more */
		s->rerun = (struct job_rerun){ .done.ns = r->now_ns };
		return true;
	}
	if (!rerun_is_due(s)) {
		if (has_succeeded && !s->rerun.done.ns)
			s->rerun.done = s->run.ended;
		return false;
	}
	if (s->run.state == RUN_FAILED) {
		run_repeat(r, tasks.restarts);
		tasks.restarts = 0;
	}
	patience_follow(r, facts, tasks);
	if (!r->suspended)
		next_look_plan(r);
	return false;
}
