/* Passes each message of a sync to the part of the tree that has its path. */
#include "api/project/tree.h"

#include "api/handler.h"
#include "api/project/operations.h"
#include "api/project/projects.h"
#include "base/budget.h"
#include "base/pattern.h"
#include "model/volume/binds.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

struct relay {
	struct tree_session *s;
	struct sync_stream *client;
	struct err failure; /* of a change; the others up to the next question are skipped */
};

static struct str project_path(struct arena *a, struct str name)
{
	return arena_printf(a, PROJECTS_PATH "/%.*s", STR_ARG(name));
}

/* --- questions --- */

struct answering {
	struct relay *relay;
	struct str top;
	/* Of a listing that begins above the projects, whose entries come from several parts. */
	const struct sync_message *above;
	size_t inner; /* as in struct tree_route */
};

static int entry_pass(void *ctx, const struct sync_message *found, struct err *e)
{
	const struct answering *x = ctx;
	struct sync_message entry = *found;
	auto_arena a = ARENA_INIT;

	entry.path = str_drop(entry.path, x->inner);
	if (!x->top.n &&
	    !str_eq(tree_path_resolve(&a, &x->relay->s->folders, entry.path), entry.path))
		return 0; /* a restore of the tree has brought back a folder that has left it */
	if (x->top.n)
		entry.path = entry.path.n > 1 ? key_join(&a, x->top, entry.path) : x->top;
	if (x->above && entry.path.n > x->above->path.n &&
	    pattern_ignored(x->above->data,
	                    str_drop(entry.path, x->above->path.n + (x->above->path.n > 1))))
		return 0;
	return sync_send(x->relay->client, &entry, e);
}

/* Returns 1, 0 if no part has the path, or -1. */
static int ask(struct answering x, struct sync_message m, struct err *e)
{
	struct tree_route route;

	if (tree_route(x.relay->s, m.path, false, &route, e))
		return -1;
	if (!route.part)
		return 0;
	x.top = route.top;
	x.inner = route.inner;
	m.path = route.below;
	return sync_ask(&route.part->stream, &m, entry_pass, &x, e) ?: 1;
}

struct children {
	struct arena *a;
	struct strs paths;
};

static int child_add(void *ctx, const struct sync_message *entry, struct err *e)
{
	struct children *all = ctx;

	if (!str_is(entry->path, PROJECTS_PATH))
		strs_add(all->a, &all->paths, arena_str(all->a, entry->path));
	return budget_check(e);
}

/* What the tree itself has in /deploy, and the projects that have volumes. */
static int children_read(struct tree_session *s, struct children *all, struct err *e)
{
	struct sync_message m = { .kind = SYNC_LIST,
		                  .path = STR(PROJECTS_PATH),
		                  .data = STR("*/*") };
	struct tree_route route;
	struct volumes volumes;

	if (tree_route(s, m.path, false, &route, e) ||
	    (route.part && sync_ask(&route.part->stream, &m, child_add, all, e)) ||
	    project_volumes_read(s->r, &volumes, e))
		return -1;
	for (size_t i = 0; i < volumes.n; i++) {
		struct str path = project_path(all->a, volume_name_project(volumes.v[i].name));

		if (!strs_has(&all->paths, path))
			strs_add(all->a, &all->paths, path);
	}
	return 0;
}

/* A project that the caller may not touch is left out. */
static int list_with_projects(struct relay *relay, const struct sync_message *m, struct err *e)
{
	struct sync_message directory = { .kind = SYNC_ENTRY,
		                          .path = m->path,
		                          .mode = S_IFDIR | 0755 };
	struct answering x = { .relay = relay, .above = m };
	auto_arena a = ARENA_INIT;
	struct children all = { .a = &a };
	struct sync_message part = *m;
	int found;

	if (children_read(relay->s, &all, e))
		return -1;
	if (!all.paths.n)
		return ask(x, *m, e) < 0 ? -1 : 0;
	part.data = arena_printf(&a, "%.*s\n" PROJECTS_PATH, STR_ARG(m->data));
	found = m->path.n == 1 ? ask(x, part, e) : 1;
	if (found < 0 || (!found && entry_pass(&x, &directory, e)))
		return -1;
	directory.path = STR(PROJECTS_PATH);
	if (entry_pass(&x, &directory, e))
		return -1;
	for (size_t i = 0; i < all.paths.n; i++) {
		part = (struct sync_message){ .kind = SYNC_LIST, .path = all.paths.v[i] };
		if (ask(x, part, e) < 0 && e->code != EPERM)
			return -1;
	}
	return 0;
}

/* Without them, a sync of the directory above would take their files for missing. */
static int list_folders_below(struct relay *relay, const struct sync_message *m, struct err *e)
{
	const struct pairs *folders = &relay->s->folders;

	if (tree_folders_read(relay->s, e))
		return -1;
	for (size_t i = 0; i < folders->n; i++) {
		const struct sync_message part = { SYNC_LIST, folders->v[i].val,
			                           .hashes = m->hashes };

		if (part.path.n > m->path.n && tree_path_is_within(part.path, m->path) &&
		    ask((struct answering){ .relay = relay, .above = m }, part, e) < 0 &&
		    e->code != EPERM)
			return -1;
	}
	return 0;
}

static int question_pass(struct relay *relay, const struct sync_message *m, uint32_t *mode,
                         struct err *e)
{
	if (m->kind == SYNC_FLUSH)
		return 0;
	if (m->kind == SYNC_STAT)
		return tree_mode_read(relay->s, m->path, mode, e);
	if (m->kind == SYNC_LIST && tree_path_has_projects(m->path))
		return list_with_projects(relay, m, e) ?: list_folders_below(relay, m, e);
	if (ask((struct answering){ .relay = relay }, *m, e) < 0)
		return -1;
	return m->kind == SYNC_LIST ? list_folders_below(relay, m, e) : 0;
}

static int answer(struct relay *relay, const struct sync_message *m, struct err *e)
{
	struct sync_message end = { .kind = SYNC_END };
	struct err why;

	if (tree_flush(relay->s, &why) ||
	    (!relay->failure.code && question_pass(relay, m, &end.mode, &why)))
		relay->failure = why;
	end.data = relay->failure.code ? str_of(relay->failure.msg) : STR_NONE;
	end.size = relay->s->pruned;
	if (relay->failure.code) /* a worker may be in the middle of a file, or of an answer */
		tree_session_end(relay->s);
	relay->failure.code = 0;
	relay->s->pruned = 0;
	return sync_send(relay->client, &end, e);
}

/* --- changes --- */

static int data_pass(void *stream, const struct sync_message *data, struct err *e)
{
	return sync_send(stream, data, e);
}

/* Gives a copy its source's path in the same part, or else sends that file's contents ahead. */
static int source_pass(struct tree_session *s, struct arena *a, struct tree_part *to,
                       struct sync_message *m, struct err *e)
{
	struct sync_message read = { .kind = SYNC_READ };
	struct tree_route from;

	if (!sync_path_is_clean(m->data))
		return err_set(e, EINVAL, "the source of a copy must be a clean, absolute path");
	if (tree_route(s, m->data, false, &from, e))
		return -1;
	if (from.part == to) {
		m->data = arena_str(a, from.below);
		return 0;
	}
	read.path = from.below;
	if (from.part && sync_ask(&from.part->stream, &read, data_pass, &to->stream, e))
		return -1;
	if (!S_ISREG(read.mode) || !S_ISREG(m->mode))
		return err_set(e, ENOENT, "there is no file %.*s to copy",
		               STR_ARG(str_head(m->data, 300)));
	m->kind = SYNC_ENTRY;
	m->data = STR_NONE;
	return 0;
}

static int change_send(struct tree_part *part, const struct sync_message *m, struct err *e)
{
	part->changed = true;
	return sync_send(&part->stream, m, e);
}

/* The volume goes, so that it can be undeleted. One that is in use can only be emptied, unless it
 * has a folder. */
static int volume_remove(struct tree_session *s, struct tree_part *part, struct err *e)
{
	struct sync_message m = { .kind = SYNC_LIST, .path = STR("/"), .data = STR("*/*") };
	auto_arena a = ARENA_INIT;
	struct children all = { .a = &a };
	bool has_folder = pairs_get(&s->folders, volume_name_project(part->volume));

	if (tree_flush(s, e))
		return -1;
	if (api_command(s->r, CMD_VOLUME_REMOVE, by_name_fields, &(struct by_name){ part->volume },
	                NULL, NULL, e) == 0) {
		tree_session_end(s);
		return 0;
	}
	if ((e->code != EBUSY && e->code != EPERM) || has_folder ||
	    sync_ask(&part->stream, &m, child_add, &all, e))
		return -1;
	for (size_t i = 1; i < all.paths.n; i++)
		if (change_send(part, &(struct sync_message){ SYNC_REMOVE, .path = all.paths.v[i] },
		                e))
			return -1;
	return 0;
}

/* Files are no records, so the leader cannot refuse them to a deploy that has lost its lock. */
static int writer_check(struct tree_session *s, struct str path, struct err *e)
{
	int64_t revision = view_newest(api_of(s->r)->view);
	auto_arena a = ARENA_INIT;
	struct str below, project;

	if (tree_folders_read(s, e))
		return -1;
	project = str_head(tree_path_project(tree_path_resolve(&a, &s->folders, path), &below),
	                   PROJECT_NAME_MAX);
	if (revision == s->checked_revision && str_is(project, s->checked))
		return 0;
	if (project_check_writer(s->r, project, e))
		return -1;
	s->checked_revision = revision;
	snprintf(s->checked, sizeof s->checked, "%.*s", STR_ARG(project));
	return 0;
}

static int change_pass(struct tree_session *s, struct sync_message m, struct err *e)
{
	bool removes = m.kind == SYNC_PRUNE || m.kind == SYNC_REMOVE;
	auto_arena a = ARENA_INIT;
	struct tree_route to;

	if (writer_check(s, m.path, e) || tree_route(s, m.path, !removes, &to, e))
		return -1;
	if (!to.part && m.kind == SYNC_REMOVE)
		return err_set(e, ENOENT, "%.*s: no such path in the account's tree",
		               STR_ARG(str_head(m.path, 300)));
	if (!to.part)
		return 0;
	if (to.part->image.n)
		return err_set(e, EROFS, "%.*s is a part of a release, which never changes",
		               STR_ARG(str_head(m.path, 300)));
	if (removes && !to.inner && str_eq(to.top, m.path))
		return m.kind == SYNC_REMOVE ? volume_remove(s, to.part, e) : 0;
	m.path = to.below;
	if (m.kind == SYNC_COPY && source_pass(s, &a, to.part, &m, e))
		return -1;
	return change_send(to.part, &m, e);
}

static int projects_remove(struct tree_session *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct children all = { .a = &a };
	struct tree_route allowed;

	if (tree_flush(s, e) || children_read(s, &all, e))
		return -1;
	for (size_t i = 0; i < all.paths.n; i++)
		if (tree_route(s, all.paths.v[i], false, &allowed, e))
			return -1;
	for (size_t i = 0; i < all.paths.n; i++)
		if (change_pass(s, (struct sync_message){ SYNC_REMOVE, .path = all.paths.v[i] }, e))
			return -1;
	return all.paths.n ? 0
	                   : change_pass(s,
	                                 (struct sync_message){ SYNC_REMOVE,
	                                                        .path = STR(PROJECTS_PATH) },
	                                 e);
}

int tree_relay(struct tree_session *s, struct sync_stream *client, struct err *e)
{
	struct relay relay = { .s = s, .client = client };
	struct sync_message m;
	struct err why;
	int got;

	while ((got = sync_receive(client, &m, e)) == 1) {
		bool removes_all = m.kind == SYNC_REMOVE && str_is(m.path, PROJECTS_PATH);

		budget_rest();
		if (m.kind == SYNC_END)
			return err_set(e, EBADMSG, "an answer in place of a request");
		if (sync_is_question(m.kind)) {
			if (answer(&relay, &m, e))
				return -1;
		} else if (!relay.failure.code &&
		           (removes_all ? projects_remove(s, &why) : change_pass(s, m, &why))) {
			relay.failure = why;
		}
	}
	return got;
}
