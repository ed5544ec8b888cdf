/* Sends the specs of a rollout, and watches what becomes of them. */
#include "deploy/run.h"

#include "base/clock.h"
#include "deploy/rollout.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>

#define POLL_MIN_MS 40
#define POLL_MAX_MS 250
#define MESSAGE_MS  2000 /* for which a step says the same before that is reported */

struct steps {
	struct run *run;
	struct remote *dc;
	struct rollout rollout;
	int64_t release; /* whose stored specs are sent, or 0 */
};

/* --- changing a service --- */

bool compose_container_is_of(const struct json *container, const struct json *spec)
{
	return json_is(container, "Labels/" COMPOSE_SERVICE, spec_key(spec));
}

int container_request(struct remote *dc, const char *method, const char *id, const char *suffix,
                      struct err *e)
{
	return remote_send(dc, method, target_of(dc->a, "/containers/", id, suffix), NULL, e) ? 0
	                                                                                      : -1;
}

static int compose_containers_stop(struct run *r, const struct json *spec, struct err *e)
{
	JSON_EACH (container, r->dc.stack.containers) {
		const char *id = json_text(container, "Id");

		if (!compose_container_is_of(container, spec) ||
		    json_is(container, "State", "created") || json_is(container, "State", "exited"))
			continue;
		run_note_done(r, &r->op.progress.done.stopped, str_of(id));
		if (run_report(r, e) || container_request(&r->dc, "POST", id, "/stop", e))
			return -1;
	}
	return 0;
}

static struct str service_target(struct remote *dc, const struct json *service, const char *suffix)
{
	return target_of(dc->a, "/services/", json_text(service, "ID"), suffix);
}

/* Any update runs a job, so one that only goes back is given nothing to complete. */
static struct json *spec_for(const struct steps *x, const struct operation_step *s,
                             const struct json *service)
{
	struct arena *a = x->dc->a;
	struct json *spec = json_copy(a, json_member(x->rollout.specs, s->service.p));

	if (spec && service)
		spec_keep(a, spec, json_at(service, "Spec"), s->keeps_routes, s->keeps_networks);
	if (spec_runs_once(spec) && s->action != ACTION_RUN && !json_at(spec, "Mode/GlobalJob"))
		json_put(a, spec, "Mode/ReplicatedJob/TotalCompletions", json_number(a, 0));
	return spec;
}

static const struct json *stored_spec_send(struct steps *x, const struct operation_step *s,
                                           const struct json *spec, struct err *e)
{
	struct json *body = json_make(
		x->dc->a,
		"{'service':'%.*s','restart':%s,'idle':%s,'keeps_routes':%s,'keeps_networks':%s}",
		STR_ARG(s->service), JSON_BOOL_ARG(s->restarts),
		JSON_BOOL_ARG(spec_runs_once(spec)), JSON_BOOL_ARG(s->keeps_routes),
		JSON_BOOL_ARG(s->keeps_networks));

	return run_post(x->run,
	                arena_printf(x->dc->a, "/releases/%lld/apply", (long long)x->release).p,
	                body, e);
}

/* `service` is NULL if it is to be created. Scaling may have changed it since it was read. */
static const struct json *new_spec_send(struct remote *dc, const struct operation_step *s,
                                        struct json *spec, const struct json *service,
                                        struct err *e)
{
	const struct json *now;

	if (!service)
		return remote_send(dc, "POST", STR("/services/create"), spec, e);
	if (!(now = remote_get(dc, dc->a, service_target(dc, service, ""), e)))
		return NULL;
	json_put(dc->a, spec, "TaskTemplate/ForceUpdate",
	         json_number(dc->a, json_int(now, "Spec/TaskTemplate/ForceUpdate") + s->restarts));
	return remote_send(dc, "POST",
	                   target_with(dc->a, service_target(dc, service, "/update"), "version",
	                               json_text(now, "Version/Index")),
	                   spec, e);
}

static int step_send(struct steps *x, const struct operation_step *s, struct json *spec,
                     const struct json *service, struct err *e)
{
	bool removes = s->action == ACTION_REMOVE || s->in_the_way;
	const struct json *answer;

	if (removes && service &&
	    !remote_send(x->dc, "DELETE", service_target(x->dc, service, ""), NULL, e))
		return -1;
	if (s->action == ACTION_REMOVE ||
	    (spec_runs_once(spec) && s->action != ACTION_RUN && json_at(spec, "Mode/GlobalJob")))
		return 0;
	if (compose_containers_stop(x->run, spec, e))
		return -1;
	answer = x->release ? stored_spec_send(x, s, spec, e)
	                    : new_spec_send(x->dc, s, spec, removes ? NULL : service, e);
	JSON_EACH (warning, x->release ? NULL : json_at(answer, "Warnings"))
		run_say(x->run, "%.*s: warning: %s", STR_ARG(s->name), warning->text);
	return answer ? 0 : -1;
}

/* The plan restarts only those that have the service in depends_on. */
static void new_address_warn(struct steps *x, const struct plan *plan, const struct step *created)
{
	for (const struct step *it = plan->steps.v; it < plan->steps.v + plan->steps.n; it++)
		if ((it->action == ACTION_NONE || it->action == ACTION_UPDATE) &&
		    !it->replaces_tasks &&
		    (spec_hosts(x->dc->a, it->spec).n || json_has(it->spec, "EndpointSpec/Ports")))
			run_say(x->run,
			        "%s: warning: %s gets a new address; if it has looked that name up "
			        "only once, as nginx does, run `docker service update --force %s`",
			        spec_key(it->spec), spec_key(created->spec), it->name.p);
}

static void beginning_log(struct steps *x, const struct operation_step *s,
                          const struct json *service)
{
	if (x->rollout.is_undo && spec_runs_once(json_at(service, "Spec")) &&
	    json_find(json_at(service, "Tasks"), "Status/State", "running"))
		run_say(x->run, "%.*s: is stopped halfway", STR_ARG(s->name));
	if (s->action == ACTION_REMOVE)
		run_say(x->run, "%.*s: removing", STR_ARG(s->name));
	else
		run_detail(x->run, "%.*s: %s", STR_ARG(s->name),
		           s->action == ACTION_RUN ? "running"
		           : s->existed            ? "updating"
		                                   : "starting");
}

/* With the rights of the account, the way back removes only what the operation has created. */
static bool must_spare(const struct steps *x, const struct operation_step *s)
{
	const struct operation_progress *p = &x->run->op.progress;

	return x->rollout.is_undo && p->as_account &&
	       (s->action == ACTION_REMOVE || s->in_the_way) &&
	       !strs_has(&p->done.created, s->service);
}

static int step_begin(struct steps *x, struct operation_step *s, const struct json *services,
                      struct err *e)
{
	const struct json *service = json_member(services, s->service.p);
	struct json *spec = spec_for(x, s, service);
	bool is_resumed = s->state == STEP_SENDING;
	int refreshed;

	if (s->existed && !service && s->action != ACTION_REMOVE && !s->in_the_way &&
	    !run_kind(x->run)->exchanges_data)
		return err_set(e, EIO, "somebody has removed it");
	if (must_spare(x, s) || (!is_resumed && rollout_skips(&x->rollout, s, service))) {
		s->state = STEP_DONE;
		return 0;
	}
	if (!is_resumed) {
		if ((refreshed = files_check_out(x->run, spec, x->rollout.is_undo, e)) < 0)
			return -1;
		if (rollout_prepare(s, spec, service, refreshed))
			beginning_log(x, s, service);
		if (s->is_sent && run_report(x->run, e))
			return -1;
	}
	if (s->is_sent && !(is_resumed && step_has_arrived(&x->rollout, s, spec, service)) &&
	    step_send(x, s, spec, service, e))
		return -1;
	x->rollout.now_ms = clock_mono_ms();
	rollout_watch(&x->rollout, s);
	return 0;
}

/* --- watching --- */

/* As happens to the check that runs while its container is stopped. */
static bool was_cut_short(const struct json *result)
{
	int64_t status = json_int(result, "ExitCode");

	return status < 0 || status == 128 + SIGKILL;
}

static void failed_check_log(struct run *r, const char *key, const struct json *task)
{
	const char *id = json_text(task, "Status/ContainerStatus/ContainerID");
	const struct json *container, *last = NULL;
	struct str output, line;
	struct err ignored;

	if (!*id)
		return;
	container = remote_probe(&r->dc, r->dc.a, target_of(r->dc.a, "/containers/", id, "/json"),
	                         &ignored);
	JSON_EACH (result, json_at(container, "State/Health/Log"))
		if (!json_int(last, "ExitCode") || !was_cut_short(result))
			last = result;
	if (!json_int(last, "ExitCode"))
		return;
	run_say(r, "%s: its health check has failed with status %lld", key,
	        (long long)json_int(last, "ExitCode"));
	for (output = str_of(json_text(last, "Output"));
	     output.n && str_next(&output, '\n', &line);)
		run_log(r, LINE_OUTPUT, "",
		        arena_printf(r->dc.a, "  %s | %.*s", key, STR_ARG(line)));
}

/* After a rollback the failed task is not of the present spec, so all tasks are read. */
static void failure_log(struct steps *x, const struct operation_step *s, const struct json *service)
{
	struct arena *a = x->dc->a;
	struct str filters = json_format(a, "{'service':['%s']}", json_text(service, "ID"));
	const struct json *tasks, *culprit = NULL;
	struct json *ended = json_make(a, "[]");
	struct err ignored;

	if (!service)
		return;
	tasks = remote_get(x->dc, a, target_filtered(a, "/tasks", filters), &ignored);
	JSON_EACH (task, tasks) {
		if (strstr(json_text(service, "UpdateStatus/Message"), json_text(task, "ID")))
			culprit = task;
		if (json_int(task, "Version/Index") > s->newest_task &&
		    (json_is(task, "Status/State", "failed") ||
		     json_is(task, "Status/State", "complete")))
			json_append(a, ended, "", task);
	}
	culprit = culprit ?: task_newest(ended->first ? ended : tasks);
	run_log_output(x->run, s->name.p, culprit);
	failed_check_log(x->run, s->name.p, culprit);
}

/* A node that has died counts as up for some seconds, and so do its tasks. Returns the name of one
 * that does not answer, or NULL. */
static const char *silent_node(struct remote *dc, const struct json *service)
{
	struct strs asked = { 0 };
	struct err why;

	JSON_EACH (task, json_at(service, "Tasks")) {
		const char *id = json_text(task, "Status/ContainerStatus/ContainerID");
		const char *node = json_text(task, "NodeID");

		if (!json_is(task, "Status/State", "running") || strs_has(&asked, str_of(node)))
			continue;
		strs_add(dc->a, &asked, str_of(node));
		if (!remote_probe(
			    dc, dc->a,
			    target_of(dc->a, "/containers/", id, "/stats?stream=0&one-shot=1"),
			    &why) &&
		    remote_is_outage(&why))
			return json_text(remote_probe(dc, dc->a,
			                              target_of(dc->a, "/nodes/", node, ""), &why),
			                 "Description/Hostname");
	}
	return NULL;
}

static void step_fail(struct steps *x, struct operation_step *s, const char *why)
{
	s->state = STEP_FAILED;
	s->message = run_keep(x->run, str_head(str_of(why), OPERATION_LINE_MAX));
	run_say(x->run, "%.*s: failed: %s", STR_ARG(s->name), why);
}

static void waiting_note(struct steps *x, struct operation_step *s, const struct json *service,
                         const char *text)
{
	const struct json *task = task_newest(json_at(service, "Tasks"));
	struct run *r = x->run;

	if (spec_is_job(json_at(service, "Spec")) &&
	    json_has(task, "Status/ContainerStatus/ContainerID") &&
	    !str_is(s->task, json_text(task, "ID"))) {
		s->task = run_keep(r, str_of(json_text(task, "ID")));
		r->is_dirty = true;
	}
	if (str_eq(s->message, str_head(str_of(text), OPERATION_LINE_MAX)) ||
	    (!r->is_dirty && x->rollout.now_ms - r->reported_ms < MESSAGE_MS))
		return;
	s->message = run_keep(r, str_head(str_of(text), OPERATION_LINE_MAX));
	r->is_dirty = true;
}

static void end_log(struct steps *x, struct operation_step *s, const struct json *service,
                    const char *word)
{
	const struct step_clock *clock = &x->rollout.clocks[s - x->rollout.steps.v];
	bool is_job = spec_is_job(json_at(service, "Spec"));
	const struct json *task = is_job ? task_newest(json_at(service, "Tasks")) : NULL;
	long long seconds = (x->rollout.now_ms - clock->began_ms + 500) / 1000;

	s->message = STR_NONE;
	x->run->is_dirty = true;
	if (is_job ? s->action == ACTION_RUN || s->task.n : s->is_sent)
		run_log(x->run, is_job ? LINE_JOB_END : LINE_NEWS, json_text(task, "ID"),
		        arena_printf(x->dc->a, "%.*s: %s (%lld s)", STR_ARG(s->name), word,
		                     seconds));
}

static void step_watch(struct steps *x, struct operation_step *s, const struct json *services)
{
	const struct json *service = json_member(services, s->service.p);
	const char *node;
	struct verdict v;

	if (rollout_wants_activity(&x->rollout, s, service))
		rollout_note_activity(&x->rollout, s, service_activity(x->dc, service));
	v = rollout_observe(&x->rollout, s, services);
	if (v.kind == VERDICT_READY && (node = silent_node(x->dc, service)))
		v = rollout_wait(&x->rollout, s,
		                 arena_printf(x->dc->a, "its node %s does not answer", node).p);
	rollout_conclude(s, v);
	if (v.kind == VERDICT_WAIT) {
		waiting_note(x, s, service, v.text);
	} else if (v.kind == VERDICT_READY || v.kind == VERDICT_DONE) {
		end_log(x, s, service, v.text);
	} else {
		if (v.kind == VERDICT_SICK)
			run_say(x->run, "%.*s: %s", STR_ARG(s->name), v.text);
		if (v.kind == VERDICT_FAILED)
			step_fail(x, s, v.text);
		if (v.kind == VERDICT_DISPENSED) {
			run_say(x->run,
			        "%.*s: warning: %s; nothing requires it, so the deploy goes on",
			        STR_ARG(s->name), v.text);
			run_warn(x->run,
			         arena_printf(x->dc->a,
			                      "%.*s has failed, but nothing requires it: %s",
			                      STR_ARG(s->name), v.text));
		}
		failure_log(x, s, service);
	}
}

/* --- the whole --- */

/* What somebody has removed meanwhile, as with `docker stack rm`, does not come back. */
static void plan_spare_removed(struct run *r, struct plan *plan)
{
	size_t kept = 0;

	for (const struct step *it = plan->steps.v; it < plan->steps.v + plan->steps.n; it++)
		if (it->present || strs_has(&r->op.progress.removed, it->name))
			plan->steps.v[kept++] = *it;
		else
			run_say(r, "%s: stays removed", spec_key(it->spec));
	plan->steps.n = kept;
}

static void steps_plan(struct steps *x)
{
	struct run *r = x->run;
	const struct operation_checkouts *files = &r->request.checkouts;
	bool is_undo = x->rollout.is_undo, returns = is_undo || run_kind(r)->returns;
	struct arena *a = x->dc->a;
	struct plan plan = release_plan(a, &x->dc->stack, x->rollout.specs, returns);

	for (size_t i = 0; i < files->n && !is_undo; i++)
		if (files->v[i].changes)
			plan_add_files(a, &x->dc->stack, arena_cstr(a, files->v[i].live), &plan);
	if (is_undo && !run_kind(r)->exchanges_data)
		plan_spare_removed(r, &plan);
	for (const struct step *it = plan.steps.v; it < plan.steps.v + plan.steps.n; it++)
		if (!it->present && !spec_is_job(it->spec) &&
		    (returns || json_member(x->dc->stack.released, it->name.p)))
			new_address_warn(x, &plan, it);
	r->op.progress.steps =
		steps_make(&r->lasting, &plan, !is_undo && !run_kind(r)->exchanges_data);
}

/* Begins what can begin, and looks at what runs. Returns whether there is more to do, or -1. */
static int steps_advance(struct steps *x, int *pause_ms, struct err *e)
{
	const struct json *services = services_read_all(x->dc, x->dc->a, e);
	struct rollout *all = &x->rollout;
	struct operation_step *s;
	bool awaits = false;

	if (!services)
		return -1;
	all->now_ms = clock_mono_ms();
	for (s = all->steps.v; s < all->steps.v + all->steps.n; s++)
		if (rollout_awaits(all, s))
			step_watch(x, s, services);
	while ((s = rollout_next(all, services))) {
		*pause_ms = POLL_MIN_MS;
		if (step_begin(x, s, services, e) == 0)
			continue;
		if (run_is_interrupted(x->run, e))
			return -1;
		step_fail(x, s, e->msg);
	}
	for (s = all->steps.v; s < all->steps.v + all->steps.n; s++)
		awaits |= rollout_awaits(all, s);
	return awaits;
}

static int steps_finish(struct steps *x, struct err *e)
{
	struct arena *of_phase = x->dc->a;
	int pause_ms = POLL_MIN_MS, more;

	do {
		auto_arena a = ARENA_INIT;

		x->dc->a = x->rollout.a = &a;
		more = steps_advance(x, &pause_ms, e);
		x->dc->a = of_phase;
		if (more > 0 && run_pause(x->run, pause_ms, e))
			return -1;
		pause_ms = MIN(pause_ms + pause_ms / 8, POLL_MAX_MS);
	} while (more > 0);
	return more;
}

int steps_run(struct run *r, int64_t release, bool is_undo, struct err *e)
{
	struct steps x = { r, &r->dc, .release = release };
	struct operation_steps *steps = &r->op.progress.steps;
	const struct json *specs = r->goal;
	struct kept_release kept;

	if (release || is_undo) {
		if (release_read(&r->dc, release, &kept, e))
			return -1;
		specs = kept.specs;
	}
	if (release_validate(specs, r->dc.project, e))
		return -1;
	x.rollout = (struct rollout){
		.specs = specs,
		.is_undo = is_undo,
		.goes_on = is_undo || run_kind(r)->exchanges_data,
		.watches_all = !is_undo && r->dc.history.state.record.first_has_failed,
		.timeout_ms = r->request.timeout_ms,
	};
	if (!steps->n)
		steps_plan(&x);
	x.rollout.steps = *steps;
	x.rollout.clocks = arena_new_n(r->dc.a, struct step_clock, steps->n);
	if (steps_finish(&x, e))
		return -1;
	for (const struct operation_step *s = steps->v; s < steps->v + steps->n; s++)
		if (s->state == STEP_FAILED)
			return err_set(e, EIO, "%.*s has failed: %.*s", STR_ARG(s->name),
			               STR_ARG(str_head(s->message, 300)));
	return 0;
}
