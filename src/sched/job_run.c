#include "sched/job_run.h"

#include "sched/cron.h"

#include <sys/param.h>

static void run_begin(struct service *s, int64_t now_ns)
{
	s->iteration++;
	s->run.state = RUN_ACTIVE;
	s->run.began.ns = now_ns;
	s->run.ended.ns = 0;
}

void job_deployed(struct service *s, int64_t now_ns)
{
	if (!s->spec.schedule.n) {
		s->run = (struct job_run){ 0 };
		run_begin(s, now_ns);
	} else if (!str_eq(s->spec.schedule, s->previous.schedule) ||
	           !str_eq(s->spec.zone, s->previous.zone)) {
		s->run.next.ns = 0;
	}
}

static bool has_failed(const struct service *s, const struct task *t)
{
	return t->iteration == s->iteration &&
	       (t->faulty || (t->state > TASK_COMPLETE && t->state != TASK_SHUTDOWN));
}

static void failure_note(struct arena *a, const struct rollout *r)
{
	const struct task *last = NULL;

	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++)
		if (has_failed(r->service, t) && (!last || t->serial > last->serial))
			last = t;
	/* A task that this plan has added has no id yet. */
	if (last && !last->id.n)
		r->service->run.error = last->error;
	else if (last)
		r->service->run.error = arena_printf(a, "task %.*s failed: %.*s", STR_ARG(last->id),
		                                     STR_ARG(last->error));
}

/* Returns whether a task runs or is about to. One that waits for a restart or for room does not
 * hold up the next run. */
static bool run_follow(struct arena *a, const struct rollout *r, struct task *const *newest,
                       size_t count)
{
	struct service *s = r->service;
	bool busy = false, open = false, failing = false, failed = false;
	int64_t ended_ns = s->run.began.ns;

	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		ended_ns = MAX(ended_ns, t->changed.ns);
		if (task_has_ended(t) || (t->state == TASK_PENDING && t->goal != GOAL_RUN))
			continue;
		open = true;
		busy |= t->state != TASK_PENDING || !(t->attempt || t->refusals);
		failing |= t->iteration == s->iteration && t->attempt >= FAILING_ATTEMPTS &&
		           !s->spec.restart.max_attempts;
	}
	for (size_t i = 0; i < count; i++)
		failed |= has_failed(s, newest[i]);
	if (open) {
		s->run.state = failing ? RUN_FAILING : RUN_ACTIVE;
		s->run.ended.ns = 0;
	} else {
		s->run.state = failed ? RUN_FAILED : RUN_SUCCEEDED;
		s->run.ended.ns = s->run.ended.ns ?: ended_ns;
	}
	if (s->run.state == RUN_SUCCEEDED)
		s->run.error = STR_NONE;
	else if (s->run.state != RUN_ACTIVE)
		failure_note(a, r);
	return busy;
}

static void schedule_follow(struct arena *a, struct rollout *r, const struct cron *cron, bool busy)
{
	struct job_run *run = &r->service->run;
	int64_t now = r->now_ns, ahead = run->began.ns - now;
	int64_t latest =
		cron_next(cron, ahead > 0 && ahead <= SET_BACK_MAX_NS ? run->began.ns : now);

	if (ahead > SET_BACK_MAX_NS && job_run_is_open(run)) {
		run->began.ns = now;
		r->due_ns = now; /* the next plan counts its timeout from here */
	}
	if (!run->next.ns || run->next.ns > latest)
		run->next.ns = latest;
	if (run->next.ns > now) {
		r->due_ns = MIN(r->due_ns ?: INT64_MAX, run->next.ns);
	} else if (!busy) {
		int64_t in_step = cron_next(cron, run->next.ns);

		run->next.ns = in_step > now ? in_step : latest;
		if (job_run_is_open(run)) /* its retries are cut short */
			failure_note(a, r);
		run_begin(r->service, now);
		r->step_count = 0; /* they were planned for the previous run */
		r->due_ns = now;
	}
}

void job_plan(struct arena *a, struct rollout *r, struct task *const *newest, size_t count)
{
	const struct service *s = r->service;
	bool busy = !job_is_between_runs(s) && run_follow(a, r, newest, count);
	struct cron cron;

	if (s->spec.schedule.n && cron_parse(s->spec.schedule, s->spec.zone, &cron, NULL) == 0)
		schedule_follow(a, r, &cron, busy);
}
