/* `triton project remove`. */
#include "tool/project/verbs.h"

#include "tool/deploy/translate.h"

#include <errno.h>

static void part_show(struct project_call *c, const char *key, const char *title, struct strs names)
{
	RESULT_SET(c, key, "%s", json_strings(c->deploy.a, names).p);
	if (names.n)
		deploy_say(&c->deploy, "  %s: %s", title, words_join(c->deploy.a, names));
}

static void plan_show(struct project_call *c)
{
	struct strs services = { 0 }, volumes = { 0 };
	struct deploy *d = &c->deploy;

	JSON_EACH (s, json_at(c->shown, "services"))
		strs_add(d->a, &services, str_of(json_text(s, "name")));
	JSON_EACH (v, json_at(c->shown, "volumes")) {
		if (json_has(v, "own"))
			strs_add(d->a, &volumes, str_of(json_text(v, "name")));
		else if (json_has(v, "shared_with"))
			note(&d->findings, "%s stays, since %s uses it", json_text(v, "name"),
			     json_text(v, "shared_with"));
		else
			note(&d->findings, "%s stays, since it is external", json_text(v, "name"));
	}
	JSON_EACH (path, json_at(c->shown, "shared_paths"))
		note(&d->findings, "%s stays, in the account's tree; see `triton bind`",
		     path->text);
	if (copy_has_lost_writes(d))
		note(&d->findings, "it has the only copy of the writes that a failover has lost");
	JSON_EACH (s, json_at(c->shown, "snapshots"))
		if (json_has(s, "volumes") &&
		    !snapshot_name_is_automatic(str_of(json_text(s, "label"))))
			note(&d->findings, "the snapshots that were taken by hand stay; see "
			                   "`triton volume snapshots`");
	deploy_say(d,
	           "This removes %s from account %s, with its releases, images, logs and one-off "
	           "containers:",
	           d->project.name, admin_account(&d->admin));
	part_show(c, "services", "Services", services);
	part_show(c, "hosts", "Host names", words_of(d->a, json_at(c->shown, "hosts")));
	part_show(c, "volumes", "Data", volumes);
	if (volumes.n && json_is(c->shown, "keep_removed", "off"))
		deploy_say(d, "The data is deleted for good, since the data center keeps no "
		              "removed volumes");
	else if (volumes.n)
		deploy_say(d,
		           "The data can be undeleted for %s, unless its disk runs short of room",
		           json_text(c->shown, "keep_removed"));
}

static struct str deploy_command(struct deploy *d)
{
	struct str line = arena_printf(d->a, "triton deploy -p %s", d->project.name);

	JSON_EACH (host,
	           hosts_resolve(&d->project, &d->dc.stack, &(struct findings){ .a = d->a })) {
		struct str flag =
			arena_printf(d->a, "%s=%s%s%s", host->name, json_text(host, "service"),
		                     json_has(host, "port") ? ":" : "", json_text(host, "port"));

		line = arena_printf(d->a, "%s --host %s", line.p, shell_quote(d->a, flag).p);
	}
	return line;
}

static void way_back_show(struct project_call *c, struct str deploy_again)
{
	bool first = true;

	JSON_EACH (v,
	           json_is(c->shown, "keep_removed", "off") ? NULL : json_at(c->shown, "volumes")) {
		if (!json_has(v, "own") || json_is(v, "state", "empty"))
			continue;
		if (first)
			deploy_say(&c->deploy, "To get it back, run this in its folder:");
		deploy_say(&c->deploy, "  triton volume undelete %s", json_text(v, "name"));
		first = false;
	}
	if (!first)
		deploy_say(&c->deploy, "  %s", deploy_again.p);
	if (!first && json_has(c->shown, "failover"))
		deploy_say(&c->deploy, "  triton project failover %s on", c->deploy.project.name);
}

int project_remove(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	struct operation_request q;
	struct str again;
	int go;

	if (json_has(c->shown, "removal_refusal"))
		return err_set(e, EPERM, "%s", json_text(c->shown, "removal_refusal"));
	plan_show(c);
	if ((go = project_plan_confirm(c, "Remove it?", e)) <= 0)
		return go;
	q = deploy_request(d);
	q.volumes = words_of(d->a, json_at(c->result, "volumes"));
	again = deploy_command(d);
	if (deploy_hand_over(d, OPERATION_REMOVE, &q, e))
		return -1;
	way_back_show(c, again);
	return 0;
}
