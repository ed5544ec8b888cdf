/* The runs of a job: how the present one stands, and when its schedule begins the next. This is the
 * last part of each plan (sched/rollout.h). Pure.
 *
 * The transaction that begins a run also stores the time of the next, so no leader repeats one. A
 * run that cannot begin in time, because the previous one lasts or there is no leader, begins as
 * soon as it can, and stands for all that were missed. */
#ifndef SCHED_JOB_RUN_H
#define SCHED_JOB_RUN_H

#include "sched/rollout.h"

/* A slot that is restarted without a limit counts as failing after so many restarts. */
#define FAILING_ATTEMPTS 3

/* If the time is set back by up to this much, nothing runs again. Beyond it, the earlier time is
 * taken to have been wrong. The value is cron's. */
#define SET_BACK_MAX_NS (3 * NS_PER_HOUR)

static inline bool job_is_between_runs(const struct service *s)
{
	return s->spec.schedule.n && !job_run_is_open(&s->run);
}

/* When the present run is ended for taking too long; 0: never. */
static inline int64_t job_deadline(const struct service *s)
{
	return s->spec.timeout_ns && job_run_is_open(&s->run) ? s->run.began.ns + s->spec.timeout_ns
	                                                      : 0;
}

/* Call it when a job is created, and when its spec has replaced s->previous. */
void job_deployed(struct service *s, int64_t now_ns);

/* `newest` has the newest task of each slot. It may change r->due_ns and drop r->steps. */
void job_plan(struct arena *a, struct rollout *r, struct task *const *newest, size_t count);

#endif
