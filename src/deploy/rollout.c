#include "deploy/rollout.h"

#include <sys/param.h>

#define PORT_MS   30000 /* that dependents wait for a port which may never open */
#define SAMPLE_MS 10000
#define REPEATS   3

#define EACH_STEP(s, r) \
	for (struct operation_step * (s) = (r)->steps.v; (s) < (r)->steps.v + (r)->steps.n; (s)++)

static const struct json *spec_of(const struct rollout *r, const struct operation_step *s)
{
	return json_member(r->specs, s->service.p);
}

static struct step_clock *clock_of(const struct rollout *r, const struct operation_step *s)
{
	return &r->clocks[s - r->steps.v];
}

static bool is_active(const struct operation_step *s)
{
	return s->state > STEP_SENDING && s->state < STEP_DONE;
}

/* What the tasks of the new spec show. */
struct census {
	int64_t running;
	bool alive;              /* a task has been started, and has not ended for good */
	bool restarted, repeats; /* in the same container; again and again after the status 0 */
	bool closed;             /* a task's port has not opened */
	bool listens;            /* on any port */
	bool checking;           /* a health check or a probe has yet to give its verdict */
};

static struct census census_take(const struct json *service)
{
	struct census c = { 0 };

	JSON_EACH (task, json_at(service, "Tasks")) {
		if (!json_is(task, "DesiredState", "running"))
			continue;
		c.running += json_is(task, "Status/State", "running");
		c.closed |= json_has(task, "Status/PortClosed");
		c.listens |= json_has(task, "Status/Listening");
		c.checking |= json_is(task, "Status/State", "starting") &&
		              !json_has(task, "Status/Err") && !json_has(task, "Status/PortClosed");
		c.restarted |= json_has(task, "Status/Restarts");
		c.repeats |= json_int(task, "Status/Restarts") >= REPEATS &&
		             !json_has(task, "Status/ContainerStatus/ExitCode");
		c.alive |= c.running || c.restarted || json_is(task, "Status/State", "starting");
	}
	return c;
}

/* --- making the steps --- */

static bool has_host(struct arena *a, const struct json *spec, struct str host)
{
	struct strs hosts = spec_hosts(a, spec);

	return strs_has(&hosts, host);
}

static bool gives_up_host(struct arena *a, const struct plan *plan, const struct step *step)
{
	struct strs had = spec_hosts(a, json_at(step->present, "Spec"));

	for (size_t k = 0; k < had.n; k++)
		for (const struct step *it = plan->steps.v; it < plan->steps.v + plan->steps.n;
		     it++)
			if (it->action != ACTION_REMOVE && has_host(a, it->spec, had.v[k]) &&
			    !has_host(a, step->spec, had.v[k]))
				return true;
	return false;
}

/* The old tasks of another service may need it there. Those that it depends on change before it. */
static bool leaves_somebody(const struct plan *plan, const struct step *step)
{
	JSON_EACH (on, json_at(step->present, "Spec/" SPEC_NETWORKS)) {
		const char *network = json_text(on, "Target");

		if (json_find(json_at(step->spec, SPEC_NETWORKS), "Target", network))
			continue;
		for (const struct step *it = plan->steps.v; it < plan->steps.v + plan->steps.n;
		     it++)
			if (it != step && it->action != ACTION_NONE && !spec_is_job(it->spec) &&
			    !spec_depends_on(step->spec, it->name.p) &&
			    json_find(json_at(it->present, "Spec/" SPEC_NETWORKS), "Target",
			              network))
				return true;
	}
	return false;
}

static void hand_over_plan(struct arena *a, const struct plan *plan, const struct step *step,
                           struct operation_step *s)
{
	const struct json *was = json_at(step->present, "Spec");
	struct json *first;

	if (!s->ran || step->action == ACTION_REMOVE || step->in_the_way || spec_is_job(step->spec))
		return;
	s->keeps_routes = gives_up_host(a, plan, step) && spec_can_keep_routes(step->spec, was);
	s->keeps_networks = leaves_somebody(plan, step) && spec_can_keep_networks(step->spec, was);
	if (!s->keeps_routes && !s->keeps_networks)
		return;
	first = json_copy(a, step->spec);
	spec_keep(a, first, was, s->keeps_routes, s->keeps_networks);
	if (s->action == ACTION_UPDATE && !specs_differ(a, was, first))
		s->action = ACTION_NONE;
}

/* Files also list ports on which nothing listens. But the clients of one that the former version
 * had open need it. */
static struct operation_step step_record(struct arena *a, const struct step *step)
{
	const struct json *former = step->present;
	struct census was = census_take(former);

	return (struct operation_step){
		.service = arena_str(a, step->name),
		.name = arena_str(a, str_head(str_of(spec_key(step->spec)), UINT8_MAX)),
		.action = step->action,
		.in_the_way = step->in_the_way,
		.existed = former != NULL,
		.ran = json_has(former, "ServiceStatus/RunningTasks"),
		.had_open_port = was.running && !was.closed &&
		                 json_has(step->spec, "EndpointSpec/Ports") &&
		                 !json_has(former, "Spec/" CONTAINER "Healthcheck") &&
		                 json_alike(json_at(step->spec, "EndpointSpec"),
		                            json_at(former, "Spec/EndpointSpec")),
		.had_closed_port = was.closed,
		.newest_task = json_int(task_newest(json_at(former, "Tasks")), "Version/Index"),
	};
}

struct operation_steps steps_make(struct arena *a, const struct plan *plan, bool hands_over)
{
	struct operation_steps all = { 0 };
	auto_arena scratch = ARENA_INIT;

	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n;
	     step++) {
		ARENA_APPEND(a, &all, step_record(a, step));
		if (hands_over)
			hand_over_plan(&scratch, plan, step, &all.v[all.n - 1]);
	}
	for (size_t i = all.n; i-- > 0;) {
		struct operation_step last = all.v[i];

		if (!last.keeps_routes && !last.keeps_networks)
			continue;
		last.action = ACTION_UPDATE;
		last.keeps_routes = last.keeps_networks = false;
		last.is_last = true;
		ARENA_APPEND(a, &all, last);
	}
	return all;
}

/* --- which to begin --- */

static int wave_of(const struct operation_step *s)
{
	if (s->action == ACTION_REMOVE)
		return s->in_the_way ? 0 : 1;
	return s->is_last ? 2 : 0;
}

bool rollout_has_failed(const struct rollout *r)
{
	EACH_STEP (s, r)
		if (s->state == STEP_FAILED)
			return true;
	return false;
}

static bool goes_on(const struct rollout *r)
{
	return r->goes_on || !rollout_has_failed(r);
}

static bool frees_port_for(const struct rollout *r, const struct operation_step *other,
                           const struct json *spec, const struct json *services)
{
	JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
		if (spec_publishes(json_at(json_member(services, other->service.p), "Spec"),
		                   port) &&
		    !spec_publishes(spec_of(r, other), port))
			return true;
	return false;
}

/* In the last wave, a service leaves a network before those that it depends on do. */
static bool has_its_turn(const struct rollout *r, const struct operation_step *s,
                         const struct json *services)
{
	const struct json *spec = spec_of(r, s);

	EACH_STEP (other, r) {
		if (other->action == ACTION_REMOVE || wave_of(other) != wave_of(s) || other == s ||
		    other->state >= STEP_READY)
			continue;
		if (s->is_last && spec_depends_on(spec_of(r, other), s->service.p))
			return false;
		if (other->state == STEP_WAITING && frees_port_for(r, other, spec, services))
			return false;
		if (!s->is_last && !r->is_undo && spec_depends_on(spec, other->service.p) &&
		    (other->state < STEP_STARTED || spec_awaits_health(spec, other->name.p)))
			return false;
	}
	return true;
}

static bool gives_way_to(const struct rollout *r, const struct operation_step *removal,
                         const struct operation_step *s, const struct json *services)
{
	return removal->action == ACTION_REMOVE && removal->state < STEP_DONE &&
	       s->action != ACTION_REMOVE && s->state == STEP_WAITING && !s->is_last &&
	       spec_takes_over(spec_of(r, s), json_member(services, s->service.p),
	                       json_at(json_member(services, removal->service.p), "Spec"));
}

/* What is in the way serves until the first of its successors could start. */
static bool may_begin(const struct rollout *r, const struct operation_step *s,
                      const struct json *services)
{
	bool has_successor = false;

	EACH_STEP (other, r) {
		if (gives_way_to(r, other, s, services))
			return false;
		if (gives_way_to(r, s, other, services) && has_its_turn(r, other, services))
			return true;
		has_successor |= gives_way_to(r, s, other, services);
	}
	return s->action == ACTION_REMOVE ? !has_successor : has_its_turn(r, s, services);
}

/* If steps wait for each other, a removal or else the first is tried all the same. */
struct operation_step *rollout_next(const struct rollout *r, const struct json *services)
{
	struct operation_step *first = NULL;
	bool any_active = false;
	int wave = INT32_MAX;

	EACH_STEP (s, r) {
		if (s->state == STEP_SENDING)
			return s;
		if (s->state < STEP_DONE)
			wave = MIN(wave, wave_of(s));
	}
	if (!goes_on(r))
		return NULL;
	EACH_STEP (s, r) {
		any_active |= is_active(s);
		if (s->state != STEP_WAITING || wave_of(s) != wave)
			continue;
		if (may_begin(r, s, services))
			return s;
		first = first && s->action != ACTION_REMOVE ? first : s;
	}
	return any_active ? NULL : first;
}

/* --- beginning one --- */

/* A job that the data center runs again by itself is awaited too. */
bool rollout_skips(const struct rollout *r, const struct operation_step *s,
                   const struct json *service)
{
	return s->action == ACTION_NONE && !r->watches_all && !r->is_undo &&
	       (!spec_runs_once(spec_of(r, s)) || json_has(service, "Progress/settled"));
}

static bool is_rolled_back(const struct json *service)
{
	return str_starts(str_of(json_text(service, "UpdateStatus/State")), STR("rollback"));
}

/* A service that the planner has rolled back has the right spec, but its task may have read the
 * failed version's files. Sending that spec again also ends the report of its failure. */
bool rollout_prepare(struct operation_step *s, const struct json *spec, const struct json *service,
                     bool refreshed)
{
	s->restarts = s->action == ACTION_RESTART ||
	              (s->action == ACTION_NONE && refreshed && !spec_is_job(spec));
	s->is_sent = s->action != ACTION_NONE || s->restarts || is_rolled_back(service);
	s->version = json_int(service, "Version/Index");
	if (s->is_sent)
		s->state = STEP_SENDING;
	return s->is_sent;
}

/* Scaling gives it another version too. So does the planner when it rolls the failed version back,
 * so on the way back only a rollback to another spec shows that `spec` has been tried. */
bool step_has_arrived(const struct rollout *r, const struct operation_step *s,
                      const struct json *spec, const struct json *service)
{
	if (s->action == ACTION_REMOVE)
		return !service;
	if (!service || json_int(service, "Version/Index") == s->version)
		return false;
	if (specs_differ(r->a, json_at(service, "Spec"), spec))
		return is_rolled_back(service);
	return !(r->is_undo && is_rolled_back(service));
}

void rollout_watch(struct rollout *r, struct operation_step *s)
{
	const struct json *spec = spec_of(r, s);
	bool is_watched = spec_is_job(spec) ? spec_runs_once(spec) : s->is_sent || r->watches_all;

	*clock_of(r, s) = (struct step_clock){ r->now_ms, .moved_ms = r->now_ms };
	s->state = is_watched && s->action != ACTION_REMOVE ? STEP_BEGUN : STEP_DONE;
}

/* --- watching one --- */

/* After a failure only jobs are awaited, since a migration must not be cut short. */
bool rollout_awaits(const struct rollout *r, const struct operation_step *s)
{
	return is_active(s) && (spec_is_job(spec_of(r, s)) || goes_on(r));
}

/* As in Compose, a helper that ends with an error fails nothing else, and neither does a service
 * that is not required. But a service that ran until now is no helper. */
static bool is_dispensable(const struct rollout *r, const struct operation_step *s)
{
	return spec_has_rule(spec_of(r, s), RULE_OPTIONAL) ||
	       (spec_has_rule(spec_of(r, s), RULE_HELPER) && clock_of(r, s)->has_exited && !s->ran);
}

static struct verdict give_up(const struct rollout *r, const struct operation_step *s,
                              const char *why)
{
	return (struct verdict){ is_dispensable(r, s) ? VERDICT_DISPENSED : VERDICT_FAILED, why };
}

static const char *span_text(struct arena *a, int64_t ms)
{
	return ms % 60000 ? arena_printf(a, "%llds", (long long)ms / 1000).p
	                  : arena_printf(a, "%lldm", (long long)ms / 60000).p;
}

struct verdict rollout_wait(struct rollout *r, const struct operation_step *s, const char *what)
{
	const struct json *policy = json_at(spec_of(r, s), "UpdateConfig");
	int64_t allowed_ms = r->timeout_ms + json_int(policy, "Monitor") / 1000000 +
	                     json_int(policy, "Delay") / 1000000;

	if (r->now_ms - clock_of(r, s)->moved_ms <= allowed_ms)
		return (struct verdict){ VERDICT_WAIT, what };
	return give_up(r, s,
	               arena_printf(r->a, "%s, after %s (--timeout waits longer)", what,
	                            span_text(r->a, r->timeout_ms))
	                       .p);
}

void rollout_conclude(struct operation_step *s, struct verdict v)
{
	if (v.kind >= VERDICT_READY)
		s->state = v.kind == VERDICT_FAILED ? STEP_FAILED : STEP_DONE;
}

/* A job that runs has no time limit. One that goes back keeps the failure that it has had, unless
 * its data lacks it: then it does not settle. */
static struct verdict job_observe(struct rollout *r, const struct operation_step *s,
                                  const struct json *service)
{
	const struct json *task = task_newest(json_at(service, "Tasks"));
	const char *message = json_text(service, "Progress/message");
	struct step_clock *clock = clock_of(r, s);
	bool settled = json_has(service, "Progress/settled");

	clock->has_run |= s->action == ACTION_RUN || (!settled && !s->is_sent) ||
	                  (r->watches_all && !r->is_undo && !s->is_sent);
	if (json_has(task, "Status/ContainerStatus/ContainerID"))
		clock->moved_ms = r->now_ms;
	if (json_has(service, "Progress/failed") && (clock->has_run || !settled))
		return give_up(r, s, message);
	if (settled)
		return (struct verdict){ VERDICT_DONE, "done" };
	return rollout_wait(r, s,
	                    *message ? message
	                    : json_is(task, "Status/State", "running")
	                            ? "running"
	                            : "its task has not started");
}

/* The door needs its port, and dependents get a while for one that the file states. */
static bool port_is_awaited(const struct rollout *r, const struct operation_step *s)
{
	if (json_has(spec_of(r, s), "Labels/triton.http.host") || s->keeps_routes ||
	    (s->had_open_port && !r->is_undo))
		return true;
	EACH_STEP (other, r)
		if (!s->had_closed_port && other->state == STEP_WAITING && !other->is_last &&
		    spec_depends_on(spec_of(r, other), s->service.p))
			return r->now_ms - clock_of(r, s)->began_ms < MIN(PORT_MS, r->timeout_ms);
	return false;
}

/* Many files rely on restarts in place of depends_on: a new service may crash until another one has
 * come up. */
static bool may_yet_recover(const struct rollout *r, const struct operation_step *s,
                            const struct json *services)
{
	EACH_STEP (other, r) {
		const struct json *service = json_member(services, other->service.p);

		if (other == s || s->existed || other->existed ||
		    json_has(service, "Progress/failed"))
			continue;
		if (is_active(other) ||
		    (spec_depends_on(spec_of(r, s), other->service.p) &&
		     json_find(json_at(service, "Tasks"), "Status/PortClosed", "true")))
			return true;
	}
	return false;
}

/* Under Compose's rules, a task that crashes or is unhealthy has until the time limit. */
static bool may_recover_in_place(const struct rollout *r, const struct operation_step *s,
                                 const struct json *service)
{
	return json_has(service, "Progress/compose") &&
	       json_is(service, "Progress/state", "failed") && !is_dispensable(r, s) &&
	       (!r->is_undo || !census_take(service).restarted);
}

static struct verdict recovery_await(struct rollout *r, const struct operation_step *s,
                                     const char *message)
{
	struct step_clock *clock = clock_of(r, s);

	if (clock->is_sick)
		return rollout_wait(r, s, message);
	clock->is_sick = true;
	return (struct verdict){ VERDICT_SICK,
		                 arena_printf(r->a, "does not work yet; it has %s to recover",
		                              span_text(r->a, r->timeout_ms))
		                         .p };
}

/* That is enough for `service_started`, once the name leads to no old task. A port that the file
 * states gets a while to open, which only spares the dependents a race. */
static bool has_started(const struct rollout *r, const struct operation_step *s,
                        const struct json *service)
{
	struct census c = census_take(service);

	return json_has(service, "Progress/compose") && c.alive &&
	       json_int(service, "ServiceStatus/RunningTasks") <= c.running &&
	       (!c.closed || c.restarted ||
	        r->now_ms - clock_of(r, s)->began_ms >= MIN(PORT_MS, r->timeout_ms / 2));
}

static struct verdict service_observe(struct rollout *r, struct operation_step *s,
                                      const struct json *services)
{
	const struct json *service = json_member(services, s->service.p);
	const char *message = json_text(service, "Progress/message");
	const char *cause = strstr(message, ": "); /* it follows the count of tasks */
	bool failed = json_has(service, "Progress/failed");
	struct step_clock *clock = clock_of(r, s);
	struct census c = census_take(service);

	if (c.running > clock->running || (c.checking && !failed && !c.restarted) ||
	    json_has(service, "Progress/stopping") || json_has(service, "Progress/held"))
		clock->moved_ms = r->now_ms;
	clock->running = MAX(clock->running, c.running);
	clock->has_exited =
		json_is(task_newest(json_at(service, "Tasks")), "Status/State", "failed");
	if (s->state == STEP_BEGUN && has_started(r, s, service))
		s->state = STEP_STARTED;
	if (service_has_finished(service))
		return (struct verdict){ VERDICT_DONE, "has ended with status 0" };
	if (is_rolled_back(service))
		return give_up(r, s, json_text(service, "UpdateStatus/Message"));
	if (c.repeats && !c.closed && !json_has(service, "Spec/EndpointSpec/Ports") &&
	    !spec_hosts(r->a, spec_of(r, s)).n)
		return (struct verdict){ VERDICT_DONE,
			                 "ends with status 0, and is started again each time" };
	if (failed && c.alive && may_recover_in_place(r, s, service))
		return recovery_await(r, s, message);
	if (failed && (is_dispensable(r, s) || !may_yet_recover(r, s, services)))
		return give_up(r, s, message);
	if (c.closed && port_is_awaited(r, s))
		return rollout_wait(r, s,
		                    c.listens && cause ? cause + 2 : "nothing listens on its port");
	if (!failed && json_has(service, "Progress/settled"))
		return (struct verdict){ VERDICT_READY, "ready" };
	if (c.running && c.running >= json_int(service, "ServiceStatus/DesiredTasks") &&
	    c.running >= json_int(service, "ServiceStatus/RunningTasks")) {
		s->state = STEP_READY;
		message = failed ? message : "up; watching that it stays up";
	} else if (!failed && !cause) {
		message = c.checking ? "waiting for its health check" : "starting";
	}
	return rollout_wait(r, s, message);
}

struct verdict rollout_observe(struct rollout *r, struct operation_step *s,
                               const struct json *services)
{
	const struct json *service = json_member(services, s->service.p);
	struct step_clock *clock = clock_of(r, s);

	if (!clock->began_ms)
		clock->began_ms = clock->moved_ms = r->now_ms;
	if (!service)
		return (struct verdict){ VERDICT_FAILED, "somebody has removed it" };
	return spec_is_job(spec_of(r, s)) ? job_observe(r, s, service)
	                                  : service_observe(r, s, services);
}

/* --- more time for one that is busy --- */

bool service_is_opening(const struct json *service)
{
	struct census c = census_take(service);

	return c.alive && c.closed && !c.restarted;
}

/* A task that crashes prints too, and so does a server that answers its failing health check. */
bool rollout_wants_activity(const struct rollout *r, const struct operation_step *s,
                            const struct json *service)
{
	const struct step_clock *clock = clock_of(r, s);
	struct census c = census_take(service);

	return clock->began_ms && !spec_is_job(spec_of(r, s)) &&
	       r->now_ms - MAX(clock->sampled_ms, clock->moved_ms) >=
	               MIN(SAMPLE_MS, r->timeout_ms / 4) &&
	       r->now_ms - clock->began_ms < ROLLOUT_PATIENCE_MS &&
	       (service_is_opening(service) ||
	        (c.alive && !c.running && !c.restarted && !c.listens));
}

void rollout_note_activity(struct rollout *r, const struct operation_step *s, uint64_t activity)
{
	struct step_clock *clock = clock_of(r, s);

	if (clock->sampled_ms && activity != clock->activity)
		clock->moved_ms = r->now_ms;
	clock->activity = activity;
	clock->sampled_ms = r->now_ms;
}
