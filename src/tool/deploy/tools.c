/* A tool is a service of a profile that is not deployed, for `docker compose run`. What it binds of
 * the project becomes writable data, where api/service/compose_run.c finds it. No spec names such a
 * path, so it belongs to no release, and only its ledger tells what has been sent. */
#include "tool/deploy/folder.h"

#include <errno.h>
#include <unistd.h>

/* A server for development, such as a database, must not send its data. */
static bool is_tool(const struct deploy *d, const struct json *service)
{
	return !json_member(json_at(d->project.compose, "services"), service->name) &&
	       !json_find(d->dc.stack.released, SPEC_KEY, service->name) &&
	       !json_has(service, "ports") && !json_has(service, "healthcheck");
}

/* A bind of the whole folder would send all of it, and turn every other bind into data. */
static bool is_sent(struct deploy *d, const char *key, const struct json *bind,
                    struct json **unresolved)
{
	const char *path = json_text(bind, "source");
	const struct json *written;
	struct err unreadable;

	if (!json_is(bind, "type", "bind") || *path != '/' || !path[1] ||
	    path_is_within(d->directory, path))
		return false;
	if (path_is_within(path, d->directory))
		return true;
	*unresolved = *unresolved ?: compose_read_all_unresolved(d, &unreadable);
	written = json_at(json_member(json_at(*unresolved, "services"), key), "volumes");
	return *json_text(json_find(written, "target", json_text(bind, "target")), "source") == '.';
}

/* Compose may be unable to read a profile that nobody has named, and that stops no deploy. */
void tools_find(struct deploy *d)
{
	struct json *unresolved = NULL;
	struct err unreadable;

	d->tools = json_make(d->a, "{}");
	if (!deploy_has_tree(d) || d->project.is_copy || !compose_may_have(d, "profiles"))
		return;
	JSON_EACH (service, json_at(compose_read_all_profiles(d, &unreadable), "services")) {
		struct json *tool = json_set(d->a, d->tools, service->name, json_make(d->a, "{}"));

		JSON_EACH (bind, is_tool(d, service) ? json_at(service, "volumes") : NULL)
			if (is_sent(d, service->name, bind, &unresolved))
				json_append(d->a, tool, "volumes", bind);
	}
}

static bool is_data_already(const struct deploy *d, const char *path)
{
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (d->project.sources.v[i].kind == SOURCE_LIVE &&
		    path_is_within(path, d->project.sources.v[i].key.p))
			return true;
	return false;
}

/* Returns 1, 0 if there is nothing to read and no need for a place to write, or -1. */
static int folder_take(struct deploy *d, struct source_file *s, bool writes, struct err *e)
{
	struct str excludes, base;

	if (ignored_read(d, s->key.p, &excludes, &base, e))
		return -1;
	if (is_ignored(excludes, base, s->key) || (access(s->key.p, F_OK) && errno == ENOENT) ||
	    !outside_note(d, s, s->key.p))
		return writes;
	return folder_list(d, s, s->key.p, e) ?: 1;
}

static int bind_add(struct deploy *d, const char *tool, const struct json *bind, struct err *e)
{
	const char *path = json_text(bind, "source");
	struct source_file s = {
		.key = str_of(path), SOURCE_LIVE, path_relative(d, path), .tool = tool
	};
	struct err why;
	int found;

	if (is_data_already(d, path))
		return 0;
	if (tree_open(d, e))
		return -1;
	s.name = tree_live_path(d, s.shown);
	if ((found = folder_take(d, &s, !json_has(bind, "read_only"), &why)) < 0)
		note(&d->findings, "%s is not sent for `docker compose run %s`: %s", s.shown, tool,
		     why.msg);
	if (found <= 0)
		return 0;
	if ((found = tree_exists(d) ? tree_has(&d->dc, s.name, e) : 0) < 0)
		return -1;
	s.is_there = found;
	ARENA_APPEND(d->a, &d->project.sources, s);
	return 0;
}

int tools_survey(struct deploy *d, struct err *e)
{
	JSON_EACH (tool, d->tools)
		JSON_EACH (bind, json_at(tool, "volumes"))
			if (bind_add(d, tool->name, bind, e))
				return -1;
	return 0;
}

bool tool_source_is_due(const struct source_file *s)
{
	return !s->is_there || (s->folder && folder_changes_files(s->folder));
}

void tools_plan(struct deploy *d, struct plan *plan)
{
	for (size_t i = 0; i < d->project.sources.n; i++) {
		const struct source_file *s = &d->project.sources.v[i];

		if (!s->tool || !tool_source_is_due(s))
			continue;
		note(&d->findings, "%s is %s for `docker compose run %s`", s->shown,
		     s->folder ? "sent" : "made", s->tool);
		plan->changes = true;
	}
}
