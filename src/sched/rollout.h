/* The planner of services: from a service, its tasks and the nodes to what happens next. Pure, and
 * without memory of its own, so a new leader simply goes on.
 *
 * A slot is a replica's number, or a node for the global modes. A slot has at most one task with a
 * container that has not ended; two while one replaces the other in the order start-first. */
#ifndef SCHED_ROLLOUT_H
#define SCHED_ROLLOUT_H

#include "base/clock.h"
#include "model/service/service.h"

/* A task without a health check whose port stays closed is ready after this. If another task's port
 * is open, it is waited for without a limit, since it may be migrating a database. */
#define PROBE_PATIENCE_NS (5 * NS_PER_SECOND)
#define UNFIT_PATIENCE_NS \
	(15 * NS_PER_SECOND)                 /* then a version that no node takes is rolled back */
#define RETRY_MAX_NS    (10 * NS_PER_SECOND) /* between attempts to find room for a task */
#define RELEASE_MIN_NS  (2 * NS_PER_SECOND)  /* that the nodes get, whatever the grace period */
#define LOG_PATIENCE_NS (15 * NS_PER_SECOND) /* for an ended task's log to reach the store */

/* Slots that one plan gives up. Their records are all rewritten, in one entry of the log. */
#define CLOSINGS_MAX 64

struct rollout_node {
	struct str id;
	bool lost, drained;
	bool returns;  /* it is drained only for a shutdown, so it keeps the logs of ended tasks */
	bool excluded; /* by the service's constraints, or its image's architecture */
	bool only_by_pin; /* no constraint but "node==" excludes it, which yields to a task's data
	                   */
};

enum step_kind {
	STEP_LAUNCH, /* create its container, and start it unless it is a reservation */
	STEP_STOP,
	STEP_RESTART, /* its container */
	STEP_RETIRE,  /* its container gives back its room */
	STEP_REMOVE,  /* its container, by force; asked for until that is gone */
	STEP_DROP,    /* its record */
};

struct rollout_step {
	enum step_kind kind;
	size_t task; /* index */
	/* STEP_LAUNCH. Unless it may start now, or if there is no room, the caller finds out
	 * whether it would start without `replaces`, and sets the task's `fits`. */
	bool may_start;
	struct str replaces; /* a container's id, or empty */
	/* The template that the slot ran before, or empty. After a refusal the caller finds out
	 * whether that would start, and sets the task's `unfit`. */
	struct str former;
	/* The slot's dormant task, or NULL. The caller releases it once this one has a container.
	 * If this one `wakes` it, it takes over its anonymous volumes. */
	struct task *dormant;
	bool wakes;
};

struct rollout {
	struct service *service;          /* changed in place */
	struct tasks tasks;               /* likewise; new ones are appended, without an id */
	const struct rollout_node *nodes; /* sorted by id */
	size_t node_count;
	int64_t now_ns;
	bool suspended; /* its account is: no task runs, and no time counts */
	bool needed;    /* tasks that depend on it are withdrawn, and still run */

	struct rollout_step *steps;
	size_t step_count;
	bool holds;     /* new connections to the service's address are to wait */
	int64_t due_ns; /* when to plan again if nothing changes; 0: never */
};

void rollout_plan(struct arena *a, struct rollout *r);

/* Starts to monitor an update or a rollback (`state`) to the service's present spec. */
void rollout_begin(struct service *s, enum update_state state, struct str message, int64_t now_ns);

/* --- rebalance.c --- */

#define REBALANCE_DELAY_NS (30 * NS_PER_SECOND) /* a node that comes and goes attracts nothing */

/* Sets `node` to where a replacement of the task would be placed. It stays empty if there is no
 * room, or if the task has data on its node. */
typedef int rebalance_trial_fn(void *ctx, const struct rollout *r, const struct task *t,
                               struct str *node, struct err *e);

/* Call it after rollout_plan(). `opened_ns` is when a node last began to take tasks. It may append
 * one task to r->tasks, and lower r->due_ns. Fails only as `trial` does. */
int rebalance_plan(struct arena *a, struct rollout *r, int64_t opened_ns, rebalance_trial_fn *trial,
                   void *ctx, struct err *e);

#endif
