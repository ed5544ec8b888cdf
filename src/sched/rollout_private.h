/* What the parts of the planner share. See rollout.h.
 *
 *     rollout.c          the order of a plan; which tasks come and go
 *     rollout_slots.c    the tasks by slot
 *     rollout_update.c   an update as a whole: it begins, fails or is finished
 *     rollout_dormant.c  the slots of a service that sleeps, or of a job between its runs
 *     compose.c          where the services of a project differ
 *     rollout_steps.c    what the caller has to do about each task */
#ifndef SCHED_ROLLOUT_PRIVATE_H
#define SCHED_ROLLOUT_PRIVATE_H

#include "sched/rollout.h"

#include <stdlib.h>
#include <sys/param.h>

struct slot {
	int64_t number;
	struct str node;     /* of a global service */
	struct task **tasks; /* newest first */
	size_t count;
	bool needed;
};

struct plan {
	struct arena *a;
	struct rollout *r;
	struct service *s;
	int64_t now;
	struct slot *slots;
	size_t slot_count, needed_count;
	bool any_listens, any_has_listened, any_has_passed;
};

static inline int node_order(const void *x, const void *y)
{
	return str_cmp(((const struct rollout_node *)x)->id, ((const struct rollout_node *)y)->id);
}

static inline const struct rollout_node *rollout_node_find(const struct rollout *r, struct str id)
{
	const struct rollout_node key = { .id = id };

	return r->node_count ? bsearch(&key, r->nodes, r->node_count, sizeof key, node_order)
	                     : NULL;
}

static inline const struct rollout_node *node_of(const struct plan *p, struct str id)
{
	return rollout_node_find(p->r, id);
}

static inline bool is_lost(const struct plan *p, struct str node)
{
	const struct rollout_node *n = node_of(p, node);

	return n && n->lost;
}

static inline bool is_unsuitable(const struct plan *p, struct str node)
{
	const struct rollout_node *n = node_of(p, node);

	return node.n && (!n || n->drained || n->excluded);
}

static inline bool is_job(const struct plan *p)
{
	return mode_is_job(p->s->spec.mode);
}

static inline bool is_rolling(const struct plan *p)
{
	return p->s->status.state == UPDATE_RUNNING || p->s->status.state == ROLLBACK_RUNNING;
}

static inline bool is_paused(const struct plan *p)
{
	return p->s->status.state == UPDATE_PAUSED || p->s->status.state == ROLLBACK_PAUSED;
}

/* The nodes are judged by the constraints of the present spec. Those do not bind a task that a
 * paused update leaves with its version, whose replacement would be placed by the former ones
 * again. */
static inline bool is_misplaced(const struct plan *p, const struct task *t)
{
	const struct rollout_node *n = node_of(p, t->node);
	bool bound = !is_paused(p) || str_eq(t->template, p->s->spec.template);

	if (t->makes_way)
		return true;
	if (t->anchored)
		return !n || (bound && n->excluded && !n->only_by_pin);
	return t->node.n && (!n || n->drained || (bound && n->excluded));
}

static inline const struct update_policy *policy(const struct plan *p)
{
	return p->s->status.state == ROLLBACK_RUNNING ? &p->s->spec.rollback : &p->s->spec.update;
}

static inline bool is_wanted(const struct task *t)
{
	return t->goal == GOAL_RUN && !task_has_ended(t);
}

static inline bool is_live(const struct task *t)
{
	return task_is_live(t);
}

static inline bool is_pending_reservation(const struct task *t)
{
	return t->reservation && t->state == TASK_PENDING && t->goal != GOAL_REMOVE;
}

/* A deploy neither interrupts nor repeats what a scheduled job has started. */
static inline bool is_current(const struct plan *p, const struct task *t)
{
	return t->iteration == p->s->iteration &&
	       (str_eq(t->template, p->s->spec.template) ||
	        (p->s->spec.schedule.n && t->state != TASK_PENDING));
}

/* A paused update leaves each slot with the version that it has. */
static inline bool is_stale(const struct plan *p, const struct task *t)
{
	return !is_current(p, t) && !is_paused(p);
}

static inline bool is_of_update(const struct plan *p, const struct task *t)
{
	return is_rolling(p) && is_current(p, t) && t->serial >= p->s->status.first_serial;
}

static inline bool has_failed(const struct plan *p, const struct task *t)
{
	return t->faulty || (task_has_ended(t) && t->state != TASK_SHUTDOWN &&
	                     !(is_job(p) && t->state == TASK_COMPLETE));
}

/* Returns whether `when_ns` has passed. If it has not, schedules the next run of the planner for
 * that time. */
static inline bool has_come(struct plan *p, int64_t when_ns)
{
	if (when_ns > p->now && (!p->r->due_ns || when_ns < p->r->due_ns))
		p->r->due_ns = when_ns;
	return when_ns <= p->now;
}

/* The newest (0) or the second newest (1) of the slot's wanted tasks, or NULL. */
static inline struct task *wanted(const struct slot *slot, size_t nth)
{
	for (size_t i = 0; i < slot->count; i++)
		if (is_wanted(slot->tasks[i]) && nth-- == 0)
			return slot->tasks[i];
	return NULL;
}

static inline size_t live_count(const struct slot *slot)
{
	size_t n = 0;

	for (size_t i = 0; i < slot->count; i++)
		n += is_live(slot->tasks[i]);
	return n;
}

static inline void dismiss(struct plan *p, struct task *t, enum task_goal goal)
{
	if (is_wanted(t))
		t->draining.ns = p->now;
	t->goal = MAX(t->goal, goal);
	t->serving = false;
}

/* --- rollout_slots.c --- */

void slots_list(struct plan *p);
void slots_fill(struct plan *p);
/* Adds a pending task. A plan may do so once for each slot. */
struct task *slot_add(struct plan *p, struct slot *slot, struct str template);
/* Returns the template that last worked in the slot, unless that is `template` itself. */
struct str slot_former_template(const struct plan *p, const struct slot *slot, struct str template);

/* --- rollout_update.c --- */

void update_begin(struct plan *p);
void update_adopt(struct plan *p, const struct slot *slot);
void update_judge(struct plan *p, struct task *t);
void update_finish(struct plan *p);

/* --- rollout_dormant.c --- */

bool is_resting(const struct plan *p); /* its slots are to have dormant tasks, and no others */
struct task *slot_dormant(const struct slot *slot); /* or NULL */
/* Returns the version with which the slot begins again. */
struct str slot_next_template(const struct plan *p, const struct slot *slot);
/* Stops the slot's tasks, and makes the last one dormant. */
void slot_rest(struct plan *p, struct slot *slot);
/* Adds a reservation if the slot has no dormant task, or one that has to be replaced. */
void slot_reserve(struct plan *p, struct slot *slot);

/* --- compose.c; for any other service these do nothing, or return false --- */

void compose_observe(struct plan *p, struct task *t);
bool compose_ignores_check(const struct plan *p);
bool compose_spares(struct plan *p, struct task *unhealthy);
bool compose_restarts_unhealthy(const struct plan *p, const struct task *t);
bool compose_awaits_ports(struct plan *p, const struct task *t);
/* Asks for the ports of a task that is to be replaced. Returns whether the answer is still due. */
bool compose_awaits_survey(struct plan *p, struct task *old);
void compose_inherit(const struct plan *p, const struct slot *slot, struct task *next);
void compose_lead(struct plan *p); /* last: it sets `holds`, and each task's `reachable` */

/* --- rollout_steps.c --- */

void slot_steps(struct plan *p, const struct slot *slot);

#endif
