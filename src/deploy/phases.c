/* The phases of a deploy, a rollback, a snapshot and a removal, and the way back from each. */
#include "deploy/run.h"

#include "base/clock.h"
#include "base/find.h"
#include "deploy/tree.h"
#include "model/volume/binds.h"

#include <errno.h>
#include <sys/param.h>

#define PAUSE_MIN_MS 100
#define PAUSE_MAX_MS 2000

static struct json *json_of(struct arena *a, const struct field *f, const void *object)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	json_encode(&b, f, object);
	return json_parse(a, buf_as_str(&b), NULL);
}

static bool change_has_begun(const struct run *r)
{
	return r->dc.history.state.change.has_begun;
}

static void release_note(struct run *r)
{
	struct deploy_state now;
	struct err unknown;

	deploy_state_read(&r->dc, r->dc.a, "?brief=1", &now, &unknown);
	r->op.progress.release = now.record.current;
}

/* --- before anything changes --- */

/* Its directories are made later, and its ports may be held by what it replaces. */
static struct json *spec_verifiable(struct remote *dc, const struct json *spec)
{
	struct json *copy = json_copy(dc->a, spec);

	JSON_EACH (mount, json_at(copy, CONTAINER "Mounts"))
		if (json_is(mount, "Type", "bind"))
			json_put(dc->a, mount, "BindOptions/CreateMountpoint",
			         json_make(dc->a, "true"));
	json_put(dc->a, copy, "EndpointSpec/Ports", NULL);
	JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
		if (!stack_has_port(&dc->stack, port))
			json_append(dc->a, copy, "EndpointSpec/Ports", port);
	return copy;
}

static int step_verify(struct remote *dc, const struct step *step, struct err *e)
{
	const struct json *verdict = remote_send(dc, "POST", STR("/triton/v1/services/check"),
	                                         spec_verifiable(dc, step->spec), e);
	const struct json *refusal =
		step->action == ACTION_REMOVE ? NULL : json_first(json_at(verdict, "refusals"));

	if (step->action == ACTION_REMOVE || step->in_the_way)
		refusal = refusal ?: json_at(verdict, "removal_refusal");
	if (refusal)
		err_set(e, EPERM, "%s", refusal->text);
	return !verdict || refusal ? err_wrap(e, "nothing has changed: %s", spec_key(step->spec))
	                           : 0;
}

/* The client has asked the same, but any client can hand an operation over. */
int phase_verify(struct run *r, struct err *e)
{
	struct plan plan = release_plan(r->dc.a, &r->dc.stack, r->goal, true);

	for (size_t i = 0; i < plan.steps.n; i++)
		if (plan.steps.v[i].action != ACTION_NONE &&
		    step_verify(&r->dc, &plan.steps.v[i], e))
			return -1;
	return 0;
}

static int copy_directories_make(struct run *r, struct err *e)
{
	const struct operation_request *q = &r->request;
	struct remote *dc = &r->dc;

	if (q->copy_writer.json.n &&
	    !remote_send(dc, "POST",
	                 target_with(dc->a, project_target(dc, "/volume"), "holder", r->holder),
	                 json_parse(dc->a, q->copy_writer.json, NULL), e))
		return -1;
	for (size_t i = 0; i < q->copy_directories.n; i++)
		if (tree_directory_ensure(dc, &q->copy_directories.v[i], e))
			return -1;
	return 0;
}

/* The request's volumes are those of the source that need a snapshot first. */
int phase_copy(struct run *r, struct err *e)
{
	struct operation_progress *p = &r->op.progress;
	struct project_copy q = r->request.copy;
	struct strs copies = { 0 };
	int rc = snapshots_take(r, r->request.volumes, arena_cstr(r->dc.a, q.of.snapshot), e);

	q.of.snapshot = p->snapshot.n ? p->snapshot : q.of.snapshot;
	p->snapshot = STR_NONE; /* they are not this project's */
	p->snapshots = (struct strs){ 0 };
	if (rc || !run_post(r, "/copy", json_of(r->dc.a, project_copy_fields, &q), e))
		return err_wrap(e, "nothing has changed");
	run_say(r, "Copying the data");
	for (size_t i = 0; i < q.volumes.n; i++)
		strs_add(r->dc.a, &copies, q.volumes.v[i].key);
	if (restores_await(r, copies, "installed", e) || copy_directories_make(r, e))
		return err_wrap(e, "the copy has not started");
	return 0;
}

int deploy_record_begin(struct run *r, struct err *e)
{
	struct operation_progress *p = &r->op.progress;
	struct deploy_begin q = r->request.deploy;

	q.snapshot = p->snapshot;
	q.stops = run_kind(r)->exchanges_data;
	if (!change_has_begun(r) &&
	    !run_post(r, "/begin", json_of(r->dc.a, deploy_begin_fields, &q), e))
		return -1;
	p->has_begun = true;
	return 0;
}

/* Once it is listed, a cancellation comes too late. */
int snapshot_save(struct run *r, struct err *e)
{
	const char *label = arena_cstr(r->dc.a, r->request.deploy.snapshot);
	bool is_listed = r->is_resumed &&
	                 FIND_BY(&r->dc.history.state.record.snapshots, label, str_of(label));

	if (!is_listed &&
	    (run_pause(r, 0, e) || snapshots_take(r, r->request.volumes, label, e) ||
	     !run_post(r, "/snapshots", json_make(r->dc.a, "{'label':'%s'}", label), e)))
		return -1;
	r->op.progress.snapshot = run_keep(r, str_of(label));
	release_note(r);
	return 0;
}

int snapshot_go_back(struct run *r, struct err *e)
{
	(void)e;
	snapshots_discard(r, arena_cstr(r->dc.a, r->request.deploy.snapshot));
	return 0;
}

int phase_save(struct run *r, struct err *e)
{
	const char *label = arena_cstr(r->dc.a, r->request.deploy.snapshot);

	if (!r->request.copy.of.project.n && snapshots_take(r, r->request.volumes, label, e))
		return err_wrap(e, "no service has changed%s",
		                e->code == ECANCELED ? "" : " (--no-snapshot deploys without)");
	return deploy_record_begin(r, e) ? err_wrap(e, "no service has changed") : 0;
}

/* --- the new release --- */

static int restore_blame(const struct run *r, struct err *e)
{
	return run_kind(r)->exchanges_data
	               ? err_wrap(e, "the data is restored, but its release does not run")
	               : -1;
}

int phase_roll_out(struct run *r, struct err *e)
{
	if (!r->op.progress.steps.n && !run_kind(r)->exchanges_data)
		sites_note_answering(r);
	return steps_run(r, r->request.deploy.release, false, e) ? restore_blame(r, e) : 0;
}

/* Where no better version is known, the new one stays, so that it can be examined. */
int phase_check(struct run *r, struct err *e)
{
	int rc = sites_check(r, true, e);

	if (rc > 0 || (rc && run_is_interrupted(r, e)))
		return -1;
	if (rc)
		run_blame(r, e->msg);
	return 0;
}

/* If no spec has changed, a rollback keeps its target. */
static int deploy_record_end(struct run *r, bool succeeded, struct err *e)
{
	struct remote *dc = &r->dc;
	bool changed =
		succeeded && release_plan(dc->a, &dc->stack, dc->history.current, true).changes;

	if (!change_has_begun(r))
		return 0;
	return run_post(r, "/end",
	                json_make(dc->a, "{'succeeded':%s,'changed':%s}", JSON_BOOL_ARG(succeeded),
	                          JSON_BOOL_ARG(changed)),
	                e)
	               ? 0
	               : -1;
}

/* Once the release is made, there is no way back, so what follows may only warn. */
int phase_finish(struct run *r, struct err *e)
{
	struct remote *dc = &r->dc;
	struct err why;

	if (change_has_begun(r) && (files_finish(r, e) || deploy_record_end(r, true, e)))
		return -1;
	JSON_EACH (spec, r->goal)
		JSON_EACH (container, dc->stack.containers)
			if (compose_container_is_of(container, spec) &&
			    container_request(dc, "DELETE", json_text(container, "Id"), "?force=1",
			                      &why))
				run_say(r,
				        "%s: warning: its container of `docker compose up` stays: "
				        "%s",
				        spec_key(spec), why.msg);
	release_note(r);
	return 0;
}

/* --- a removal --- */

/* The command that removes the rest also ends the operation. */
static int removal_await(struct run *r, struct strs volumes, struct err *e)
{
	struct arena *of_phase = r->dc.a;
	int rc = 1;

	for (int pause_ms = PAUSE_MIN_MS; rc > 0; pause_ms = MIN(2 * pause_ms, PAUSE_MAX_MS)) {
		auto_arena a = ARENA_INIT;
		const struct json *answer;

		r->dc.a = &a;
		answer = run_post(r, "/remove",
		                  json_make(&a, "{'volumes':%s}", json_strings(&a, volumes).p), e);
		r->dc.a = of_phase;
		if (!answer)
			return err_wrap(e, "%s",
			                pause_ms > PAUSE_MIN_MS
			                        ? "the services are removed, but not the data"
			                        : "it is not removed");
		if (json_has(answer, "done"))
			return 0;
		if (pause_ms == PAUSE_MIN_MS)
			run_say(r, "Waiting for the services to stop");
		rc = run_pause(r, pause_ms, e) ?: 1;
	}
	return rc;
}

int phase_remove(struct run *r, struct err *e)
{
	return removal_await(r, r->request.volumes, e);
}

/* --- the way back --- */

/* Nothing has run on the data of a copy that has not started. */
static int copy_remove(struct run *r, struct err *e)
{
	struct remote *dc = &r->dc;
	const struct project_origin *origin = &dc->history.state.record.copy_of;
	struct strs volumes = { 0 };
	const struct json *shown;

	if (!r->request.copy.of.project.n || !origin->project.n || origin->filled)
		return 0;
	if (run_report(r, e) || !(shown = remote_get(dc, dc->a, project_target(dc, ""), e)))
		return -1;
	JSON_EACH (volume, json_at(shown, "volumes"))
		if (json_has(volume, "own"))
			strs_add(dc->a, &volumes, str_of(json_text(volume, "name")));
	return removal_await(r, volumes, e);
}

/* Going back does not watch a service that it need not change, and leaves the data as a migration
 * has made it. */
static const char *remaining_trouble(struct run *r)
{
	struct strs keys = { 0 };
	struct err why;

	if (services_refresh(&r->dc, &why))
		return "";
	JSON_EACH (service, r->dc.stack.services)
		if (json_is(service, "Progress/state", "failed") &&
		    !service_has_finished(service) && !spec_is_job(json_at(service, "Spec")))
			strs_add(r->dc.a, &keys, str_of(spec_key(json_at(service, "Spec"))));
	if (keys.n)
		return arena_printf(r->dc.a, ", in which these do not run: %s",
		                    words_join(r->dc.a, keys))
		        .p;
	return sites_recheck(r, &why) ? arena_printf(r->dc.a, ", but %s", why.msg).p : "";
}

/* A job's container would run again, and that of a service in the release has been replaced. */
static bool needs_its_container(const struct run *r, const struct json *container)
{
	JSON_EACH (spec, r->goal)
		if (compose_container_is_of(container, spec))
			return !spec_is_job(spec) &&
			       !json_member(r->dc.history.current, spec->name);
	return false;
}

static int services_return(struct run *r, struct err *e)
{
	struct remote *dc = &r->dc;

	if (steps_run(r, dc->history.state.record.current, true, e))
		return -1;
	JSON_EACH (container, dc->stack.containers) {
		const char *id = json_text(container, "Id");

		if (strs_has(&r->op.progress.done.stopped, str_of(id)) &&
		    needs_its_container(r, container) &&
		    container_request(dc, "POST", id, "/start", e))
			return -1;
	}
	return 0;
}

static int first_deploy_leave(struct run *r, struct err *e)
{
	if (deploy_record_end(r, false, e))
		return -1;
	run_blame(r, arena_printf(r->dc.a,
	                          "A first deploy stays as it is; see `triton service logs %s`",
	                          r->dc.project)
	                     .p);
	return PHASE_FAILED;
}

static void success_blame(struct run *r)
{
	const char *name = r->dc.project, *trouble = remaining_trouble(r);

	if (!json_first(r->dc.stack.services) && !json_first(r->dc.stack.containers)) {
		run_blame(r, arena_printf(r->dc.a, "%s has no services now", name).p);
		return;
	}
	run_blame(r,
	          run_kind(r)->exchanges_data
	                  ? arena_printf(r->dc.a,
	                                 "Nothing was restored, and %s" OPERATION_IS_UNCHANGED "%s",
	                                 name, trouble)
	                            .p
	                  : arena_printf(r->dc.a, "%s" OPERATION_IS_BACK "%s", name, trouble).p);
}

int phase_go_back(struct run *r, struct err *e)
{
	struct operation_progress *p = &r->op.progress;
	struct remote *dc = &r->dc;
	struct err why;
	int rc;

	if (run_kind(r)->go_back && (rc = run_kind(r)->go_back(r, e)))
		return rc;
	if (!p->has_begun && !change_has_begun(r))
		return copy_remove(r, e) ?: PHASE_GONE_BACK;
	if (!dc->history.state.record.current && !json_first(dc->stack.containers) &&
	    !r->op.cancelled_by.n && !p->steps.n)
		return first_deploy_leave(r, e);
	rc = change_has_begun(r) ? services_return(r, &why) : 0;
	if (rc && run_is_interrupted(r, &why))
		return *e = why, -1;
	if (deploy_record_end(r, false, e))
		return -1;
	if (!rc) {
		success_blame(r);
		return PHASE_GONE_BACK;
	}
	run_say(r, "Going back has failed: %s", why.msg);
	run_blame(r,
	          p->snapshot.n
	                  ? "Going back has failed too; if the old version cannot use the data any "
	                    "more, restore the snapshot above; otherwise deploy again"
	                  : "Going back has failed too; deploy again");
	return PHASE_FAILED;
}
