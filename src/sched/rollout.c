/* The order of a plan, and which tasks come and go in each slot. */
#include "sched/rollout_private.h"

#include "model/door/route_labels.h"

#include "sched/job_run.h"

/* --- readiness --- */

static void condemn(struct plan *p, struct task *t, struct str why)
{
	t->faulty = true;
	t->error = why;
	dismiss(p, t, GOAL_SHUTDOWN);
}

/* A port may never open. But the door's requests should wait for one that is expected to: that of a
 * service which they wake, or one that an earlier task had open. */
static int64_t port_patience_ns(const struct plan *p)
{
	const struct service_spec *spec = &p->s->spec;
	bool is_routed = spec->route_timeout_s || route_labels_present(&spec->labels);

	return (spec->scale.max && !spec->scale.min) || (is_routed && p->any_has_listened)
	               ? (spec->route_timeout_s ?: DOOR_HOLD_S) * NS_PER_SECOND
	               : PROBE_PATIENCE_NS;
}

static bool is_ready(struct plan *p, struct task *t)
{
	if (t->health != HEALTH_UNCHECKED && !compose_ignores_check(p))
		return t->health == HEALTH_GOOD;
	if (compose_awaits_ports(p, t))
		return false;
	if (!t->probed || t->listens)
		return true;
	return !p->any_listens && has_come(p, t->started.ns + port_patience_ns(p));
}

/* The clock of an earlier leader may have been far ahead. */
static void times_clamp(const struct plan *p, struct task *t)
{
	t->changed.ns = MIN(t->changed.ns, p->now);
	t->started.ns = MIN(t->started.ns, p->now);
	t->ready.ns = MIN(t->ready.ns, p->now);
	t->draining.ns = MIN(t->draining.ns, p->now);
	t->not_before.ns =
		MIN(t->not_before.ns, p->now + MAX(p->s->spec.restart.delay_ns, RETRY_MAX_NS));
}

static void observe(struct plan *p, struct task *t)
{
	times_clamp(p, t);
	if (is_wanted(t) && t->health == HEALTH_BAD && !t->paused && !compose_spares(p, t))
		condemn(p, t, STR("unhealthy container"));
	if (is_wanted(t) && t->state == TASK_STARTING && is_ready(p, t)) {
		t->state = TASK_RUNNING;
		t->ready.ns = t->changed.ns = p->now;
	}
	t->serving = is_wanted(t) && t->state == TASK_RUNNING && !t->paused && !is_job(p) &&
	             !is_lost(p, t->node) && !t->draining.ns;
	compose_observe(p, t);
}

/* --- one slot --- */

/* Only a project's task stays although it crashes or is unhealthy. */
static bool is_ailing(const struct task *t)
{
	return t->state < TASK_RUNNING &&
	       (t->compose.crashes.count >= FAILING_ATTEMPTS || t->health == HEALTH_BAD);
}

/* `next` is to replace `old`. The first tasks of an update do so only once one has proved itself.
 */
static void hand_over(struct plan *p, struct task *next, struct task *old)
{
	bool same = str_eq(next->template, old->template);
	bool on_trial = !same && !p->s->status.proven && (is_rolling(p) || is_paused(p));

	if (is_stale(p, next) || (on_trial && is_paused(p)) ||
	    (same && next->state == TASK_PENDING && !is_misplaced(p, old) &&
	     (!next->spreads || next->refusals)))
		dismiss(p, next, GOAL_SHUTDOWN);
	else if (next->state == TASK_PENDING
	                 ? next->fits
	                 : (next->serving && !on_trial) || is_job(p) || is_ailing(old))
		dismiss(p, old, GOAL_SHUTDOWN);
}

/* An empty slot whose new version cannot start runs the former one. The update then replaces that
 * as soon as it can. */
static void fall_back(struct plan *p, const struct slot *slot, struct task *t)
{
	struct str former = slot_former_template(p, slot, t->template);

	if (!former.n || p->s->spec.restart.condition == RESTART_NONE)
		return;
	t->stands_in = t->template;
	t->template = former;
	t->unfit = false;
	t->refusals = 0;
	t->not_before.ns = p->now + MAX(p->s->spec.restart.delay_ns, NS_PER_SECOND / 10);
}

static bool is_standing_in(const struct plan *p, const struct task *t)
{
	return str_eq(t->stands_in, p->s->spec.template) && !t->refusals;
}

/* For the tasks of a slot that is not needed. A job that has run on a node need not do so again
 * after a drain. */
static enum task_goal closing_goal(const struct plan *p, const struct slot *slot)
{
	return is_job(p) && !p->s->removed && node_of(p, slot->node) ? GOAL_SHUTDOWN : GOAL_REMOVE;
}

static bool is_to_close(const struct plan *p, const struct slot *slot)
{
	for (size_t i = 0; !slot->needed && i < slot->count; i++)
		if (slot->tasks[i]->goal < closing_goal(p, slot))
			return true;
	return false;
}

/* Leaves the slots beyond CLOSINGS_MAX out of this plan, and asks for the next one at once. */
static void closings_limit(struct plan *p)
{
	size_t closings = 0, kept = 0;

	for (size_t i = 0; i < p->slot_count; i++)
		if (is_to_close(p, &p->slots[i]) && ++closings > CLOSINGS_MAX)
			p->r->due_ns = p->now;
		else
			p->slots[kept++] = p->slots[i];
	p->slot_count = kept;
}

static void slot_settle(struct plan *p, struct slot *slot)
{
	struct task *t;

	for (size_t i = 0; !slot->needed && i < slot->count; i++) {
		dismiss(p, slot->tasks[i], closing_goal(p, slot));
		slot->tasks[i]->dormant = false;
	}
	if (service_sleeps(p->s) || p->r->suspended)
		slot_rest(p, slot);
	if (wanted(slot, 1))
		hand_over(p, wanted(slot, 0), wanted(slot, 1));
	t = wanted(slot, 0);
	if (!t || wanted(slot, 1))
		return;
	if (t->unfit && is_current(p, t) && !live_count(slot))
		fall_back(p, slot, t);
	if ((is_stale(p, t) && !is_standing_in(p, t) && (is_job(p) || t->state < TASK_RUNNING)) ||
	    (t->state == TASK_PENDING && is_lost(p, t->node)))
		dismiss(p, t, GOAL_SHUTDOWN);
}

/* While an update is paused, returns the template of the task that failed last, which need not be
 * the newest. A version that could not even be started has touched no data, so it gives way to the
 * former one. */
static struct str template_in_use(const struct plan *p, const struct slot *slot)
{
	const struct task *last = NULL;

	for (size_t i = 0; is_paused(p) && i < slot->count; i++) {
		const struct task *t = slot->tasks[i];

		if (has_failed(p, t) && t->goal != GOAL_REMOVE &&
		    (!last ||
		     MAX(t->changed.ns, t->draining.ns) > MAX(last->changed.ns, last->draining.ns)))
			last = t;
	}
	if (last && last->state == TASK_REJECTED && slot_former_template(p, slot, last->template).n)
		return slot_former_template(p, slot, last->template);
	return last ? last->template : p->s->spec.template;
}

static bool starts_afresh(const struct plan *p, const struct slot *slot)
{
	const struct task *last = slot->count ? slot->tasks[0] : NULL;

	return !last || last->goal == GOAL_REMOVE || is_stale(p, last) || slot_dormant(slot) ||
	       (!has_failed(p, last) && last->state != TASK_COMPLETE);
}

static void restart(struct plan *p, struct slot *slot)
{
	const struct task_restart *how = &p->s->spec.restart;
	const struct task *last = slot->tasks[0];
	bool orphaned = last->state == TASK_ORPHANED;
	bool recent = last->attempt && (!how->window_ns ||
	                                last->changed.ns < last->first_failure.ns + how->window_ns);
	int64_t attempts = recent ? last->attempt : 0;
	struct task *t;

	if (how->condition == RESTART_NONE || !has_failed(p, last) || last->compose.final ||
	    (how->condition == RESTART_ON_FAILURE && last->state == TASK_COMPLETE) ||
	    (how->max_attempts && attempts >= how->max_attempts && !orphaned))
		return;
	t = slot_add(p, slot, template_in_use(p, slot));
	t->attempt = attempts + !orphaned;
	t->first_failure.ns = recent ? last->first_failure.ns : p->now;
	t->not_before.ns = orphaned ? 0 : p->now + MAX(how->delay_ns, NS_PER_SECOND / 10);
}

static bool is_vacant(const struct plan *p, const struct slot *slot)
{
	return slot->needed && !wanted(slot, 0) && !is_lost(p, slot->node) &&
	       !job_is_between_runs(p->s) && !service_sleeps(p->s) && !p->r->suspended;
}

/* Restarts come first: in a job they keep their place among those that may run at once. */
static void vacancies_fill(struct plan *p)
{
	int64_t room =
		p->s->spec.mode == MODE_REPLICATED_JOB ? p->s->spec.max_concurrent : INT64_MAX;

	for (size_t i = 0; i < p->slot_count; i++) {
		if (is_vacant(p, &p->slots[i]) && !starts_afresh(p, &p->slots[i]))
			restart(p, &p->slots[i]);
		room -= wanted(&p->slots[i], 0) != NULL;
	}
	for (size_t i = 0; i < p->slot_count && room > 0; i++)
		if (is_vacant(p, &p->slots[i]) && starts_afresh(p, &p->slots[i])) {
			slot_add(p, &p->slots[i], slot_next_template(p, &p->slots[i]));
			room--;
		}
}

/* --- replacing tasks that work: updates and drains --- */

/* Whether the slot counts against the parallelism. One that keeps failing does not. */
static bool is_changing(struct plan *p, const struct slot *slot)
{
	const struct task *t = wanted(slot, 0);

	if (!t || is_lost(p, slot->node) || (t->attempt && !wanted(slot, 1)))
		return false;
	if (is_ailing(t) && !is_of_update(p, t) && !wanted(slot, 1))
		return false;
	if (t->state == TASK_PENDING && t->refusals && !t->fits)
		return is_of_update(p, t) && wanted(slot, 1);
	if (wanted(slot, 1) || live_count(slot) > 1 ||
	    (t->state < TASK_RUNNING && (slot->count > 1 || is_of_update(p, t))))
		return true;
	return is_of_update(p, t) &&
	       (!p->s->status.proven || !has_come(p, t->ready.ns + policy(p)->delay_ns));
}

static bool replace(struct plan *p, struct slot *slot)
{
	struct task *t = wanted(slot, 0), *last = slot->count ? slot->tasks[0] : NULL;
	bool again;

	if (!t || !is_live(t) || wanted(slot, 1) || live_count(slot) > 1 || is_lost(p, t->node) ||
	    !(is_stale(p, t) || is_misplaced(p, t)))
		return false;
	again = has_failed(p, last) && last->state != TASK_ORPHANED &&
	        (is_of_update(p, last) || !is_stale(p, t));
	if (again &&
	    !has_come(p, last->changed.ns + MAX(p->s->spec.restart.delay_ns, NS_PER_SECOND)))
		return false;
	if (compose_awaits_survey(p, t))
		return true;
	slot_add(p, slot, is_paused(p) ? t->template : p->s->spec.template)->attempt =
		again ? last->attempt + 1 : 0;
	return true;
}

/* Slots whose replacement has failed come last, so that they do not hold up the others. */
static void replacements_begin(struct plan *p)
{
	int64_t room = policy(p)->parallelism && !is_job(p) ? policy(p)->parallelism : INT64_MAX;

	for (size_t i = 0; i < p->slot_count; i++)
		room -= is_changing(p, &p->slots[i]);
	for (int failed = 0; failed < 2; failed++)
		for (size_t i = 0; i < p->slot_count && room > 0; i++)
			if (p->slots[i].count && has_failed(p, p->slots[i].tasks[0]) == failed)
				room -= replace(p, &p->slots[i]);
}

/* --- the plan --- */

/* This also takes the tasks that this plan has added, so a run that has timed out begins nothing
 * more and ends as a failure. */
static void run_time_out(struct plan *p)
{
	if (!job_deadline(p->s) || !has_come(p, job_deadline(p->s)))
		return;
	for (struct task *t = p->r->tasks.v; t < p->r->tasks.v + p->r->tasks.n; t++)
		if (is_wanted(t))
			condemn(p, t, STR("the run took longer than its " LABEL_RUN_TIMEOUT));
}

static void runs_plan(struct plan *p)
{
	struct task **newest = arena_new_n(p->a, struct task *, p->slot_count);
	bool rested = is_resting(p);
	size_t n = 0;

	for (size_t i = 0; i < p->slot_count; i++)
		if (p->slots[i].needed && p->slots[i].count)
			newest[n++] = p->slots[i].tasks[0];
	job_plan(p->a, p->r, newest, n);
	if (rested || !is_resting(p))
		return;
	for (size_t i = 0; i < p->slot_count; i++)
		slot_rest(p, &p->slots[i]);
	p->r->due_ns = p->now; /* a slot may need a reservation */
}

void rollout_plan(struct arena *a, struct rollout *r)
{
	struct plan p = { .a = a, .r = r, .s = r->service, .now = r->now_ns };
	int64_t version = p.s->version;

	for (size_t i = 0; i < r->tasks.n; i++) {
		p.any_listens |= r->tasks.v[i].serving && r->tasks.v[i].listens;
		p.any_has_listened |= r->tasks.v[i].listens;
		p.any_has_passed |=
			r->tasks.v[i].compose.passed || r->tasks.v[i].health == HEALTH_GOOD;
	}
	for (size_t i = 0; i < r->tasks.n; i++)
		observe(&p, &r->tasks.v[i]);
	if (p.s->stop_phase == STOP_WAITS) {
		compose_lead(&p);
		return;
	}
	slots_list(&p);
	for (size_t i = 0; i < r->tasks.n; i++)
		update_judge(&p, &r->tasks.v[i]);
	if (p.s->version !=
	    version) { /* rolled back: the caller has judged the nodes by another spec */
		compose_lead(&p);
		r->due_ns = r->now_ns;
		return;
	}
	slots_fill(&p);
	closings_limit(&p);
	update_begin(&p);
	for (size_t i = 0; i < p.slot_count; i++)
		update_adopt(&p, &p.slots[i]);
	for (size_t i = 0; i < p.slot_count; i++)
		slot_settle(&p, &p.slots[i]);
	for (size_t i = 0; i < p.slot_count; i++)
		slot_reserve(&p, &p.slots[i]);
	vacancies_fill(&p);
	replacements_begin(&p);
	if (!r->suspended) {
		update_finish(&p);
		run_time_out(&p);
	}
	compose_lead(&p);
	for (size_t i = 0; i < p.slot_count; i++)
		slot_steps(&p, &p.slots[i]);
	if (is_job(&p) && !p.s->removed && !r->suspended)
		runs_plan(&p);
}
