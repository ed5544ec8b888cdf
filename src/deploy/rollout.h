/* The rollout, as pure steps: from their records and the services as they are, it says which to
 * begin next, and what has become of each. steps.c does what it says.
 *
 * Each step begins as soon as those that it depends on are ready, so independent services roll out
 * together, and the monitor periods of a chain overlap. The data center's planner replaces the
 * tasks and judges them.
 *
 *     from           to        when
 *     WAITING        SENDING   those that it depends on are far enough. This is recorded first
 *     SENDING        BEGUN     its spec is sent
 *     WAITING        BEGUN     there is nothing to send, but something to watch
 *     WAITING..      DONE      there is nothing to watch either
 *     BEGUN          STARTED   a new task has started, which is enough for `service_started`
 *     BEGUN..STARTED READY     all its new tasks are ready, so the monitor period runs
 *     BEGUN..READY   DONE      it has settled, has ended with 0, or has failed but is dispensable
 *     any but DONE   FAILED    a request fails, the planner gives it up, or its time is over
 *
 * Steps run in three waves: the changes with the removal of what is in their way, other removals,
 * and the last steps of services that have kept a host name or a network until their successors
 * were ready. After a failure no step begins and only jobs are awaited, unless the rollout goes on.
 */
#ifndef DEPLOY_ROLLOUT_H
#define DEPLOY_ROLLOUT_H

#include "deploy/plan.h"

/* For which a service that does not work yet may go on printing or writing. */
#define ROLLOUT_PATIENCE_MS (30 * 60 * INT64_C(1000))

/* What a driver remembers of a step. Its successor begins these times anew. */
struct step_clock {
	int64_t began_ms, moved_ms;
	int64_t running;    /* the most tasks of the new spec so far */
	uint64_t activity;  /* a hash of what its tasks have printed and written */
	int64_t sampled_ms; /* when that was read */
	bool has_run;       /* a job that was not sent has been seen to run */
	bool has_exited, is_sick;
};

struct rollout {
	struct arena *a;          /* for the texts of verdicts */
	const struct json *specs; /* the release */
	struct operation_steps steps;
	struct step_clock *clocks; /* one for each step, zeroed */
	bool is_undo;              /* all changes begin at once */
	bool goes_on;              /* after a failure */
	bool watches_all;          /* an unchanged service may still be on its way */
	int64_t timeout_ms, now_ms;
};

/* Makes the records of a plan's steps. With `hands_over`, services get last steps where needed. */
struct operation_steps steps_make(struct arena *a, const struct plan *plan, bool hands_over);

/* The step to begin now, or NULL. One that is SENDING comes first. */
struct operation_step *rollout_next(const struct rollout *r, const struct json *services);
/* Whether an unchanged service needs nothing, not even its files. */
bool rollout_skips(const struct rollout *r, const struct operation_step *s,
                   const struct json *service);
/* Returns whether a spec is to be sent. `refreshed`: the rollout has changed files that it binds.
 */
bool rollout_prepare(struct operation_step *s, const struct json *spec, const struct json *service,
                     bool refreshed);
/* For a step that is SENDING: whether an earlier driver has sent `spec` after all. */
bool step_has_arrived(const struct rollout *r, const struct operation_step *s,
                      const struct json *spec, const struct json *service);
void rollout_watch(struct rollout *r, struct operation_step *s); /* once it has been sent, or not */

bool rollout_awaits(const struct rollout *r, const struct operation_step *s);
bool rollout_has_failed(const struct rollout *r);

enum verdict_kind {
	VERDICT_WAIT,      /* `text` says for what */
	VERDICT_SICK,      /* likewise; it has just begun to fail, but may recover */
	VERDICT_READY,     /* it is done, if its nodes are still there */
	VERDICT_DONE,      /* `text` says how */
	VERDICT_DISPENSED, /* it has failed, but nothing requires it */
	VERDICT_FAILED,
};
struct verdict {
	enum verdict_kind kind;
	const char *text;
};

/* Of a step that is awaited. It moves the step as far as READY; rollout_conclude() does the rest.
 */
struct verdict rollout_observe(struct rollout *r, struct operation_step *s,
                               const struct json *services);
/* To wait for `what`, unless its time is over. */
struct verdict rollout_wait(struct rollout *r, const struct operation_step *s, const char *what);
void rollout_conclude(struct operation_step *s, struct verdict v);

/* Whether its time would be extended if it were printing or writing, and that should be read now.
 */
bool rollout_wants_activity(const struct rollout *r, const struct operation_step *s,
                            const struct json *service);
void rollout_note_activity(struct rollout *r, const struct operation_step *s, uint64_t activity);
/* Whether a task runs, has not crashed, and has yet to open the port that it is expected on. */
bool service_is_opening(const struct json *service);

#endif
