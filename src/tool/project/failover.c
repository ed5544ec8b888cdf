/* `triton project failover`. */
#include "tool/project/verbs.h"

#include "model/volume/volume_snapshot.h"

#include <errno.h>

static void volumes_show(struct project_call *c, bool on)
{
	struct strs covered = { 0 }, nodes = { 0 };
	struct deploy *d = &c->deploy;

	JSON_EACH (v, json_at(c->shown, "volumes")) {
		struct str node = str_of(json_text(v, "node"));

		if (json_has(v, "failover_obstacle") && on)
			note(&d->findings,
			     "a service that mounts %s waits for that volume's server, since %s",
			     json_text(v, "name"), json_text(v, "failover_obstacle"));
		if (!json_has(v, "can_fail_over"))
			continue;
		strs_add(d->a, &covered, str_of(json_text(v, "name")));
		if (node.n && !strs_has(&nodes, node))
			strs_add(d->a, &nodes, node);
	}
	JSON_EACH (path, on ? json_at(c->shown, "shared_paths") : NULL)
		note(&d->findings,
		     "%s is in the account's tree, which does not fail over with the project",
		     path->text);
	RESULT_SET(c, "volumes", "%s", json_strings(d->a, covered).p);
	deploy_say(d, "  Data: %s, and the volumes that it gets later",
	           covered.n ? words_join(d->a, covered) : "none yet");
	if (on && nodes.n > 1)
		deploy_say(d,
		           "  First they move from %s to one server, which restarts their services",
		           words_join(d->a, nodes));
	if (on)
		deploy_say(d, "  A second server keeps a standby, which takes as much disk as the "
		              "data, and its snapshots are billed");
}

static void plan_show(struct project_call *c, bool on)
{
	struct deploy *d = &c->deploy;

	deploy_say(d, "This turns failover %s for %s in account %s:", on ? "on" : "off",
	           d->project.name, admin_account(&d->admin));
	volumes_show(c, on);
	if (!on) {
		deploy_say(
			d,
			"If their server is lost, the services wait for it. The standby is "
			"deleted. "
			"The snapshots stay until you remove them; see `triton volume snapshots`");
		return;
	}
	deploy_say(
		d,
		"If their server is lost, the services start on the standby by themselves, and the "
		"writes of about the last %d s are lost; more, if the standby is behind",
		2 * PROJECT_FAILOVER_SECONDS);
	deploy_say(d, "While most managers are down, the services that have volumes stop");
}

int project_failover(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	bool on = strcmp(c->label, "on") == 0;
	struct operation_request q;
	int go;

	if (on && json_has(c->shown, "failover_refusal"))
		return err_set(e, EINVAL, "%s", json_text(c->shown, "failover_refusal"));
	if (json_has(c->shown, "failover") == on) {
		RESULT_SET(c, "outcome", "'unchanged'");
		deploy_say(d, "Failover is %s for %s already", c->label, d->project.name);
		return 0;
	}
	plan_show(c, on);
	if ((go = project_plan_confirm(c, on ? "Turn it on?" : "Turn it off?", e)) <= 0)
		return go;
	q = deploy_request(d);
	q.failover = on;
	return deploy_hand_over(d, OPERATION_FAILOVER, &q, e);
}
