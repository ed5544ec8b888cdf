/* A migration is done only for the data that it ran on. A migration is a job of a project that runs
 * once, and for which other services wait. When the project gets other data, the migration becomes
 * due (store/project/rerun.h), and these rules hold until one of its runs has succeeded. Pure.
 *
 *   1. A new run begins at once, so every run that can still succeed is on the new data. It has
 *      tasks even if a rollback has left the job without completions.
 *   2. Those tasks are held until the services and migrations that it depends on are ready.
 *   3. The services that wait for it, also through other jobs, are held. A held service launches no
 *      task, and the nodes start none of its containers. What runs goes on.
 *   4. A run that fails is repeated, with a backoff.
 *   5. After too many failures or too long a time it is overdue, and so are the services that it
 *      holds. That is a critical problem. It lets them go only if none of them requires it. */
#ifndef SCHED_RERUN_H
#define SCHED_RERUN_H

#include "sched/rollout.h"

#define RERUN_FAILURES     5                   /* of its tasks; their backoffs add up to 30 s */
#define RERUN_STUCK_NS     (5 * NS_PER_MINUTE) /* without a task that runs */
#define RERUN_HOLD_MAX_NS  NS_PER_HOUR
#define RERUN_AWAITS_START "it waits until the project's services are started"

bool service_runs_once(const struct service_spec *spec);
bool service_is_migration(const struct service_spec *spec);

static inline bool rerun_is_due(const struct service *s)
{
	return s->rerun.due.ns && !s->removed;
}

/* How many slots a service has that is not global. */
static inline int64_t service_slot_count(const struct service *s)
{
	return rerun_is_due(s) && !s->spec.replicas ? s->spec.max_concurrent : s->spec.replicas;
}

/* Whether the job's work is known to be in data of that time, which is 0 if it is unknown. */
bool rerun_is_needless(const struct service *job, int64_t taken_ns, int64_t now_ns);
void rerun_begin(struct service *job, struct str volume, int64_t now_ns);
/* A job that is due has got another spec, which has all its chances again. */
void rerun_renew(struct service *job);

/* Why an overdue job has not succeeded. `obstacle` is what keeps its task from starting, if any. */
struct str rerun_failure(const struct service *job, struct str obstacle);

/* The due migration among a project's services for which `s` has to wait, or NULL. */
const struct service *rerun_awaited(struct arena *a, const struct services *project,
                                    const struct service *s);
/* Whether a job has to wait for a service that it depends on. `tasks` are those of that service on
 * nodes that are up. */
bool rerun_waits_for(const struct service *job, const struct service *other,
                     const struct tasks *tasks, int64_t now_ns);

/* What the caller knows about a migration before it is planned. */
struct rerun_facts {
	bool was_open;                 /* its run */
	bool timeless;                 /* nobody needs it at present, so no time counts */
	const struct service *awaited; /* by rerun_awaited() */
};

/* Call it after rollout_plan(). Returns whether a run has just succeeded. */
bool rerun_plan(struct rollout *r, const struct rerun_facts *facts);

#endif
