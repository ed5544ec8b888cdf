/* `triton project restore`; store/project/restore.c has its steps. */
#include "tool/project/verbs.h"

#include "base/clock.h"
#include "model/binds.h"
#include "tool/deploy/sites.h"

#include <errno.h>

#define POLL_MS   100
#define SWITCH_MS 1000
#define QUIET_MS  10000

struct restore {
	struct project_call *c;
	struct deploy *d;
	struct json *order; /* the data center's plan, which it gets back with each step */
	const struct json *release;
	struct strs volumes, saved; /* saved: for the way back */
	const char *undo;           /* the label of that, or NULL */
	const char *first_undo;     /* that of an interrupted restore, or "" */
	const char *rehearsal;      /* the label of its provisional snapshots */
};

/* --- the plan --- */

static int release_choose(struct restore *r, struct err *e)
{
	const struct json *releases = json_at(r->c->shown, "releases");
	struct deploy *d = r->d;

	if (!json_has(d->history, "record/current"))
		return err_set(
			e, ENOENT,
			"%s has no services; deploy it, and then restore its data with --to N",
			d->project.name);
	if (!d->to && json_has(r->order, "deployed_meanwhile"))
		return err_set(e, EINVAL,
		               "release %s was deployed while the backup was being taken, so its "
		               "migrations may be in the data; restore that deploy's snapshot from "
		               "`triton project show %s`, or choose the release with --to N",
		               json_text(r->order, "deployed_meanwhile"), d->project.name);
	if (!d->to &&
	    !json_has(json_find(releases, "number", json_text(r->order, "release")), "kept"))
		return err_set(
			e, ENOENT,
			"the release that ran on %s is no longer kept; choose one of `triton "
			"project show %s` for that data with --to N",
			json_text(r->order, "source"), d->project.name);
	d->release = d->release ?: json_int(r->order, "release");
	d->returning = d->restores = true;
	d->restores_files =
		strs_has(&r->volumes, project_volume_name(d->a, str_of(d->project.name)));
	if (!(r->release = history_release_before(d, e)))
		return -1;
	if (!d->restores_files)
		files_compare_release(d, r->release);
	if (release_check(d, r->release, e))
		return -1;
	if (!d->findings.refusals.n)
		return 0;
	show_refusals(d);
	return err_set(e, EINVAL, "nothing has changed");
}

static void way_back_plan(struct restore *r)
{
	struct deploy *d = r->d;

	for (size_t i = 0; i < r->volumes.n && !d->no_snapshot; i++) {
		const struct json *v =
			json_find(json_at(r->c->shown, "volumes"), "name", r->volumes.v[i].p);

		if (json_is(v, "state", "ready"))
			strs_add(d->a, &r->saved, r->volumes.v[i]);
		else if (v && !json_is(v, "state", "empty"))
			note(&d->findings, "%s is %s, so what it has now cannot be saved first",
			     r->volumes.v[i].p, json_text(v, "state"));
	}
	if (!d->no_snapshot && (r->saved.n || !r->volumes.n))
		r->undo = snapshot_label(d->a, RESTORE_SNAPSHOT);
	r->first_undo = json_has(d->history, "deploying/stops")
	                        ? json_text(d->history, "deploying/snapshot")
	                        : "";
	interrupted_snapshot_note(d);
}

static void plan_show(struct restore *r)
{
	struct deploy *d = r->d;
	struct plan code = release_plan(d->a, &d->stack, r->release, true);

	deploy_say(d, "Plan for %s in account %s, from %s:", d->project.name,
	           admin_account(&d->admin), json_text(r->order, "source"));
	deploy_say(d, "  Code: release %lld%s", (long long)d->release,
	           code.changes ? "" : ", which runs now");
	for (const struct step *step = code.steps.v; step < code.steps.v + code.steps.n; step++)
		if (step->action != ACTION_NONE)
			deploy_say(d, "    %s: %s%s%s", spec_key(step->spec),
			           action_name(step->action), step->changes.n ? ": " : "",
			           words_join(d->a, step->changes));
	if (r->volumes.n)
		deploy_say(d,
		           "  Data: %s, each without what was written after some instant from %s "
		           "to %s",
		           words_join(d->a, r->volumes),
		           project_time(d->a, json_at(r->order, "taken")),
		           project_time(d->a, json_at(r->order, "until")));
	else
		deploy_say(d, "  Data: none");
	for (size_t i = 0; i < d->deletions.n; i++)
		deploy_say(d, "It %s", d->deletions.v[i].p);
	show_public(d, &code);
	deploy_say(d, "Once the data is unpacked and verified, all services pause. %s",
	           r->undo ? "A snapshot keeps the present state."
	                   : "No snapshot keeps the present state.");
	running_migrations_note(d, &code);
	mount_changes_note(d, &code);
	copy_plan(d, r->release);
	if (r->undo)
		copy_snapshot_note(d, r->c->shown);
	JSON_EACH (remark, json_at(r->order, "notes"))
		note(&d->findings, "%s", remark->text);
	JSON_EACH (path, json_at(r->c->shown, "shared_paths"))
		note(&d->findings,
		     "%s stays as it is, in the account's tree, which all projects share",
		     path->text);
}

static int plan_make(struct restore *r, struct err *e)
{
	struct deploy *d = r->d;
	struct str target =
		admin_query(&d->admin, project_target(d, "/restore"), "snapshot", r->c->label);

	if (!(r->order = deploy_get(d, d->a, target, e)))
		return -1;
	r->volumes = words_of(d->a, json_at(r->order, "volumes"));
	if (release_choose(r, e))
		return -1;
	way_back_plan(r);
	plan_show(r);
	RESULT_SET(r->c, "label", "'%s'", r->c->label ?: "");
	RESULT_SET(r->c, "release", "%lld", (long long)d->release);
	json_set(d->a, r->c->result, "taken", json_at(r->order, "taken"));
	json_set(d->a, r->c->result, "until", json_at(r->order, "until"));
	json_set(d->a, r->c->result, "volumes", json_at(r->order, "volumes"));
	return 0;
}

/* --- up to the switch --- */

static const struct json *step_send(struct restore *r, const char *step, struct err *e)
{
	struct deploy *d = r->d;

	json_set(d->a, r->order, "holder", json_string(d->a, d->lock.token));
	json_set(d->a, r->order, "snapshot", json_string(d->a, r->c->label ?: ""));
	json_set(d->a, r->order, "undo", json_string(d->a, r->undo ?: ""));
	return deploy_send(d, "POST", project_target(d, step), r->order, e);
}

/* All that takes long and needs no pause. */
static int stage(struct restore *r, struct err *e)
{
	struct deploy *d = r->d;

	deploy_say(d, "Unpacking the data");
	if (deploy_prepare(d, r->release, e) || !step_send(r, "/stage", e) ||
	    restores_await(d, r->volumes, "staged", e))
		return -1;
	r->rehearsal = snapshots_rehearse(d, r->saved);
	return 0;
}

/* What has done its work would run again if it were stopped and started. What an unfinished deploy
 * has added is in no release, and goes. */
static int service_stop(struct deploy *d, const struct json *service, struct err *e)
{
	const struct json *spec = json_at(service, "Spec");
	const struct json *released = json_member(json_at(d->history, "base"), service->name);

	if (service_has_finished(service) ||
	    (spec_runs_once(spec) && json_has(service, "Progress/settled")))
		return 0;
	if (released && spec_is_job(released) == spec_is_job(spec))
		return history_service_stop(d, service->name, e);
	return deploy_send(d, "DELETE",
	                   admin_path(&d->admin, "/services/", json_text(service, "ID"), ""), NULL,
	                   e)
	               ? 0
	               : -1;
}

/* Each task has its grace period, which the data center ends. */
static int services_stop(struct deploy *d, struct err *e)
{
	struct str target = project_target(d, "");

	deploy_say(d, "Stopping the services");
	JSON_EACH (service, d->stack.services)
		if (service_stop(d, service, e))
			return -1;
	for (int64_t said_ms = clock_mono_ms();; clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		const struct json *now = deploy_get(d, &a, target, e), *alive = NULL;

		JSON_EACH (service, json_at(now, "services"))
			alive = json_has(service, "alive") ? service : alive;
		if (!alive)
			return now ? 0 : -1;
		if (clock_mono_ms() - said_ms < QUIET_MS)
			continue;
		said_ms = clock_mono_ms();
		deploy_say(d, "%s: still stopping", json_text(alive, "name"));
	}
}

static int switch_over(struct restore *r, struct err *e)
{
	const struct json *answer;
	int rc;

	if (services_stop(r->d, e))
		return -1;
	rc = snapshots_take(r->d, r->saved, r->undo, e);
	snapshots_discard(r->d, r->saved, r->rehearsal);
	if (rc)
		return err_wrap(e, "there would be no way back (--no-snapshot does without)");
	for (bool first = true; (answer = step_send(r, "/switch", e)) && !json_has(answer, "done");
	     first = false) {
		if (first)
			deploy_say(r->d, "Waiting until nothing can run on the lost node any more");
		clock_sleep_ms(SWITCH_MS);
	}
	return answer ? 0 : -1;
}

/* Returns 0 if only the answer to the switch was lost. */
static int switch_recover(struct restore *r, struct err *e)
{
	struct deploy *d = r->d;
	struct json *now;
	struct err why;

	if ((now = history_read(d, &why)) && json_has(now, "deploying/restored"))
		return 0;
	if (now && deploy_undo(d, &(struct plan){ 0 }, &why) == 0)
		return err_wrap(e, "nothing was restored, and %s is as it was", d->project.name);
	deploy_say(d, "Going back has failed: %s", why.msg);
	return err_wrap(e, "%s may be stopped; see `triton project show %s`", d->project.name,
	                d->project.name);
}

/* --- after it --- */

static int release_start(struct restore *r, struct err *e)
{
	struct deploy *d = r->d;
	struct plan plan;

	if (restores_await(d, r->volumes, "installed", e) || services_refresh(d, e))
		return err_wrap(e, "%s is stopped until you repeat the restore", d->project.name);
	plan = release_plan(d->a, &d->stack, r->release, true);
	if (deploy_roll_out(d, &plan, ROLLOUT_FRESH, e) || checkouts_finish(d, e) ||
	    services_refresh(d, e) || history_end(d, true, e))
		return err_wrap(e,
		                "the data is restored, but its release does not run; try again "
		                "with `triton deploy --rollback -p %s`",
		                d->project.name);
	deploy_on_interruption(NULL);
	if (sites_verify(d, &plan, e))
		return -1;
	RESULT_SET(r->c, "addresses", "%s", json_strings(d->a, show_addresses(d)).p);
	RESULT_SET(r->c, "outcome", "'restored'");
	return 0;
}

int project_restore(struct project_call *c, struct err *e)
{
	struct restore r = { .c = c, .d = &c->deploy };
	struct deploy *d = r.d;
	int rc;

	if ((rc = plan_make(&r, e) ?: project_plan_confirm(c, "Restore?", e)) <= 0)
		return rc;
	if (stage(&r, e) || history_begin(d, r.release, e))
		return err_wrap(e, "nothing has changed");
	deploy_on_interruption("\ntriton project: interrupted, with services stopped; repeat the "
	                       "command, or see `triton project show`\n");
	if (switch_over(&r, e) && switch_recover(&r, e))
		return -1;
	RESULT_SET(c, "undo", "'%s'", *r.first_undo ? r.first_undo : r.undo ?: "");
	rc = release_start(&r, e);
	if (*r.first_undo)
		deploy_say(d,
		           "To undo this and the interrupted restore: triton project restore %s %s",
		           d->project.name, r.first_undo);
	if (r.undo)
		deploy_say(d, "To undo %s: triton project restore %s %s",
		           *r.first_undo ? "only this repetition" : "this", d->project.name,
		           r.undo);
	return rc;
}
