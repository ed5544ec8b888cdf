/* From the planner's goals for the tasks to the steps that its caller takes. */
#include "sched/rollout_private.h"

static struct rollout_step *step(struct plan *p, enum step_kind kind, const struct task *t)
{
	struct rollout *r = p->r;

	r->steps = arena_more(p->a, r->steps, r->step_count, sizeof *r->steps);
	r->steps[r->step_count] =
		(struct rollout_step){ .kind = kind, .task = (size_t)(t - r->tasks.v) };
	return &r->steps[r->step_count++];
}

static void step_launch(struct plan *p, const struct slot *slot, const struct task *t)
{
	const struct task *old = wanted(slot, 1);
	struct task *dormant = slot_dormant(slot);
	size_t others = live_count(slot);
	/* A task that is still falling asleep must be done with the volumes that it hands on. */
	bool overlaps =
		policy(p)->start_first && !is_job(p) && !t->fits && !dormant && !t->compose.alone;
	bool may_start = !others || (others == 1 && overlaps) || t->reservation;
	struct rollout_step *launch;

	if (p->s->held.n && !t->reservation)
		return;
	if ((!may_start && (!old || t->fits)) || !has_come(p, t->not_before.ns))
		return;
	launch = step(p, STEP_LAUNCH, t);
	launch->may_start = may_start;
	launch->replaces = old ? old->container : STR_NONE;
	launch->former = t->reservation ? STR_NONE : slot_former_template(p, slot, t->template);
	launch->dormant = dormant;
	launch->wakes = dormant && !t->reservation && !is_job(p) &&
	                str_eq(dormant->template, t->template) && !is_misplaced(p, dormant);
}

static bool is_released(struct plan *p, const struct task *t)
{
	if (p->r->suspended) /* its open requests are not waited for */
		return true;
	for (size_t i = 0; i < p->r->node_count && t->ready.ns && !is_job(p); i++)
		if (!p->r->nodes[i].lost && !strs_has(&t->released_by, p->r->nodes[i].id))
			return has_come(p,
			                t->draining.ns + MAX(p->s->spec.grace_ns, RELEASE_MIN_NS));
	return true;
}

/* On a lost node it may still run. Only failover can tell that its slot is free (sched/watch.h). */
static void step_stop(struct plan *p, const struct task *t)
{
	if (is_lost(p, t->node) && t->goal == GOAL_REMOVE)
		step(p, STEP_REMOVE, t);
	else if (!is_lost(p, t->node) && !t->signalled && is_released(p, t))
		step(p, STEP_STOP, t);
}

static void step_ended(struct plan *p, const struct task *t, bool keep)
{
	const struct rollout_node *n = node_of(p, t->node);
	/* This makes the service due, which is how api/service/log_collect.c finds the task. The
	 * client of a removal does not wait for a store that refuses the log. */
	bool unsaved = task_log_is_open(t) && !(p->s->removed && t->log_error.n) && n && !n->lost &&
	               !has_come(p, t->changed.ns + LOG_PATIENCE_NS);
	bool leaves =
		n && n->drained && !n->returns && (!t->anchored || mode_is_global(p->s->spec.mode));

	if (!t->container.n && !keep)
		step(p, STEP_DROP, t);
	else if (t->container.n && !t->dormant && !unsaved && (!keep || leaves))
		step(p, STEP_REMOVE, t);
	else if (t->container.n && !t->retired)
		step(p, STEP_RETIRE, t);
}

/* The oldest first, so that room is given back before it is asked for. */
void slot_steps(struct plan *p, const struct slot *slot)
{
	size_t ended = 0;

	for (size_t i = 0; i < slot->count; i++)
		ended += task_has_ended(slot->tasks[i]) && !slot->tasks[i]->reservation;
	for (size_t i = slot->count; i-- > 0;) {
		const struct task *t = slot->tasks[i];

		if (task_has_ended(t) && t->reservation)
			step_ended(p, t, false);
		else if (task_has_ended(t))
			step_ended(p, t, ended-- <= TASK_HISTORY && t->goal != GOAL_REMOVE);
		else if ((t->state == TASK_PENDING && t->goal == GOAL_RUN) ||
		         is_pending_reservation(t))
			step_launch(p, slot, t);
		else if (t->state == TASK_PENDING)
			step(p, STEP_DROP, t);
		else if (t->goal != GOAL_RUN)
			step_stop(p, t);
		else if (compose_restarts_unhealthy(p, t))
			step(p, STEP_RESTART, t);
	}
}
