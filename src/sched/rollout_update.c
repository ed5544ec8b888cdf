/* The planner's judgement of an update or a rollback as a whole. */
#include "sched/rollout_private.h"

#include "model/messages.h"

void rollout_begin(struct service *s, enum update_state state, struct str message, int64_t now_ns)
{
	s->status = (struct update_status){
		.state = state,
		.message = message,
		.started = { now_ns },
		.first_serial = s->serial + 1,
		.proven = state == ROLLBACK_RUNNING,
	};
}

void update_begin(struct plan *p)
{
	for (size_t i = 0; i < p->slot_count && !is_rolling(p) && !is_job(p); i++) {
		const struct slot *slot = &p->slots[i];

		for (size_t k = 0; slot->needed && k < slot->count && !is_lost(p, slot->node); k++)
			if (is_wanted(slot->tasks[k]) && is_stale(p, slot->tasks[k]))
				rollout_begin(p->s, UPDATE_RUNNING, STR("update in progress"),
				              p->now);
	}
}

/* Any change of the spec begins a new update. That takes over a task that is on trial, which would
 * otherwise never be judged. */
void update_adopt(struct plan *p, const struct slot *slot)
{
	const struct task *next = wanted(slot, 0), *old = wanted(slot, 1);

	if (!is_rolling(p) || !old || is_current(p, old))
		return;
	if (is_current(p, next) && !is_of_update(p, next)) {
		p->s->status.first_serial = next->serial;
		p->r->due_ns = p->now;
	}
}

static void update_fail(struct plan *p, const struct task *t)
{
	struct service *s = p->s;
	bool back = s->status.state == ROLLBACK_RUNNING;
	struct str why =
		arena_printf(p->a, "due to failure or early " MSG_TASK_TERMINATED "%.*s%s%.*s",
	                     STR_ARG(t->id), t->error.n ? ": " : "", STR_ARG(t->error));

	if (!back && policy(p)->failure_action == ON_FAILURE_ROLLBACK && s->previous.name.n) {
		s->spec = service_spec_adopt(s, s->previous);
		s->previous = (struct service_spec){ 0 };
		s->version++;
		s->updated.ns = p->now;
		rollout_begin(s, ROLLBACK_RUNNING,
		              arena_printf(p->a, "update rolled back %s", why.p), p->now);
		return;
	}
	s->status.state = back ? ROLLBACK_PAUSED : UPDATE_PAUSED;
	s->status.message = arena_printf(p->a, "%s paused %s", back ? "rollback" : "update", why.p);
}

/* Returns whether the update is to be rolled back because no node takes this task. With another
 * failure action the update waits instead, and goes on by itself when a node does. */
static bool is_hopeless(struct plan *p, const struct task *t)
{
	return t->unfit && is_wanted(t) && p->s->status.state == UPDATE_RUNNING &&
	       policy(p)->failure_action == ON_FAILURE_ROLLBACK &&
	       has_come(p, t->changed.ns + MAX(policy(p)->monitor_ns, UNFIT_PATIENCE_NS));
}

/* A slot counts once, and the loss of a node says nothing about the new version. */
void update_judge(struct plan *p, struct task *t)
{
	const struct update_policy *how = policy(p);
	struct update_status *status = &p->s->status;
	int64_t failed_ns = t->faulty ? t->draining.ns : t->changed.ns;

	if (!is_of_update(p, t))
		return;
	if (t->serving && !status->proven && has_come(p, t->ready.ns + how->monitor_ns))
		status->proven = true;
	if (is_hopeless(p, t)) {
		update_fail(p, t);
		return;
	}
	if (t->judged || !has_failed(p, t))
		return;
	t->judged = true;
	if (t->attempt || t->state == TASK_ORPHANED ||
	    (t->ready.ns && failed_ns > t->ready.ns + how->monitor_ns))
		return;
	status->failures++;
	if (how->failure_action != ON_FAILURE_CONTINUE &&
	    (double)status->failures > how->max_failure_ratio * (double)p->needed_count)
		update_fail(p, t);
}

static bool slot_is_updated(struct plan *p, const struct slot *slot)
{
	const struct task *t = wanted(slot, 0);

	if (!slot->needed || !t || is_lost(p, slot->node))
		return true;
	if (!is_current(p, t) || wanted(slot, 1))
		return false;
	if (!is_of_update(p, t) || t->attempt)
		return true;
	return t->state == TASK_RUNNING && live_count(slot) == 1 &&
	       has_come(p, t->ready.ns + policy(p)->monitor_ns);
}

void update_finish(struct plan *p)
{
	struct update_status *status = &p->s->status;
	bool back = status->state == ROLLBACK_RUNNING, done = is_rolling(p);

	for (size_t i = 0; done && i < p->slot_count; i++)
		done = slot_is_updated(p, &p->slots[i]);
	if (!done)
		return;
	status->state = back ? ROLLBACK_COMPLETED : UPDATE_COMPLETED;
	status->completed.ns = p->now;
	if (!back)
		status->message = STR("update completed");
	else if (!status->message.n)
		status->message = STR("rollback completed");
}
