/* `triton deploy --from`: a first deploy onto volumes that are filled from another project's. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "model/door/door.h"
#include "model/door/route_labels.h"
#include "model/project/compose_rules.h"

#include <errno.h>

/* The same command can run for each push to a branch. */
static int repeat_check(struct deploy *d, const struct project_origin *origin, const char *source,
                        struct err *e)
{
	const char *name = d->project.name;

	if (!str_is(origin->project, source) || d->project.online != origin->online ||
	    (d->copy.label && !str_is(origin->snapshot, d->copy.label)))
		return err_set(e, EEXIST,
		               "%s exists, and is not the copy that these flags describe; choose "
		               "another name with -p, or deploy it without --from",
		               name);
	return 0;
}

/* A snapshot, or what a failover has left behind; NULL without a label. */
static const struct json *labelled_data(const struct deploy *d)
{
	const char *label = d->copy.label ?: "";

	return json_find(json_at(d->copy.source, "snapshots"), "label", label)
	               ?: json_find(json_at(d->copy.source, "lost_writes"), "label", label);
}

/* Its database has the password that the source's env file gave it. */
static int source_survey(struct deploy *d, const char *source, struct err *e)
{
	struct history history;
	bool is_read;

	d->dc.project = source;
	d->copy.source = remote_get(&d->dc, d->a, project_target(&d->dc, ""), e);
	is_read = d->copy.source && history_read(&d->dc, &history, e) == 0;
	d->dc.project = d->project.name;
	if (!is_read)
		return -1;
	if (!history.state.record.releases.n)
		return err_set(e, EINVAL,
		               "%s has no releases yet; deploy it once before you copy it", source);
	if (json_at(labelled_data(d), "reachable") && !json_has(labelled_data(d), "reachable"))
		return err_set(
			e, EBUSY,
			"those files are on node %s, which is lost; they are kept until it is back",
			json_text(labelled_data(d), "node"));
	if (d->copy.label && !labelled_data(d))
		return err_set(e, ENOENT, "%s has no snapshot %s; see `triton project show %s`",
		               source, d->copy.label, source);
	d->dc.history.inputs = history.inputs;
	return 0;
}

int copy_survey(struct deploy *d, struct err *e)
{
	const struct project_origin *origin = &d->dc.history.state.record.copy_of;
	struct str source, label;

	if (!d->copy.from)
		return 0;
	if (str_cut(str_of(d->copy.from), '@', &source, &label))
		d->copy.label = label.p ?: "";
	source = arena_str(d->a, source);
	if (!project_name_is_valid(source) || str_is(source, d->project.name))
		return err_set(e, EINVAL, "--from takes another project's name, or PROJECT@LABEL");
	if (origin->filled || json_first(d->dc.stack.services) ||
	    json_first(d->dc.stack.containers))
		return repeat_check(d, origin, source.p, e);
	return source_survey(d, source.p, e);
}

/* --- the plan --- */

static const struct json *source_volumes(struct deploy *d)
{
	const struct json *snapshot = labelled_data(d);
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

	if (copy_password_guards(d, spec))
		note(&d->findings, "its host names ask for %s; --public lets everybody in",
		     d->copy.lacks_password ? "a password, which the deploy will show"
		                            : "the password that an earlier deploy has shown");
	for (const struct route_request *r = routes.v; r < routes.v + routes.n; r++)
		if (!r->options.users.n && !str_is(r->options.path, ACME_CHALLENGE_PATH))
			note(&d->findings,
			     "%s%.*s has no password, so its visitors see the copied data; give %s "
			     "the label " LABEL_HTTP_USERS,
			     words_join(d->a, r->names), STR_ARG(r->options.path), spec_key(spec));
}

bool copy_has_lost_writes(const struct deploy *d)
{
	return str_starts(d->dc.history.state.record.copy_of.snapshot, STR(LOST_WRITES_LABEL));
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
	if (d->copy.from && !d->copy.source && copy_has_lost_writes(d))
		note(&d->findings, "it has those files already, and keeps them");
	else if (d->copy.from && !d->copy.source)
		note(&d->findings,
		     "it has been copied before, and keeps its data; for fresh data, first run "
		     "`triton project remove %s`",
		     d->project.name);
	if (!d->copy.source)
		return;
	d->copy.volumes = copy_volumes_match(&d->project, release, source_volumes(d), &d->findings);
	if (json_at(labelled_data(d), "reachable"))
		note(&d->findings, "it takes the only copy of those files, so they end with it");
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

void copy_request_fill(struct deploy *d, struct operation_request *q)
{
	const char *label = d->copy.label ?: snapshot_label(d->a, COPY_SNAPSHOT, clock_wall_ns());

	q->copy.of = (struct project_origin){ str_of(json_text(d->copy.source, "name")),
		                              str_of(label), .online = d->project.online };
	q->volumes = (struct strs){ 0 };
	JSON_EACH (it, d->copy.volumes) {
		pairs_add(d->a, &q->copy.volumes, str_of(it->name), str_of(it->text));
		if (!d->copy.label && !strs_has(&q->volumes, str_of(it->text)))
			strs_add(d->a, &q->volumes, str_of(it->text));
	}
}
