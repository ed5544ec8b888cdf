#include "sched/rollout.h"

#include "sched/job_run.h"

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
	bool any_listens;
};

/* --- what is --- */

static int node_order(const void *x, const void *y)
{
	return str_cmp(((const struct rollout_node *)x)->id, ((const struct rollout_node *)y)->id);
}

static const struct rollout_node *node_of(const struct plan *p, struct str id)
{
	const struct rollout_node key = { .id = id };

	return p->r->node_count
	               ? bsearch(&key, p->r->nodes, p->r->node_count, sizeof key, node_order)
	               : NULL;
}

static bool is_lost(const struct plan *p, struct str node)
{
	const struct rollout_node *n = node_of(p, node);

	return n && n->lost;
}

static bool is_unsuitable(const struct plan *p, struct str node)
{
	const struct rollout_node *n = node_of(p, node);

	return node.n && (!n || n->drained || n->excluded);
}

static bool is_misplaced(const struct plan *p, const struct task *t)
{
	const struct rollout_node *n = node_of(p, t->node);

	return t->anchored ? !n || n->excluded : is_unsuitable(p, t->node);
}

static bool is_job(const struct plan *p)
{
	return mode_is_job(p->s->spec.mode);
}

static bool is_rolling(const struct plan *p)
{
	return p->s->status.state == UPDATE_RUNNING || p->s->status.state == ROLLBACK_RUNNING;
}

static bool is_paused(const struct plan *p)
{
	return p->s->status.state == UPDATE_PAUSED || p->s->status.state == ROLLBACK_PAUSED;
}

static const struct update_policy *policy(const struct plan *p)
{
	return p->s->status.state == ROLLBACK_RUNNING ? &p->s->spec.rollback : &p->s->spec.update;
}

static bool is_wanted(const struct task *t)
{
	return t->goal == GOAL_RUN && !task_has_ended(t);
}

static bool is_live(const struct task *t)
{
	return t->state != TASK_PENDING && !task_has_ended(t);
}

/* A deploy neither interrupts nor repeats what a scheduled job has started. */
static bool is_current(const struct plan *p, const struct task *t)
{
	return t->iteration == p->s->iteration &&
	       (str_eq(t->template, p->s->spec.template) ||
	        (p->s->spec.schedule.n && t->state != TASK_PENDING));
}

/* A paused update leaves each slot with the version that it has. */
static bool is_stale(const struct plan *p, const struct task *t)
{
	return !is_current(p, t) && !is_paused(p);
}

static bool is_of_update(const struct plan *p, const struct task *t)
{
	return is_rolling(p) && is_current(p, t) && t->serial >= p->s->status.first_serial;
}

static bool has_failed(const struct plan *p, const struct task *t)
{
	return t->faulty || (task_has_ended(t) && t->state != TASK_SHUTDOWN &&
	                     !(is_job(p) && t->state == TASK_COMPLETE));
}

/* Returns whether `when_ns` has passed. If it has not, schedules the next run of the planner for
 * that time. */
static bool has_come(struct plan *p, int64_t when_ns)
{
	if (when_ns > p->now && (!p->r->due_ns || when_ns < p->r->due_ns))
		p->r->due_ns = when_ns;
	return when_ns <= p->now;
}

/* The newest (0) or the second newest (1) of the slot's wanted tasks, or NULL. */
static struct task *wanted(const struct slot *slot, size_t nth)
{
	for (size_t i = 0; i < slot->count; i++)
		if (is_wanted(slot->tasks[i]) && nth-- == 0)
			return slot->tasks[i];
	return NULL;
}

static size_t live_count(const struct slot *slot)
{
	size_t n = 0;

	for (size_t i = 0; i < slot->count; i++)
		n += is_live(slot->tasks[i]);
	return n;
}

/* Returns the template that last worked in the slot, unless that is `template` itself. */
static struct str former_template(const struct plan *p, const struct slot *slot,
                                  struct str template)
{
	for (size_t i = 0; i < slot->count && !is_job(p); i++) {
		const struct task *t = slot->tasks[i];

		if (t->goal != GOAL_REMOVE && (t->ready.ns || t->stands_in.n))
			return str_eq(t->template, template) ? STR_NONE : t->template;
	}
	return STR_NONE;
}

/* --- slots --- */

static int slot_order(const void *x, const void *y)
{
	const struct slot *a = x, *b = y;

	return a->number != b->number ? (a->number < b->number ? -1 : 1)
	                              : str_cmp(a->node, b->node);
}

static int newest_first(const void *x, const void *y)
{
	const struct task *a = *(struct task *const *)x, *b = *(struct task *const *)y;

	return (a->serial < b->serial) - (a->serial > b->serial);
}

static struct slot slot_of(const struct plan *p, const struct task *t)
{
	return (struct slot){ .number = t->slot,
		              .node = mode_is_global(p->s->spec.mode) ? t->node : STR("") };
}

static struct slot *slot_find(const struct plan *p, const struct task *t)
{
	const struct slot key = slot_of(p, t);

	return bsearch(&key, p->slots, p->slot_count, sizeof key, slot_order);
}

/* One for each that is needed or has a task, in order. */
static void slots_list(struct plan *p)
{
	const struct service_spec *spec = &p->s->spec;
	const struct rollout *r = p->r;
	size_t most = mode_is_global(spec->mode) ? r->node_count : (size_t)spec->replicas, n = 0;

	p->slots = arena_new_n(p->a, struct slot, most + r->tasks.n + 1);
	for (size_t i = 0; i < most && !p->s->removed; i++) {
		if (!mode_is_global(spec->mode))
			p->slots[n++] =
				(struct slot){ .number = (int64_t)i + !is_job(p), .needed = true };
		else if (!is_unsuitable(p, r->nodes[i].id))
			p->slots[n++] = (struct slot){ .node = r->nodes[i].id, .needed = true };
	}
	p->needed_count = n;
	for (size_t i = 0; i < r->tasks.n; i++)
		p->slots[n++] = slot_of(p, &r->tasks.v[i]);
	qsort(p->slots, n, sizeof *p->slots, slot_order);
	p->slot_count = 0;
	for (size_t i = 0; i < n; i++) {
		if (p->slot_count && slot_order(&p->slots[p->slot_count - 1], &p->slots[i]) == 0)
			p->slots[p->slot_count - 1].needed |= p->slots[i].needed;
		else
			p->slots[p->slot_count++] = p->slots[i];
	}
}

/* Each slot gets room for one new task, so that no pointer moves while the plan is made. */
static void slots_fill(struct plan *p)
{
	struct tasks *all = &p->r->tasks;
	struct task *room = arena_new_n(p->a, struct task, all->n + p->slot_count);

	for (size_t i = 0; i < all->n; i++) {
		room[i] = all->v[i];
		slot_find(p, &room[i])->count++;
	}
	all->v = room;
	for (size_t i = 0; i < p->slot_count; i++) {
		p->slots[i].tasks = arena_new_n(p->a, struct task *, p->slots[i].count + 1);
		p->slots[i].count = 0;
	}
	for (size_t i = 0; i < all->n; i++) {
		struct slot *slot = slot_find(p, &room[i]);

		slot->tasks[slot->count++] = &room[i];
	}
	for (size_t i = 0; i < p->slot_count; i++)
		qsort(p->slots[i].tasks, p->slots[i].count, sizeof(struct task *), newest_first);
}

static struct task *add(struct plan *p, struct slot *slot, struct str template)
{
	struct task *t = &p->r->tasks.v[p->r->tasks.n++];

	*t = (struct task){
		.service = p->s->id,
		.account = p->s->account,
		.serial = ++p->s->serial,
		.slot = slot->number,
		.node = slot->node,
		.template = template,
		.iteration = p->s->iteration,
		.created = { p->now },
		.changed = { p->now },
	};
	memmove(slot->tasks + 1, slot->tasks, slot->count++ * sizeof(struct task *));
	slot->tasks[0] = t;
	return t;
}

static void dismiss(struct plan *p, struct task *t, enum task_goal goal)
{
	if (is_wanted(t))
		t->draining.ns = p->now;
	t->goal = MAX(t->goal, goal);
	t->serving = false;
}

/* --- readiness --- */

static void condemn(struct plan *p, struct task *t, struct str why)
{
	t->faulty = true;
	t->error = why;
	dismiss(p, t, GOAL_SHUTDOWN);
}

static bool is_ready(struct plan *p, struct task *t)
{
	if (t->health != HEALTH_UNCHECKED)
		return t->health == HEALTH_GOOD;
	if (!t->probed || t->listens)
		return true;
	return !p->any_listens && has_come(p, t->started.ns + PROBE_PATIENCE_NS);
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
	if (is_wanted(t) && t->health == HEALTH_BAD && !t->paused)
		condemn(p, t, STR("unhealthy container"));
	if (is_wanted(t) && t->state == TASK_STARTING && is_ready(p, t)) {
		t->state = TASK_RUNNING;
		t->ready.ns = t->changed.ns = p->now;
	}
	t->serving = is_wanted(t) && t->state == TASK_RUNNING && !t->paused && !is_job(p) &&
	             !is_lost(p, t->node) && !t->draining.ns;
}

/* --- the update as a whole --- */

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

static void update_begin(struct plan *p)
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
static void update_adopt(struct plan *p, const struct slot *slot)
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
		arena_printf(p->a, "due to failure or early termination of task %.*s%s%.*s",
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
static void update_judge(struct plan *p, struct task *t)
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

static void update_finish(struct plan *p)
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

/* --- one slot --- */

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
	else if (next->state == TASK_PENDING ? next->fits
	                                     : (next->serving && !on_trial) || is_job(p))
		dismiss(p, old, GOAL_SHUTDOWN);
}

/* An empty slot whose new version cannot start runs the former one. The update then replaces that
 * as soon as it can. */
static void fall_back(struct plan *p, const struct slot *slot, struct task *t)
{
	struct str former = former_template(p, slot, t->template);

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

static void slot_settle(struct plan *p, struct slot *slot)
{
	/* A job that has run on a node need not do so again after a drain. */
	bool remember = is_job(p) && !p->s->removed && node_of(p, slot->node);
	struct task *t;

	for (size_t i = 0; !slot->needed && i < slot->count; i++)
		dismiss(p, slot->tasks[i], remember ? GOAL_SHUTDOWN : GOAL_REMOVE);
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
	if (last && last->state == TASK_REJECTED && former_template(p, slot, last->template).n)
		return former_template(p, slot, last->template);
	return last ? last->template : p->s->spec.template;
}

static bool starts_afresh(const struct plan *p, const struct slot *slot)
{
	const struct task *last = slot->count ? slot->tasks[0] : NULL;

	return !last || last->goal == GOAL_REMOVE || is_stale(p, last) ||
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

	if (how->condition == RESTART_NONE || !has_failed(p, last) ||
	    (how->condition == RESTART_ON_FAILURE && last->state == TASK_COMPLETE) ||
	    (how->max_attempts && attempts >= how->max_attempts && !orphaned))
		return;
	t = add(p, slot, template_in_use(p, slot));
	t->attempt = attempts + !orphaned;
	t->first_failure.ns = recent ? last->first_failure.ns : p->now;
	t->not_before.ns = orphaned ? 0 : p->now + MAX(how->delay_ns, NS_PER_SECOND / 10);
}

static bool is_vacant(const struct plan *p, const struct slot *slot)
{
	return slot->needed && !wanted(slot, 0) && !is_lost(p, slot->node) &&
	       !job_is_between_runs(p->s);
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
			add(p, &p->slots[i], p->s->spec.template);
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
	const struct task *t = wanted(slot, 0), *last = slot->count ? slot->tasks[0] : NULL;
	bool again;

	if (!t || !is_live(t) || wanted(slot, 1) || live_count(slot) > 1 || is_lost(p, t->node) ||
	    !(is_stale(p, t) || is_misplaced(p, t)))
		return false;
	again = has_failed(p, last) && last->state != TASK_ORPHANED &&
	        (is_of_update(p, last) || !is_stale(p, t));
	if (again &&
	    !has_come(p, last->changed.ns + MAX(p->s->spec.restart.delay_ns, NS_PER_SECOND)))
		return false;
	add(p, slot, is_paused(p) ? t->template : p->s->spec.template)->attempt =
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

/* --- steps --- */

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
	size_t others = live_count(slot);
	bool may_start =
		!others || (others == 1 && policy(p)->start_first && !is_job(p) && !t->fits);
	struct rollout_step *launch;

	if ((!may_start && (!old || t->fits)) || !has_come(p, t->not_before.ns))
		return;
	launch = step(p, STEP_LAUNCH, t);
	launch->may_start = may_start;
	launch->replaces = old ? old->container : STR_NONE;
	launch->former = former_template(p, slot, t->template);
}

static bool is_released(struct plan *p, const struct task *t)
{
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
	/* This makes the service due, which is how api/service/log_collect.c finds the task. */
	bool unsaved = p->r->keeps_logs && task_log_is_open(t) && !p->s->removed && n && !n->lost &&
	               !has_come(p, t->changed.ns + LOG_PATIENCE_NS);

	if (!t->container.n && !keep)
		step(p, STEP_DROP, t);
	else if (t->container.n && !unsaved &&
	         (!keep || (n && n->drained && !n->returns && !t->anchored)))
		step(p, STEP_REMOVE, t);
	else if (t->container.n && !t->retired)
		step(p, STEP_RETIRE, t);
}

/* The oldest first, so that room is given back before it is asked for. */
static void slot_steps(struct plan *p, const struct slot *slot)
{
	size_t ended = 0;

	for (size_t i = 0; i < slot->count; i++)
		ended += task_has_ended(slot->tasks[i]);
	for (size_t i = slot->count; i-- > 0;) {
		const struct task *t = slot->tasks[i];

		if (task_has_ended(t))
			step_ended(p, t, ended-- <= TASK_HISTORY && t->goal != GOAL_REMOVE);
		else if (t->state == TASK_PENDING && t->goal == GOAL_RUN)
			step_launch(p, slot, t);
		else if (t->state == TASK_PENDING)
			step(p, STEP_DROP, t);
		else if (t->goal != GOAL_RUN)
			step_stop(p, t);
	}
}

static void runs_plan(struct plan *p)
{
	struct task **newest = arena_new_n(p->a, struct task *, p->slot_count);
	size_t n = 0;

	for (size_t i = 0; i < p->slot_count; i++)
		if (p->slots[i].needed && p->slots[i].count)
			newest[n++] = p->slots[i].tasks[0];
	job_plan(p->a, p->r, newest, n);
}

void rollout_plan(struct arena *a, struct rollout *r)
{
	struct plan p = { .a = a, .r = r, .s = r->service, .now = r->now_ns };
	int64_t version = p.s->version;

	for (size_t i = 0; i < r->tasks.n; i++)
		p.any_listens |= r->tasks.v[i].serving && r->tasks.v[i].listens;
	for (size_t i = 0; i < r->tasks.n; i++)
		observe(&p, &r->tasks.v[i]);
	slots_list(&p);
	for (size_t i = 0; i < r->tasks.n; i++)
		update_judge(&p, &r->tasks.v[i]);
	if (p.s->version !=
	    version) { /* rolled back: the caller has judged the nodes by another spec */
		r->due_ns = r->now_ns;
		return;
	}
	slots_fill(&p);
	update_begin(&p);
	for (size_t i = 0; i < p.slot_count; i++)
		update_adopt(&p, &p.slots[i]);
	for (size_t i = 0; i < p.slot_count; i++)
		slot_settle(&p, &p.slots[i]);
	vacancies_fill(&p);
	replacements_begin(&p);
	update_finish(&p);
	for (size_t i = 0; i < p.slot_count; i++)
		slot_steps(&p, &p.slots[i]);
	if (is_job(&p) && !p.s->removed)
		runs_plan(&p);
}
