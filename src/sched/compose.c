#include "sched/compose.h"

#include "base/find.h"
#include "model/door/door.h"
#include "sched/job_run.h"
#include "sched/rollout_private.h"

/* A slow node's report of a task's ports is waited for, since it decides the order of the update. A
 * silent node counts as lost well within this time, which is for one that cannot list sockets. */
#define SURVEY_NS      (2 * NS_PER_MINUTE)
#define SURVEY_KEPT_NS (3 * NS_PER_SECOND)  /* after the task turns out to stay */
#define BUSY_MAX_NS    NS_PER_HOUR          /* for which a busy task outlasts its failing check */
#define OTHER_PORTS_NS (20 * NS_PER_SECOND) /* then other ports than the expected ones will do */
#define SET_UP_NS      (2 * NS_PER_SECOND)  /* the same, for being reached while a check fails */
#define EXCUSED_NS     NS_PER_MINUTE        /* for which a neighbour's change excuses a crash */
#define CRASH_LOOP_NS  (10 * NS_PER_SECOND)

bool compose_has_rule(const struct service_spec *spec, const char *rule)
{
	return spec->compose &&
	       str_lists(pairs_value(&spec->labels, LABEL_DEPLOY_RULES), ',', str_of(rule));
}

/* A trial needs a version to go back to. */
static bool is_on_trial(const struct service *s, struct tasks all, const struct task *t)
{
	if (s->status.state != UPDATE_RUNNING || t->serial < s->status.first_serial ||
	    !str_eq(t->template, s->spec.template) || t->compose.lasted)
		return false;
	for (const struct task *old = all.v; old < all.v + all.n; old++)
		if (!str_eq(old->template, t->template) &&
		    (old->compose.lasted || (old->ready.ns && !old->compose.restarts)))
			return true;
	return false;
}

/* --- 1: the end of a process --- */

/* Many programs exit when their database goes away, and rely on their restart. Two that crash do
 * not excuse each other. */
static bool is_excused(const struct task_exit *x, const struct task *t)
{
	if (x->now_ns > t->created.ns + EXCUSED_NS)
		return false;
	for (const struct task *n = x->neighbours.v; n < x->neighbours.v + x->neighbours.n; n++) {
		bool changing = !task_has_ended(n) && !n->serving &&
		                x->now_ns < MAX(n->changed.ns, n->draining.ns) + EXCUSED_NS;

		if ((n->compose.lasted || !n->compose.restarts) &&
		    (changing || n->changed.ns > t->started.ns - NS_PER_SECOND))
			return true;
	}
	return false;
}

/* Without `restart:`, a service that has stayed up is restarted all the same. */
static bool ends_once(const struct task_exit *x)
{
	for (const struct task *t = x->tasks.v; t < x->tasks.v + x->tasks.n; t++)
		if (t->compose.lasted && t->state != TASK_COMPLETE)
			return false;
	return compose_has_rule(&x->service->spec, RULE_HELPER);
}

int64_t compose_exit(const struct task_exit *x, struct task *t)
{
	const struct service_spec *spec = &x->service->spec;
	const struct task_restart *how = &spec->restart;
	struct task_compose *own = &t->compose;

	if (!spec->compose || mode_is_job(spec->mode) || !is_wanted(t))
		return -1;
	if (is_on_trial(x->service, x->tasks, t) && !is_excused(x, t))
		return -1;
	if (!own->restarts ||
	    (how->window_ns && x->now_ns > t->first_failure.ns + how->window_ns)) {
		own->restarts = 0;
		t->first_failure.ns = x->now_ns;
	}
	own->final = how->condition == RESTART_NONE || ends_once(x) ||
	             (how->condition == RESTART_ON_FAILURE && !x->status) ||
	             (how->max_attempts && own->restarts >= how->max_attempts);
	if (own->final)
		return -1;
	own->restarts++;
	own->crashes = x->crashes;
	if (x->crashes.count <= 1)
		own->crashing_since.ns = x->now_ns;
	if (!own->lasted)
		t->ready.ns = 0;
	t->exit_code = x->status;
	return compose_has_rule(spec, RULE_BACKOFF) ? x->backoff_ms
	                                            : MAX(how->delay_ns / NS_PER_MS, 100);
}

bool compose_is_in_crash_loop(const struct task *t, int64_t now_ns)
{
	const struct crashes *crashes = &t->compose.crashes;

	if (!is_wanted(t) || crashes->count < FAILING_ATTEMPTS ||
	    now_ns < t->compose.crashing_since.ns + CRASH_LOOP_NS)
		return false;
	return t->state == TASK_PREPARING ||
	       now_ns < t->started.ns + 2 * crashes->ran_ms * NS_PER_MS + PROBE_PATIENCE_NS;
}

/* --- 2: health --- */

bool compose_ignores_check(const struct plan *p)
{
	return p->s->spec.compose &&
	       (is_job(p) ||
	        (!p->any_has_passed && compose_has_rule(&p->s->spec, RULE_IMAGE_CHECK)));
}

/* Stopping a task that migrates would put the old version on changed data. So a busy task is spared
 * even after it opens its port, until its node reports that the health check has had its time. */
static bool may_be_migrating(struct plan *p, struct task *t)
{
	struct task_compose *own = &t->compose;
	bool listens = t->listens || t->listening.n;

	if (t->state != TASK_STARTING || own->passed || !(t->probed || own->expected.n) ||
	    (listens && own->activity != ACTIVITY_BUSY) || is_lost(p, t->node) ||
	    has_come(p, t->started.ns + BUSY_MAX_NS))
		return false;
	own->activity = own->activity ?: ACTIVITY_ASKED;
	return own->activity != ACTIVITY_IDLE;
}

bool compose_spares(struct plan *p, struct task *t)
{
	return p->s->spec.compose && (compose_ignores_check(p) ||
	                              !is_on_trial(p->s, p->r->tasks, t) || may_be_migrating(p, t));
}

bool compose_restarts_unhealthy(const struct plan *p, const struct task *t)
{
	return p->s->spec.compose && !is_job(p) && is_wanted(t) && t->health == HEALTH_BAD &&
	       t->compose.passed_this_run && !t->paused && !t->draining.ns &&
	       !is_lost(p, t->node) && p->s->spec.restart.condition != RESTART_NONE;
}

/* --- 3: ports --- */

/* A new version may have left a port for good, so others will do after `patience_ns`. */
static bool listens_as_expected(struct plan *p, const struct task *t, int64_t patience_ns)
{
	const struct task_compose *own = &t->compose;
	int64_t port;

	if (t->listens || !own->expected.n)
		return true;
	if (!own->answered.ns || !own->ports.n)
		return false;
	for (size_t i = 0; i < own->expected.n; i++)
		if (str_to_i64(own->expected.v[i], &port) && port < EPHEMERAL_PORT_FIRST &&
		    !strs_has(&own->ports, own->expected.v[i]))
			return has_come(p, own->answered.ns + patience_ns);
	return true;
}

bool compose_awaits_ports(struct plan *p, const struct task *t)
{
	return p->s->spec.compose && !listens_as_expected(p, t, OTHER_PORTS_NS);
}

bool compose_awaits_survey(struct plan *p, struct task *old)
{
	struct task_compose *own = &old->compose;

	if (!p->s->spec.compose || is_job(p) || old->state != TASK_RUNNING)
		return false;
	own->asked.ns = own->asked.ns ?: p->now;
	return !own->answered.ns && !has_come(p, own->asked.ns + SURVEY_NS);
}

/* The last task of the same version knows best, as after a rollback. */
static struct strs ports_before(const struct slot *slot, const struct task *next)
{
	const struct task *last = NULL;

	for (size_t i = 0; i < slot->count; i++) {
		const struct task *t = slot->tasks[i];

		if (t->ready.ns && str_eq(t->template, next->template))
			return t->compose.ports;
		if (!last && t->compose.lasted)
			last = t;
	}
	return last ? last->compose.ports : (struct strs){ 0 };
}

void compose_inherit(const struct plan *p, const struct slot *slot, struct task *next)
{
	const struct task *old = wanted(slot, 0);
	bool surveyed = old && old->state == TASK_RUNNING && old->compose.answered.ns;

	if (!p->s->spec.compose || is_job(p))
		return;
	next->compose.expected = surveyed && p->s->status.state != ROLLBACK_RUNNING
	                                 ? old->compose.ports
	                                 : ports_before(slot, next);
	next->compose.alone = compose_has_rule(&p->s->spec, RULE_FREE_ORDER) &&
	                      (!old || (surveyed && !old->compose.ports.n));
}

/* Its node reports its ports while they decide whether it is ready, and once before it is replaced.
 */
static void survey_follow(struct plan *p, struct task *t)
{
	struct task_compose *own = &t->compose;
	bool is_to_go = is_stale(p, t) || is_misplaced(p, t);

	own->asked.ns = MIN(own->asked.ns, p->now);
	own->answered.ns = MIN(own->answered.ns, p->now);
	if (is_wanted(t) && t->state == TASK_STARTING && own->expected.n)
		own->asked.ns = own->asked.ns ?: p->now;
	else if (own->asked.ns && (t->state != TASK_RUNNING || own->asked.ns <= t->ready.ns ||
	                           (!is_to_go && has_come(p, own->asked.ns + SURVEY_KEPT_NS))))
		own->asked.ns = own->answered.ns = 0;
}

void compose_observe(struct plan *p, struct task *t)
{
	struct task_compose *own = &t->compose;

	if (!p->s->spec.compose || is_job(p)) {
		*own = (struct task_compose){ 0 };
		return;
	}
	survey_follow(p, t);
	own->withdrawn &= t->draining.ns || t->state < TASK_STARTING;
	if (t->health != HEALTH_BAD || !is_on_trial(p->s, p->r->tasks, t))
		own->activity = ACTIVITY_NOT_ASKED;
	if (t->health == HEALTH_GOOD)
		own->passed = own->passed_this_run = true;
	if (t->health == HEALTH_BAD && !compose_ignores_check(p))
		t->serving = false;
	if (t->serving && !own->lasted)
		own->lasted = has_come(p, t->ready.ns + p->s->spec.update.monitor_ns);
}

/* --- 4: where its address leads --- */

/* A pause lasts while the old task stops, and then for as long as the door would hold a request. */
static bool pauses(struct plan *p)
{
	int64_t hold_ns = (p->s->spec.route_timeout_s ?: DOOR_HOLD_S) * NS_PER_SECOND;
	bool leaves = false, comes = is_rolling(p);

	for (const struct task *t = p->r->tasks.v; t < p->r->tasks.v + p->r->tasks.n; t++) {
		comes |= is_wanted(t) && !t->compose.lasted;
		if (t->ready.ns && t->draining.ns && !is_lost(p, t->node))
			leaves |= is_live(t) || !has_come(p, t->changed.ns + hold_ns);
	}
	return leaves && comes;
}

void compose_lead(struct plan *p)
{
	struct task *first = p->r->tasks.v, *end = first + p->r->tasks.n;
	bool served = false, paused;

	if (!p->s->spec.compose || is_job(p))
		return;
	for (const struct task *t = first; t < end; t++)
		served |= t->serving;
	p->r->holds = paused = !served && pauses(p) && !p->r->suspended;
	for (struct task *t = first; t < end; t++) {
		int64_t patience_ns = t->health == HEALTH_UNCHECKED ? OTHER_PORTS_NS : SET_UP_NS;
		bool stands_in = !served && is_wanted(t) && !is_lost(p, t->node);

		t->compose.needed = stands_in && t->compose.withdrawn && p->r->needed;
		t->compose.reachable = t->compose.needed ||
		                       (stands_in && t->state >= TASK_STARTING && !t->draining.ns &&
		                        (!paused || listens_as_expected(p, t, patience_ns)));
		p->r->holds &= !t->compose.reachable;
	}
}
