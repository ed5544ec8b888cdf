/* The project's files in the account's tree (docs/binds.md), below /deploy/PROJECT:
 *
 *     versions/BIND/HASH   a copy of a bound path that never changes; a read-only bind mounts it
 *     files/PATH           a path to which containers write; a version is checked out into it
 *     outside/BIND         the same for a path above the project's directory
 *     origin               a link to where `triton sync` had put the project, in place of those two
 *
 * No path depends on the laptop. A file crosses the network once; the node makes the copies. */
#include "tool/deploy/deploy.h"

#include "base/map_values.h"
#include "image/change.h"
#include "model/binds.h"
#include "tool/sync.h"

#include <errno.h>
#include <sys/stat.h>

#define HASH_DIGITS 16
#define NAMED_MAX   10 /* of the files that are kept */

static struct str path_of(struct deploy *d, const char *below)
{
	return arena_printf(d->a, "/deploy/%s%s", d->project.name, below);
}

static bool tree_exists(const struct deploy *d)
{
	return json_find(d->stack.volumes, "Name", BIND_TREE);
}

static int list(struct deploy *d, struct str root, const char *excludes, struct sync_listing *out,
                struct err *e)
{
	return sync_connect(&d->admin, true, &d->tree.stream, e)
	               ?: sync_list_remote(&d->tree.stream, root, str_of(excludes), out, e);
}

static int push(struct deploy *d, const struct sync_plan *plan, struct err *e)
{
	if (!plan->n && !plan->prune.n)
		return 0;
	return sync_connect(&d->admin, true, &d->tree.stream, e)
	               ?: sync_push(&d->tree.stream, plan, sync_show_progress,
	                            &(struct sync_totals){ 0 }, e);
}

/* Adds `entry` under another path. With `original`, the node has its contents there. */
static void plan_add(struct arena *a, struct sync_plan *plan, struct sync_message entry,
                     struct str path, const struct sync_message *original)
{
	struct sync_message *m = arena_new(a, struct sync_message);

	*m = entry;
	m->path = path;
	if (original && S_ISREG(entry.mode)) {
		m->kind = SYNC_COPY;
		m->data = original->path;
	} else {
		plan->bytes += m->size;
	}
	plan->send = arena_more(a, (void *)plan->send, plan->n, sizeof(void *));
	plan->send[plan->n++] = m;
}

static int send_one(struct deploy *d, struct sync_message m, struct str path, struct err *e)
{
	struct sync_plan plan = { 0 };

	plan_add(d->a, &plan, m, path, NULL);
	return push(d, &plan, e);
}

static struct str moved(struct arena *a, struct str path, size_t root_length, const char *root)
{
	return arena_printf(a, "%s%.*s", root, STR_ARG(str_drop(path, root_length)));
}

static struct str parent_of(const char *path)
{
	return str_make(path, (size_t)((strrchr(path, '/') ?: path) - path));
}

static bool is_same(const struct sync_message *x, const struct sync_message *y)
{
	uint32_t compared = S_ISREG(x->mode) ? S_IFMT | 0755 : S_IFMT;

	return y && !((x->mode ^ y->mode) & compared) && str_eq(x->digest, y->digest) &&
	       str_eq(x->data, y->data);
}

/* --- looking --- */

/* As a stack does that `docker stack deploy` has made from this directory. */
static bool binds_synced_files(const struct deploy *d)
{
	struct str top = arena_printf(d->a, "%s/", d->directory);

	JSON_EACH (service, d->stack.services)
		JSON_EACH (mount, json_at(service, "Spec/" CONTAINER "Mounts"))
			if (str_starts(arena_printf(d->a, "%s/", json_text(mount, "Source")), top))
				return true;
	return false;
}

/* Data that Compose's containers have written stays where it is. After `docker compose down`, only
 * the directory tells of it; but a project that is named otherwise, such as a second one for
 * staging, must not get that data. */
int tree_open(struct deploy *d, struct err *e)
{
	auto_sync_listing own = { 0 }, synced = { 0 };
	const struct sync_message *link;

	if (d->tree.stream.write || !tree_exists(d))
		return 0;
	if (list(d, path_of(d, ""), "*/*", &own, e))
		return -1;
	link = sync_listing_find(&own, path_of(d, "/origin"));
	if (link) {
		d->tree.origin = arena_cstr(d->a, link->data);
	} else if (json_first(d->stack.containers) && !json_first(d->stack.services)) {
		d->tree.origin = json_text(d->stack.containers->first,
		                           "Labels/" COMPOSE_PROJECT ".working_dir");
	} else if (!own.n) {
		if (list(d, str_of(d->directory), "*", &synced, e))
			return -1;
		if (synced.n &&
		    (binds_synced_files(d) || str_eq_nocase(str_of(strrchr(d->directory, '/') + 1),
		                                            str_of(d->project.name))))
			d->tree.origin = d->directory;
		else if (synced.n)
			note(&d->findings,
			     "%s does not use the files that `triton sync` has put at %s; to keep "
			     "them, deploy while the project is up under `docker compose`",
			     d->project.name, d->directory);
	}
	if (d->tree.origin && !link)
		note(&d->findings, "what containers have written below %s stays in use",
		     d->tree.origin);
	return 0;
}

const char *tree_live_path(struct deploy *d, const char *relative)
{
	bool above;

	if (d->tree.origin)
		return arena_cstr(d->a,
		                  path_clean(d->a,
		                             arena_printf(d->a, "%s/%s", d->tree.origin, relative),
		                             &above));
	if (relative[1] == '.')
		return arena_printf(d->a, "%s/%s", path_of(d, "/outside").p,
		                    short_hash(d->a, str_of(relative)))
		        .p;
	return arena_printf(d->a, "%s%s", path_of(d, "/files").p, relative + 1).p;
}

const char *tree_version_path(struct deploy *d, const char *relative, const char *hash)
{
	return arena_printf(d->a, "%s/%s/%.*s", path_of(d, "/versions").p,
	                    short_hash(d->a, str_of(relative)), HASH_DIGITS, hash)
	        .p;
}

static bool has_writer(const struct sync_listing *l, enum sync_writer writer)
{
	for (size_t i = 0; i < l->n; i++)
		if (S_ISREG(l->v[i].mode) && l->v[i].writer == writer)
			return true;
	return false;
}

int tree_is_written(struct deploy *d, const char *path, struct err *e)
{
	auto_sync_listing there = { 0 };

	if (tree_exists(d) && list(d, str_of(path), "", &there, e))
		return -1;
	return has_writer(&there, WRITER_CONTAINER);
}

/* --- sending --- */

static int upload(struct deploy *d, const struct source_file *s, const struct sync_plan *plan,
                  struct err *e)
{
	if (plan->bytes)
		deploy_say(d, "Sending %s (%s)", s->shown, table_size(d->a, plan->bytes).p);
	return push(d, plan, e);
}

static int version_upload(struct deploy *d, const struct source_file *s, struct err *e)
{
	struct sync_plan plan = { .from = s->folder->path, .to = str_of(s->version) };
	auto_sync_listing stored = { 0 };
	auto_map by_digest = { 0 };
	auto_arena a = ARENA_INIT;

	if (list(d, parent_of(s->version), "", &stored, e))
		return -1;
	for (size_t i = 0; i < stored.n; i++)
		if (stored.v[i].digest.n)
			map_put(&by_digest, stored.v[i].digest, &stored.v[i]);
	for (size_t i = 0; i < s->folder->versioned.n; i++) {
		const struct sync_message *entry = &s->folder->versioned.v[i];
		struct str path = moved(&a, entry->path, plan.from.n, s->version);

		if (!is_same(entry, sync_listing_find(&stored, path)))
			plan_add(&a, &plan, *entry, path,
			         entry->digest.n ? map_get(&by_digest, entry->digest) : NULL);
	}
	return upload(d, s, &plan, e);
}

static bool is_in_use(const struct deploy *d, const char *path)
{
	JSON_EACH (service, d->stack.services)
		if (json_find(json_at(service, "Spec/" CONTAINER "Mounts"), "Source", path))
			return true;
	return json_first(d->stack.containers);
}

static int databases_seed(struct deploy *d, const struct source_file *s, struct err *e)
{
	struct sync_plan plan = { .spare = true, .from = s->folder->path, .to = str_of(s->name) };
	auto_sync_listing there = { 0 };

	if (!s->folder->databases.n || is_in_use(d, s->name))
		return 0;
	if (list(d, plan.to, "", &there, e))
		return -1;
	if (has_writer(&there, WRITER_CONTAINER) || has_writer(&there, WRITER_UNKNOWN))
		return 0;
	for (size_t i = 0; i < s->folder->versioned.n; i++) {
		const struct sync_message *entry = &s->folder->versioned.v[i];

		if (S_ISDIR(entry->mode)) /* for their owners and modes */
			plan_add(d->a, &plan, *entry,
			         moved(d->a, entry->path, plan.from.n, s->name), NULL);
	}
	for (size_t i = 0; i < s->folder->databases.n; i++) {
		const struct sync_message *entry = &s->folder->databases.v[i];

		plan_add(d->a, &plan, *entry, moved(d->a, entry->path, plan.from.n, s->name), NULL);
	}
	return upload(d, s, &plan, e);
}

/* For a path that has no version to check out. */
static int directory_ensure(struct deploy *d, const struct source_file *s, struct err *e)
{
	struct sync_message directory = { .kind = SYNC_ENTRY, .mode = S_IFDIR | 0755 };
	auto_sync_listing there = { 0 };

	if (s->folder && s->folder->versioned.n)
		directory = s->folder->versioned.v[0];
	if (list(d, str_of(s->name), "*", &there, e))
		return -1;
	return there.n ? 0 : send_one(d, directory, str_of(s->name), e);
}

int tree_upload(struct deploy *d, struct err *e)
{
	const struct sync_message link = { .kind = SYNC_ENTRY,
		                           .mode = S_IFLNK,
		                           .data = str_of(d->tree.origin) };

	if (d->tree.origin && send_one(d, link, path_of(d, "/origin"), e))
		return -1;
	for (size_t i = 0; i < d->project.sources.n; i++) {
		const struct source_file *s = &d->project.sources.v[i];

		if ((s->version && version_upload(d, s, e)) ||
		    (s->folder && databases_seed(d, s, e)) ||
		    (s->kind == SOURCE_LIVE && !s->version && directory_ensure(d, s, e)))
			return err_wrap(e, "%s", s->shown);
	}
	sync_disconnect(&d->tree.stream);
	return 0;
}

/* --- checking out --- */

/* Only what some version has had is deleted, so that a container's links and empty directories
 * stay too. All versions of a bind have paths of one length. */
static struct sync_plan check_out_plan(struct arena *a, const struct sync_listing *stored,
                                       struct str version, const struct sync_listing *there,
                                       const char *live)
{
	struct sync_plan plan = { 0 };
	auto_map of_others = { 0 };

	for (size_t i = 1; i < stored->n; i++) {
		const struct sync_message *entry = &stored->v[i];
		struct str path = moved(a, entry->path, version.n, live);

		if (!str_starts(entry->path, version))
			map_count_set(&of_others, path, 1);
		else if (!is_same(entry, sync_listing_find(there, path)))
			plan_add(a, &plan, *entry, path, entry);
	}
	for (size_t i = there->n; i-- > 1;) {
		struct str path = there->v[i].path;

		if (map_count(&of_others, path) &&
		    !sync_listing_find(stored, moved(a, path, strlen(live), version.p)))
			strs_add(a, &plan.prune, path);
	}
	return plan;
}

static int check_out(struct deploy *d, const char *version, const char *live, struct err *e)
{
	auto_sync_listing stored = { 0 }, there = { 0 };
	auto_arena a = ARENA_INIT;
	struct sync_plan plan;
	struct strs kept;

	if (list(d, parent_of(version), "", &stored, e) || list(d, str_of(live), "", &there, e))
		return -1;
	if (!sync_listing_find(&stored, str_of(version)))
		return err_set(e, ENOENT,
		               "the files for %s have been removed; deploy them from their folder",
		               live);
	plan = check_out_plan(&a, &stored, str_of(version), &there, live);
	kept = sync_find_changed(&a, &plan, &there, true);
	for (size_t i = 0; i < kept.n && i < NAMED_MAX; i++)
		deploy_say(d, "Keeping %s, which a container has changed", kept.v[i].p);
	if (kept.n > NAMED_MAX)
		deploy_say(d, "Keeping %zu more such files", kept.n - NAMED_MAX);
	return push(d, &plan, e) ?: plan.n || plan.prune.n;
}

int tree_check_out(struct deploy *d, const char *version, const char *live, struct err *e)
{
	int rc = check_out(d, version, live, e);

	sync_disconnect(&d->tree.stream);
	return rc;
}

void tree_tidy(struct deploy *d, const char *in_use)
{
	auto_sync_listing stored = { 0 };
	struct sync_plan plan = { 0 };
	struct err ignored;

	if (tree_exists(d) && list(d, path_of(d, "/versions"), "*/*/*", &stored, &ignored) == 0) {
		for (size_t i = stored.n; i-- > 0;)
			if (!strstr(in_use, stored.v[i].path.p))
				plan_add(d->a, &plan, (struct sync_message){ .kind = SYNC_REMOVE },
				         stored.v[i].path, NULL);
		push(d, &plan, &ignored);
	}
	sync_disconnect(&d->tree.stream);
}
