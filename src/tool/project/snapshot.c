/* `triton project snapshot` and `remove-snapshot`. */
#include "tool/project/verbs.h"

#include "base/clock.h"
#include "model/volume/volume_snapshot.h"

#include <errno.h>

static const struct json *snapshot_named(const struct project_call *c)
{
	return json_find(json_at(c->shown, "snapshots"), "label", c->label);
}

/* What the data center would refuse only after all volumes have been saved. */
static int label_check(struct project_call *c, struct err *e)
{
	const char *name = c->deploy.project.name;
	size_t by_hand = 0;

	JSON_EACH (s, json_at(c->shown, "snapshots"))
		by_hand += !snapshot_name_is_automatic(str_of(json_text(s, "label")));
	if (snapshot_named(c) || snapshot_name_is_automatic(str_of(c->label)))
		return err_set(e, EEXIST, "the label %s is taken; choose another", c->label);
	if (by_hand >= SNAPSHOTS_BY_HAND)
		return err_set(e, EPERM,
		               "%s has %d snapshots, which is the limit; remove one with `triton "
		               "project remove-snapshot`",
		               name, SNAPSHOTS_BY_HAND);
	return 0;
}

static int volumes_choose(struct project_call *c, struct strs *out, struct err *e)
{
	struct deploy *d = &c->deploy;

	JSON_EACH (v, json_at(c->shown, "volumes")) {
		const char *name = json_text(v, "name");
		const struct json *taken;

		if (json_is(v, "state", "empty"))
			continue;
		if (!json_is(v, "state", "ready"))
			return err_set(e, EBUSY, "volume %s is %s; see `triton volume list`", name,
			               json_text(v, "state"));
		if (!(taken = remote_get(
			      &d->dc, d->a,
			      admin_path(&d->admin, "/triton/v1/snapshots?volume=", name, ""), e)))
			return -1;
		if (json_find(taken, "name", c->label))
			return err_set(
				e, EEXIST,
				"a volume has a snapshot with that label; choose another, or run "
				"`triton volume remove-snapshot %s@%s`",
				name, c->label);
		strs_add(d->a, out, str_of(name));
	}
	return 0;
}

/* Nothing is lost by it, so it does not ask. */
int project_snapshot(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	const char *name = d->project.name;
	struct strs volumes = { 0 };
	struct operation_request q;
	int go;

	c->label = c->label ?: snapshot_label(d->a, "", clock_wall_ns());
	if (label_check(c, e) || volumes_choose(c, &volumes, e))
		return -1;
	RESULT_SET(c, "label", "'%s'", c->label);
	RESULT_SET(c, "volumes", "%s", json_strings(d->a, volumes).p);
	deploy_say(d, "Saving the release%s of %s as \"%s\"", volumes.n ? " and the data" : "",
	           name, c->label);
	JSON_EACH (path, json_at(c->shown, "shared_paths"))
		note(&d->findings,
		     "%s is in the account's tree, which all projects share, and is not in the "
		     "snapshot",
		     path->text);
	copy_snapshot_note(d, c->shown);
	if ((go = project_plan_confirm(c, NULL, e)) <= 0)
		return go;
	if (!d->dc.history.state.record.current)
		return err_set(e, EBUSY, "%s runs no release; finish a deploy of it first", name);
	q = deploy_request(d);
	q.deploy.snapshot = str_of(c->label);
	q.volumes = volumes;
	return deploy_hand_over(d, OPERATION_SNAPSHOT, &q, e);
}

int project_snapshot_remove(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	struct str target = project_target(&d->dc, arena_printf(d->a, "/snapshots/%s", c->label).p);
	const struct json *snapshot = snapshot_named(c);
	int go;

	if (!snapshot)
		return err_set(e, ENOENT, "%s has no snapshot %s; see `triton project show %s`",
		               d->project.name, c->label, d->project.name);
	RESULT_SET(c, "label", "'%s'", c->label);
	deploy_say(d, "This deletes the snapshot %s of %s, taken at %s, for good", c->label,
	           d->project.name, project_time(d->a, json_at(snapshot, "created")));
	if ((go = project_plan_confirm(c, "Delete it?", e)) <= 0)
		return go;
	if (!remote_send(&d->dc, "DELETE", admin_query(&d->admin, target, "holder", d->lock.token),
	                 NULL, e))
		return -1;
	RESULT_SET(c, "outcome", "'removed'");
	deploy_say(d, "The snapshot is removed. " SNAPSHOT_SPACE_NOTE);
	return 0;
}
