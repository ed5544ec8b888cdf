/* `triton deploy --from`: a first deploy onto volumes that are filled from another project's. */
#include "tool/deploy/deploy.h"

#include "model/compose_rules.h"
#include "model/door.h"
#include "model/messages.h"
#include "model/route_labels.h"

#include <errno.h>

/* The same command can run for each push to a branch. */
static int repeat_check(struct deploy *d, const struct json *origin, const char *source,
                        struct err *e)
{
	const char *name = d->project.name;

	if (!json_is(origin, "project", source) ||
	    d->project.online != json_has(origin, "online") ||
	    (d->copy.label && !json_is(origin, "snapshot", d->copy.label)))
		return err_set(e, EEXIST,
		               "%s exists, and is not the copy that these flags describe; choose "
		               "another name with -p, or deploy it without --from",
		               name);
	return 0;
}

/* Its database has the password that the source's env file gave it. */
static int source_survey(struct deploy *d, const char *source, struct err *e)
{
	const char *own = d->project.name;
	const struct json *history;

	d->project.name = source;
	d->copy.source = deploy_get(d, d->a, project_target(d, ""), e);
	history = d->copy.source ? history_read(d, e) : NULL;
	d->project.name = own;
	if (!history)
		return -1;
	if (!json_has(history, "record/releases"))
		return err_set(e, EINVAL,
		               "%s has no releases yet; deploy it once before you copy it", source);
	if (d->copy.label &&
	    !json_find(json_at(d->copy.source, "snapshots"), "label", d->copy.label))
		return err_set(e, ENOENT, "%s has no snapshot %s; see `triton project show %s`",
		               source, d->copy.label, source);
	json_set(d->a, d->history, "inputs", json_at(history, "inputs"));
	return 0;
}

int copy_survey(struct deploy *d, struct err *e)
{
	const struct json *origin = json_at(d->history, "record/copy_of");
	struct str source, label;

	if (!d->copy.from)
		return 0;
	if (str_cut(str_of(d->copy.from), '@', &source, &label))
		d->copy.label = label.p ?: "";
	source = arena_str(d->a, source);
	if (!project_name_is_valid(source) || str_is(source, d->project.name))
		return err_set(e, EINVAL, "--from takes another project's name, or PROJECT@LABEL");
	if (!d->has_record)
		return err_set(e, ENOTSUP, "--from " MSG_UPGRADE_UNFINISHED);
	if (json_has(origin, "filled") || json_first(d->stack.services) ||
	    json_first(d->stack.containers))
		return repeat_check(d, origin, source.p, e);
	return source_survey(d, source.p, e);
}

/* --- the plan --- */

static const struct json *source_volumes(struct deploy *d)
{
	const struct json *snapshot =
		json_find(json_at(d->copy.source, "snapshots"), "label", d->copy.label ?: "");
	struct json *out = json_make(d->a, "[]");

	JSON_EACH (v, json_at(d->copy.source, "volumes"))
		if (snapshot ? json_find(json_at(snapshot, "volumes"), "", json_text(v, "name")) !=
		                       NULL
		             : !json_is(v, "state", "empty"))
			json_append(d->a, out, "", v);
	return out;
}

static void passwords_note(struct deploy *d, const struct json *spec)
{
	struct route_requests routes = spec_routes(d->a, spec);

	for (const struct route_request *r = routes.v; r < routes.v + routes.n; r++)
		if (!r->options.users.n && !str_is(r->options.path, ACME_CHALLENGE_PATH))
			note(&d->findings,
			     "%s%.*s has no password, so its visitors see the copied data; give %s "
			     "the label " LABEL_HTTP_USERS,
			     words_join(d->a, r->names), STR_ARG(r->options.path), spec_key(spec));
}

void copy_plan(struct deploy *d, const struct json *release)
{
	if (!d->project.is_copy)
		return;
	note(&d->findings,
	     "%s is a copy, with real data. It shares no volume, publishes no port, runs no "
	     "schedule, has only the host names of --host, is in no backup, and %s",
	     d->project.name,
	     d->project.online
	             ? "can reach the outside with the credentials that its variables give it"
	             : "reaches nothing outside");
	JSON_EACH (spec, release)
		passwords_note(d, spec);
	if (d->copy.from && !d->copy.source)
		note(&d->findings,
		     "it has been copied before, and keeps its data; for fresh data, first run "
		     "`triton project remove %s`",
		     d->project.name);
	if (!d->copy.source)
		return;
	d->copy.volumes = copy_volumes_match(&d->project, release, source_volumes(d), &d->findings);
	if (!d->copy.label)
		copy_snapshot_note(d, d->copy.source);
	JSON_EACH (path, json_at(d->copy.source, "shared_paths"))
		note(&d->findings, "%s is in the account's tree, and is not copied", path->text);
}

void copy_snapshot_note(struct deploy *d, const struct json *shown)
{
	if (json_has(shown, "copy_of"))
		note(&d->findings, "%s is in no backup, but this snapshot will be",
		     json_text(shown, "name"));
}

/* --- the data --- */

int copy_volumes_fill(struct deploy *d, struct err *e)
{
	const char *label = d->copy.label ?: snapshot_label(d->a, COPY_SNAPSHOT);
	struct json *body =
		json_make(d->a, "{'holder':'%s','of':{'project':'%s','online':%s}}", d->lock.token,
	                  json_text(d->copy.source, "name"), JSON_BOOL_ARG(d->project.online));
	struct strs sources = { 0 }, copies = { 0 };

	JSON_EACH (it, json_set(d->a, body, "volumes", d->copy.volumes)) {
		strs_add(d->a, &copies, str_of(it->name));
		if (!d->copy.label && !strs_has(&sources, str_of(it->text)))
			strs_add(d->a, &sources, str_of(it->text));
	}
	if (snapshots_take(d, sources, label, e))
		return err_wrap(e, "nothing has changed");
	json_put(d->a, body, "of/snapshot", json_string(d->a, d->snapshot ?: label));
	if (!deploy_send(d, "POST", project_target(d, "/copy"), body, e))
		return err_wrap(e, "nothing has changed");
	d->snapshots.n = 0; /* they are not this project's */
	d->snapshot = NULL;
	deploy_say(d, "Copying the data");
	if (restores_await(d, copies, "installed", e))
		return err_wrap(e,
		                "the copy has not started; repeat the command, or run `triton "
		                "project remove %s`",
		                d->project.name);
	return 0;
}
