/* `triton project restore`; deploy/restore.c has its phases. */
#include "tool/project/verbs.h"

#include "base/clock.h"
#include "model/volume/binds.h"

#include <errno.h>

struct restore {
	struct project_call *c;
	struct deploy *d;
	struct json *order; /* the data center's plan, which it gets back with each step */
	const struct json *release;
	struct strs volumes, saved; /* saved: for the way back */
	const char *undo;           /* the label of that, or NULL */
};

/* --- the plan --- */

static int release_choose(struct restore *r, struct err *e)
{
	const struct json *releases = json_at(r->c->shown, "releases");
	struct deploy *d = r->d;

	if (!d->dc.history.state.record.current)
		return err_set(e, ENOENT, "%s has no services; deploy it, and then repeat this",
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
	d->restores = true;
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
		r->undo = snapshot_label(d->a, RESTORE_SNAPSHOT, clock_wall_ns());
}

static void plan_show(struct restore *r)
{
	struct deploy *d = r->d;
	struct plan code = release_plan(d->a, &d->dc.stack, r->release, true);

	deploy_say(d, "Plan for %s in account %s, from %s:", d->project.name,
	           admin_account(&d->admin), json_text(r->order, "source"));
	deploy_say(d, "  Code: release %lld%s", (long long)d->release,
	           code.changes ? "" : ", which runs now");
	for (const struct step *step = code.steps.v; step < code.steps.v + code.steps.n; step++)
		if (step->action != ACTION_NONE)
			deploy_say(d, "    %s: %s%s%s", spec_key(step->spec),
			           step_action_name(step->action), step->changes.n ? ": " : "",
			           step_changes_text(d->a, step));
	if (r->volumes.n)
		deploy_say(d, "  Data: %s, as of %s", words_join(d->a, r->volumes),
		           project_time(d->a, json_at(r->order, "taken")));
	else
		deploy_say(d, "  Data: none");
	for (size_t i = 0; i < d->deletions.n; i++)
		deploy_say(d, "It %s", d->deletions.v[i].p);
	show_public(d, &code);
	deploy_say(d, "Once the data is unpacked and verified, all services pause. %s",
	           r->undo ? "A snapshot keeps the present state."
	                   : "No snapshot keeps the present state.");
	deploy_say(d, "What the containers have written outside their mounts is lost for good.");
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
		admin_query(&d->admin, project_target(&d->dc, "/restore"), "snapshot", r->c->label);

	if (!(r->order = remote_get(&d->dc, d->a, target, e)))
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

/* --- the hand-over --- */

static int hand_over(struct restore *r, struct err *e)
{
	struct deploy *d = r->d;
	struct operation_request q = deploy_request(d);

	if (deploy_prepare(d, r->release, &q, e) ||
	    json_decode(d->a, json_print(d->a, r->order), project_restore_fields, &q.restore, e))
		return err_wrap(e, "nothing has changed");
	q.restore.snapshot = str_of(r->c->label);
	q.deploy.goal.json = json_print(d->a, r->release);
	q.deploy.snapshot = str_of(r->undo);
	q.volumes = r->saved;
	return deploy_hand_over(d, OPERATION_RESTORE, &q, e);
}

int project_restore(struct project_call *c, struct err *e)
{
	struct restore r = { .c = c, .d = &c->deploy };
	int go = plan_make(&r, e) ?: project_plan_confirm(c, "Restore?", e);

	return go <= 0 ? go : hand_over(&r, e);
}
