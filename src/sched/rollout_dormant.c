/* Which task stands for a slot while its service sleeps or its job waits for the next run. See
 * "Dormant tasks" in model/service/service.h. A slot has at most one, and at most one pending
 * reservation.
 */
#include "sched/rollout_private.h"

#include "sched/job_run.h"

bool is_resting(const struct plan *p)
{
	return service_sleeps(p->s) || job_is_between_runs(p->s);
}

struct task *slot_dormant(const struct slot *slot)
{
	for (size_t i = 0; i < slot->count; i++)
		if (slot->tasks[i]->dormant)
			return slot->tasks[i];
	return NULL;
}

struct str slot_next_template(const struct plan *p, const struct slot *slot)
{
	const struct task *dormant = slot_dormant(slot);

	return dormant && is_paused(p) ? dormant->template : p->s->spec.template;
}

void slot_rest(struct plan *p, struct slot *slot)
{
	bool kept = slot_dormant(slot) != NULL;
	/* A suspension interrupts a run, whose finished slots must not run again. */
	bool run_has_ended = is_job(p) && !p->r->suspended;

	for (size_t i = 0; slot->needed && i < slot->count; i++) {
		struct task *t = slot->tasks[i];
		bool is_last = run_has_ended ? i == 0 && t->goal != GOAL_REMOVE : is_wanted(t);

		if (is_last && t->container.n && !kept)
			kept = t->dormant = true;
		if (is_wanted(t))
			dismiss(p, t, GOAL_SHUTDOWN);
	}
}

static bool needs_reservation(const struct plan *p, const struct slot *slot)
{
	const struct task *t = slot_dormant(slot);

	if (!(is_resting(p) || (p->r->suspended && t)) || !slot->needed || is_lost(p, slot->node))
		return false;
	return !t || !str_eq(t->template, slot_next_template(p, slot)) || is_misplaced(p, t);
}

void slot_reserve(struct plan *p, struct slot *slot)
{
	struct str template = slot_next_template(p, slot);
	bool needed = needs_reservation(p, slot);
	struct task *t;

	for (size_t i = 0; i < slot->count; i++) {
		t = slot->tasks[i];
		if (!is_pending_reservation(t))
			continue;
		if (needed && str_eq(t->template, template))
			needed = false;
		else
			dismiss(p, t, GOAL_REMOVE);
	}
	if (!needed)
		return;
	t = slot_add(p, slot, template);
	t->reservation = true;
	t->goal = GOAL_SHUTDOWN;
}
