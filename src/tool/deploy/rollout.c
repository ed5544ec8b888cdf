/* Carries out a plan. Each step begins as soon as those that it depends on are ready, so
 * independent services roll out together, and the monitor periods of a chain overlap. The data
 * center replaces the tasks and judges them; this only sends specs and watches.
 *
 *     from           to        when
 *     WAITING        BEGUN     those that it depends on are far enough, and its spec is sent
 *     WAITING        DONE      likewise, but there is nothing to watch
 *     BEGUN          STARTED   a new task has started, which is enough for `service_started`
 *     BEGUN..STARTED READY     all its new tasks are ready, so the monitor period runs
 *     BEGUN..READY   DONE      it has settled, has ended with 0, or has failed but is dispensable
 *     any but DONE   FAILED    a request fails, the data center gives it up, or its time is over
 *
 * After a failure no step begins and only jobs are awaited, unless the rollout is an undo. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "tool/deploy/rules.h"
#include "tool/deploy/sites.h"

#include <errno.h>
#include <sys/param.h>

#define POLL_MIN_MS 40
#define POLL_MAX_MS 250
#define LOG_MS      1000
#define QUIET_MS    10000 /* then it says what a step is waiting for */
#define PORT_MS     30000 /* that dependents wait for a port which may never open */
#define REPEATS     3
#define LAST_LINES  "20"

enum phase { WAITING, BEGUN, STARTED, READY, DONE, FAILED };

struct run {
	const struct step *step;
	const char *key;
	enum phase phase;
	bool sent, has_exited;
	bool explained; /* its log has been shown, while it may yet recover */
	int64_t began_ms, moved_ms, said_ms;
	int64_t running;    /* the most tasks of the new spec so far */
	const char *logged; /* the job's task whose output is being shown */
	size_t lines;
};

struct rollout {
	struct deploy *d;
	enum rollout_kind kind;
	struct run *runs, *end;
	struct strs checked_out, refreshed; /* live paths; those whose files have changed */
	struct err failure;                 /* the first */
};

static bool is_active(const struct run *run)
{
	return run->phase > WAITING && run->phase < DONE;
}

static void fail(struct rollout *r, struct run *run, const char *why)
{
	run->phase = FAILED;
	deploy_say(r->d, "%s: failed: %s", run->key, why);
	if (!r->failure.code)
		err_set(&r->failure, EIO, "%s has failed: %.300s", run->key, why);
}

/* As in Compose, a helper that ends with an error fails nothing else, and neither does a service
 * that is not required. But a service that ran until now is no helper. */
static bool is_dispensable(const struct run *run)
{
	return spec_has_rule(run->step->spec, RULE_OPTIONAL) ||
	       (spec_has_rule(run->step->spec, RULE_HELPER) && run->has_exited &&
	        !json_has(run->step->present, "ServiceStatus/RunningTasks"));
}

static void give_up(struct rollout *r, struct run *run, const char *why)
{
	if (!is_dispensable(run)) {
		fail(r, run, why);
		return;
	}
	run->phase = DONE;
	deploy_say(r->d, "%s: warning: %s; nothing requires it, so the deploy goes on", run->key,
	           why);
	note(&r->d->findings, "%s has failed, but nothing requires it: %s", run->key, why);
}

/* --- changing a service --- */

int compose_containers_do(struct deploy *d, const struct json *spec, const char *method,
                          const char *suffix, struct err *e)
{
	JSON_EACH (container, d->stack.containers)
		if (json_is(container, "Labels/" COMPOSE_SERVICE, spec_key(spec)) &&
		    !deploy_send(d, method,
		                 admin_path(&d->admin, "/containers/", json_text(container, "Id"),
		                            suffix),
		                 NULL, e))
			return -1;
	return 0;
}

static struct str target_of(struct deploy *d, const struct step *step, const char *suffix)
{
	return admin_path(&d->admin, "/services/", json_text(step->present, "ID"), suffix);
}

static int service_delete(struct deploy *d, const struct run *run, struct err *e)
{
	deploy_say(d, "%s: removing", run->key);
	return stack_lock_check(d, e) ||
	                       !deploy_send(d, "DELETE", target_of(d, run->step, ""), NULL, e)
	               ? -1
	               : 0;
}

/* Any update runs a job, so one that only goes back is given nothing to complete. */
static int spec_send(struct deploy *d, const struct run *run, bool restart, struct err *e)
{
	const struct step *step = run->step;
	struct json *spec = json_copy(d->a, step->spec);
	struct str target = STR("/services/create");
	const struct json *now, *answer;

	if (spec_runs_once(spec) && step->action != ACTION_RUN) {
		if (json_at(spec, "Mode/GlobalJob"))
			return 0;
		json_put(d->a, spec, "Mode/ReplicatedJob/TotalCompletions", json_number(d->a, 0));
	}
	if (d->returning && d->has_record)
		return history_service_return(d, step, restart, e);
	if (step->present && !step->in_the_way) {
		if (!(now = deploy_get(d, d->a, target_of(d, step, ""), e)))
			return -1;
		json_put(d->a, spec, "TaskTemplate/ForceUpdate",
		         json_number(d->a,
		                     json_int(now, "Spec/TaskTemplate/ForceUpdate") + restart));
		target = admin_query(&d->admin, target_of(d, step, "/update"), "version",
		                     json_text(now, "Version/Index"));
	}
	if (!(answer = deploy_send(d, "POST", target, spec, e)))
		return -1;
	JSON_EACH (warning, json_at(answer, "Warnings"))
		if (!strs_has(&d->findings.notes,
		              arena_printf(d->a, "%s: %s", run->key, warning->text)))
			deploy_say(d, "%s: warning: %s", run->key, warning->text);
	return 0;
}

/* Returns 1 if this rollout has changed files that the service binds, 0, or -1. */
static int files_check_out(struct rollout *r, const struct json *spec, struct err *e)
{
	struct arena *a = r->d->a;
	bool refreshed = false;

	JSON_EACH (version, json_parse(a, str_of(json_text(spec, SPEC_FILES)), NULL)) {
		struct str live = str_of(version->name);
		int changed = strs_has(&r->checked_out, live)
		                      ? 0
		                      : checkout_apply(r->d, version->text, live.p, e);

		if (changed < 0)
			return -1;
		strs_add(a, &r->checked_out, live);
		if (changed)
			strs_add(a, &r->refreshed, live);
		refreshed |= strs_has(&r->refreshed, live);
	}
	return refreshed;
}

/* The plan restarts only those that have the service in depends_on. */
static void new_address_warn(struct rollout *r, const struct run *created)
{
	for (const struct run *it = r->runs; it < r->end; it++) {
		const struct step *step = it->step;

		if ((step->action == ACTION_NONE || step->action == ACTION_UPDATE) &&
		    !step->replaces_tasks &&
		    (spec_hosts(r->d->a, step->spec).n ||
		     json_has(step->spec, "EndpointSpec/Ports")))
			deploy_say(r->d,
			           "%s: warning: %s gets a new address; if it has looked that name "
			           "up only "
			           "once, as nginx does, run `docker service update --force %s`",
			           it->key, created->key, step->name.p);
	}
}

/* A service that the data center has rolled back has the right spec, but its task may have read the
 * failed version's files. Sending that spec again also ends the report of its failure. */
static int begin(struct rollout *r, struct run *run, struct err *e)
{
	const struct step *step = run->step;
	bool unchanged = step->action == ACTION_NONE, restart = step->action == ACTION_RESTART;
	int refreshed;

	run->began_ms = run->moved_ms = run->said_ms = clock_mono_ms();
	run->phase = DONE;
	if (unchanged && r->kind == ROLLOUT_FRESH)
		return 0;
	if (stack_lock_check(r->d, e) || (refreshed = files_check_out(r, step->spec, e)) < 0)
		return -1;
	restart |= unchanged && refreshed && !spec_is_job(step->spec);
	run->sent =
		!unchanged || restart ||
		str_starts(str_of(json_text(step->present, "UpdateStatus/State")), STR("rollback"));
	if (!spec_is_job(step->spec))
		run->phase = run->sent || r->kind == ROLLOUT_RESUMED ? BEGUN : DONE;
	else if (spec_runs_once(step->spec) &&
	         (step->action == ACTION_RUN ||
	          (unchanged && !json_has(step->present, "Progress/settled"))))
		run->phase = BEGUN;
	if (!run->sent)
		return 0;
	if (run->phase == BEGUN)
		deploy_say(r->d, "%s: %s", run->key,
		           step->action == ACTION_RUN ? "running"
		           : step->present            ? "updating"
		                                      : "starting");
	if (!step->present && !spec_is_job(step->spec) &&
	    (r->d->returning || json_member(r->d->stack.released, step->name.p)))
		new_address_warn(r, run);
	if ((step->in_the_way && service_delete(r->d, run, e)) ||
	    compose_containers_do(r->d, step->spec, "POST", "/stop", e))
		return -1;
	return spec_send(r->d, run, restart, e);
}

static bool frees_port_for(const struct step *other, const struct step *step)
{
	JSON_EACH (port, json_at(step->spec, "EndpointSpec/Ports"))
		if (spec_publishes(json_at(other->present, "Spec"), port) &&
		    !spec_publishes(other->spec, port))
			return true;
	return false;
}

static bool may_begin(const struct rollout *r, const struct run *run)
{
	for (const struct run *other = r->runs; other < r->end; other++) {
		if (other->step->action == ACTION_REMOVE)
			continue;
		if (other->phase == WAITING && frees_port_for(other->step, run->step))
			return false;
		if (other->phase <
		            (spec_awaits_health(run->step->spec, other->key) ? READY : STARTED) &&
		    r->kind != ROLLOUT_UNDO &&
		    spec_depends_on(run->step->spec, other->step->name.p))
			return false;
	}
	return true;
}

static bool goes_on(const struct rollout *r)
{
	return !r->failure.code || r->kind == ROLLOUT_UNDO;
}

/* If steps wait for each other, the first is tried all the same. */
static struct run *next_to_begin(const struct rollout *r)
{
	struct run *first = NULL;
	bool any_active = false;

	for (struct run *run = r->runs; run < r->end && goes_on(r); run++) {
		any_active |= is_active(run);
		if (run->phase != WAITING || run->step->action == ACTION_REMOVE)
			continue;
		if (may_begin(r, run))
			return run;
		first = first ?: run;
	}
	return any_active ? NULL : first;
}

/* --- watching --- */

/* After a rollback the failed task is not of the present spec, so all tasks are read. */
static void failure_show(struct deploy *d, const struct run *run, const struct json *service)
{
	struct str filters = json_format(d->a, "{'service':['%s']}", json_text(service, "ID"));
	int64_t before =
		json_int(task_newest(json_at(run->step->present, "Tasks")), "Version/Index");
	struct json *ended = json_make(d->a, "[]");
	struct err ignored;
	const struct json *tasks =
		deploy_get(d, d->a, target_filtered(d->a, "/tasks", filters), &ignored);
	const struct json *culprit = NULL;

	JSON_EACH (task, tasks) {
		if (strstr(json_text(service, "UpdateStatus/Message"), json_text(task, "ID")))
			culprit = task;
		if (json_int(task, "Version/Index") > before &&
		    (json_is(task, "Status/State", "failed") ||
		     json_is(task, "Status/State", "complete")))
			json_append(d->a, ended, "", task);
	}
	culprit = culprit ?: task_newest(ended->first ? ended : tasks);
	show_log(d, run->key, culprit, LAST_LINES, &(size_t){ 0 });
	show_failed_check(d, run->key, culprit);
}

static void finish(struct rollout *r, struct run *run, const char *word)
{
	run->phase = DONE;
	if (run->sent)
		deploy_say(r->d, "%s: %s (%lld s)", run->key, word,
		           (long long)(clock_mono_ms() - run->began_ms + 500) / 1000);
}

static void time_check(struct rollout *r, struct run *run, const struct json *service,
                       const char *state)
{
	int64_t now_ms = clock_mono_ms();

	if (now_ms - run->moved_ms >
	    r->d->timeout_ms + json_int(service, "Spec/UpdateConfig/Monitor") / NS_PER_MS +
	            json_int(service, "Spec/UpdateConfig/Delay") / NS_PER_MS) {
		give_up(r, run,
		        arena_printf(r->d->a, "%s, after %s (--timeout waits longer)", state,
		                     r->d->timeout)
		                .p);
		failure_show(r->d, run, service);
	} else if (now_ms - run->said_ms > QUIET_MS) {
		run->said_ms = now_ms;
		deploy_say(r->d, "%s: %s", run->key, state);
	}
}

/* A job that runs has no time limit. */
static void job_watch(struct rollout *r, struct run *run, const struct json *service)
{
	const struct json *task = task_newest(json_at(service, "Tasks"));
	const char *message = json_text(service, "Progress/message");
	bool settled = json_has(service, "Progress/settled");

	if (json_has(task, "Status/ContainerStatus/ContainerID") &&
	    (settled || clock_mono_ms() - run->said_ms > LOG_MS)) {
		if (!run->logged || !json_is(task, "ID", run->logged)) {
			run->logged = arena_cstr(r->d->a, str_of(json_text(task, "ID")));
			run->lines = 0;
		}
		show_log(r->d, run->key, task, "all", &run->lines);
		run->moved_ms = run->said_ms = clock_mono_ms();
	}
	if (json_has(service, "Progress/failed")) {
		give_up(r, run, message);
		if (!run->lines)
			failure_show(r->d, run, service);
	} else if (settled) {
		finish(r, run, "done");
	} else {
		time_check(r, run, service, *message ? message : "its task has not started");
	}
}

/* What the tasks of the new spec show. */
struct census {
	int64_t running;
	bool alive;              /* a task has been started, and has not ended for good */
	bool restarted, repeats; /* in the same container; again and again after the status 0 */
	bool closed;             /* a task's port has not opened */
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
		c.checking |= json_is(task, "Status/State", "starting") &&
		              !json_has(task, "Status/Err") && !json_has(task, "Status/PortClosed");
		c.restarted |= json_has(task, "Status/Restarts");
		c.repeats |= json_int(task, "Status/Restarts") >= REPEATS &&
		             !json_has(task, "Status/ContainerStatus/ExitCode");
		c.alive |= c.running || c.restarted || json_is(task, "Status/State", "starting");
	}
	return c;
}

/* Files also list ports on which nothing listens. But the door needs its port, and so do the
 * clients of one that the former version had open. */
static bool port_is_awaited(const struct rollout *r, const struct run *run)
{
	const struct json *spec = run->step->spec, *former = run->step->present;
	struct census was = census_take(former);

	if (json_has(spec, "Labels/triton.http.host"))
		return true;
	if (was.running && !was.closed && r->kind != ROLLOUT_UNDO &&
	    json_has(spec, "EndpointSpec/Ports") &&
	    !json_has(former, "Spec/" CONTAINER "Healthcheck") &&
	    json_alike(json_at(spec, "EndpointSpec"), json_at(former, "Spec/EndpointSpec")))
		return true;
	for (const struct run *other = r->runs; other < r->end && !was.closed; other++)
		if (other->phase == WAITING &&
		    spec_depends_on(other->step->spec, run->step->name.p))
			return clock_mono_ms() - run->began_ms < MIN(PORT_MS, r->d->timeout_ms);
	return false;
}

/* Many files rely on restarts in place of depends_on: a new service may crash until another one has
 * come up. */
static bool may_yet_recover(const struct rollout *r, const struct run *run,
                            const struct json *services)
{
	for (const struct run *other = r->runs; other < r->end && !run->step->present; other++) {
		const struct json *service = json_member(services, other->step->name.p);

		if (other == run || other->step->present || json_has(service, "Progress/failed"))
			continue;
		if (is_active(other) ||
		    (spec_depends_on(run->step->spec, other->step->name.p) &&
		     json_find(json_at(service, "Tasks"), "Status/PortClosed", "true")))
			return true;
	}
	return false;
}

/* Under Compose's rules, a task that crashes or is unhealthy has until the time limit. */
static bool may_recover_in_place(const struct rollout *r, const struct run *run,
                                 const struct json *service)
{
	return json_has(service, "Progress/compose") &&
	       json_is(service, "Progress/state", "failed") && !is_dispensable(run) &&
	       (r->kind != ROLLOUT_UNDO || !census_take(service).restarted);
}

static void recovery_await(struct rollout *r, struct run *run, const struct json *service)
{
	if (!run->explained) {
		deploy_say(r->d, "%s: does not work yet; it has %s to recover", run->key,
		           r->d->timeout);
		failure_show(r->d, run, service);
	}
	run->explained = true;
	time_check(r, run, service, json_text(service, "Progress/message"));
}

/* That is enough for `service_started`, once the name leads to no old task. A port that the file
 * states gets a while to open, which only spares the dependents a race. */
static bool has_started(const struct rollout *r, const struct run *run, const struct json *service)
{
	struct census c = census_take(service);

	return json_has(service, "Progress/compose") && c.alive &&
	       json_int(service, "ServiceStatus/RunningTasks") <= c.running &&
	       (!c.closed || c.restarted ||
	        clock_mono_ms() - run->began_ms >= MIN(PORT_MS, r->d->timeout_ms / 2));
}

static void monitor_begin(struct rollout *r, struct run *run)
{
	if (run->phase < READY && run->sent)
		deploy_say(r->d, "%s: up; watching that it stays up", run->key);
	run->phase = READY;
}

static void service_watch(struct rollout *r, struct run *run, const struct json *services)
{
	const struct json *service = json_member(services, run->step->name.p);
	const char *message = json_text(service, "Progress/message");
	bool failed = json_has(service, "Progress/failed");
	struct census c = census_take(service);

	if (c.running > run->running || (c.checking && !failed && !c.restarted) ||
	    json_has(service, "Progress/stopping"))
		run->moved_ms = clock_mono_ms();
	run->running = MAX(run->running, c.running);
	run->has_exited = json_is(task_newest(json_at(service, "Tasks")), "Status/State", "failed");
	if (run->phase == BEGUN && has_started(r, run, service))
		run->phase = STARTED;
	if (service_has_finished(service)) {
		finish(r, run, "has ended with status 0");
	} else if (str_starts(str_of(json_text(service, "UpdateStatus/State")), STR("rollback"))) {
		give_up(r, run, json_text(service, "UpdateStatus/Message"));
		failure_show(r->d, run, service);
	} else if (c.repeats && !c.closed && !json_has(service, "Spec/EndpointSpec/Ports") &&
	           !spec_hosts(r->d->a, run->step->spec).n) {
		finish(r, run, "ends with status 0, and is started again each time");
	} else if (failed && c.alive && may_recover_in_place(r, run, service)) {
		recovery_await(r, run, service);
	} else if (failed && (is_dispensable(run) || !may_yet_recover(r, run, services))) {
		give_up(r, run, message);
		failure_show(r->d, run, service);
	} else if (c.closed && port_is_awaited(r, run)) {
		time_check(r, run, service, "nothing listens on its port");
	} else if (!failed && json_has(service, "Progress/settled")) {
		finish(r, run, "ready");
	} else {
		if (c.running && c.running >= json_int(service, "ServiceStatus/DesiredTasks") &&
		    c.running >= json_int(service, "ServiceStatus/RunningTasks"))
			monitor_begin(r, run);
		time_check(r, run, service, message);
	}
}

/* After a failure only jobs are awaited, since a migration must not be cut short. */
static bool is_awaited(const struct rollout *r, const struct run *run)
{
	return is_active(run) && (goes_on(r) || spec_is_job(run->step->spec));
}

/* Returns how many steps it has looked at, or -1. */
static int watch(struct rollout *r, int pause_ms, struct err *e)
{
	const struct json *services = NULL;
	auto_arena a = ARENA_INIT;
	int watched = 0;

	for (struct run *run = r->runs; run < r->end; run++) {
		const struct json *service;

		if (!is_awaited(r, run))
			continue;
		if (watched++ == 0) {
			clock_sleep_ms(pause_ms);
			if (!(services = stack_read_services(r->d, &a, e)))
				return -1;
		}
		if (!(service = json_member(services, run->step->name.p)))
			fail(r, run, "somebody has removed it");
		else if (spec_is_job(run->step->spec))
			job_watch(r, run, service);
		else
			service_watch(r, run, services);
	}
	return watched;
}

/* --- the whole --- */

static void removals_do(struct rollout *r, bool in_the_way)
{
	struct err why;

	for (struct run *run = r->runs; run < r->end && goes_on(r); run++)
		if (run->step->action == ACTION_REMOVE && run->step->in_the_way == in_the_way &&
		    service_delete(r->d, run, &why))
			fail(r, run, why.msg);
}

int deploy_roll_out(struct deploy *d, const struct plan *plan, enum rollout_kind kind,
                    struct err *e)
{
	struct rollout r = { .d = d,
		             .kind = kind,
		             .runs = arena_new_n(d->a, struct run, plan->steps.n) };
	struct strs answered = { 0 };
	int pause_ms = POLL_MIN_MS, watched;
	struct err why;

	r.end = r.runs + plan->steps.n;
	for (size_t i = 0; i < plan->steps.n; i++)
		r.runs[i] = (struct run){ .step = &plan->steps.v[i],
			                  .key = spec_key(plan->steps.v[i].spec) };
	if (kind != ROLLOUT_UNDO && !d->rollback)
		answered = sites_answering(d, plan);
	removals_do(&r, true);
	do {
		for (struct run *run; (run = next_to_begin(&r)); pause_ms = POLL_MIN_MS)
			if (begin(&r, run, &why))
				fail(&r, run, why.msg);
		watched = watch(&r, pause_ms, e);
		pause_ms = MIN(pause_ms + pause_ms / 8, POLL_MAX_MS);
	} while (watched > 0);
	if (watched < 0)
		return -1;
	removals_do(&r, false);
	return r.failure.code ? err_set(e, r.failure.code, "%s", r.failure.msg)
	                      : sites_compare(d, plan, answered, e);
}
