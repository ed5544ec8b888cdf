#include "api/project/tree_snapshots.h"

#include "api/container/sizes.h"
#include "api/project/projects.h"
#include "api/project/tree.h"
#include "base/clock.h"
#include "base/find.h"
#include "image/change.h"
#include "model/volume/binds.h"

#include <errno.h>

#define TOGETHER_NS   (10 * NS_PER_SECOND) /* within which one request begins its restores */
#define PART_WAIT_MS  25000
#define PART_RETRY_MS 250

/* Those that the caller may touch. */
static int parts_and_copies_read(struct req *r, struct str volume, struct volumes *out,
                                 struct err *e)
{
	struct volumes all = { 0 };
	auto_view t = { 0 };

	*out = all;
	if (!str_is(volume, BIND_TREE))
		return 0;
	if (project_volumes_read(r, &all, e) || api_view(r, &t, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (project_authorize(r, &t, volume_name_project(all.v[i].name), e) == 0)
			ARENA_APPEND(&r->arena, out, all.v[i]);
	return 0;
}

/* Snapshots are backed up, and the data of a copy must not be. */
static int parts_read(struct req *r, struct str volume, struct volumes *out, struct err *e)
{
	struct volumes all;

	*out = (struct volumes){ 0 };
	if (parts_and_copies_read(r, volume, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (!volume_is_of_copy(&all.v[i]))
			ARENA_APPEND(&r->arena, out, all.v[i]);
	return 0;
}

static struct str reference(struct req *r, struct str volume, struct str name)
{
	return arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(volume), STR_ARG(name));
}

static struct str part_error(struct req *r, struct str volume, struct str error)
{
	return arena_printf(&r->arena, "%.*s: %.*s", STR_ARG(volume), STR_ARG(error));
}

/* --- snapshots --- */

int tree_snapshot_prepare(struct req *r, const struct volume *v, struct err *e)
{
	struct volumes parts;

	if (parts_read(r, v->name, &parts, e))
		return -1;
	if (v->node.n || !parts.n)
		return 0;
	return api_command(r, CMD_BIND_TREE_ENSURE, by_name_fields, &(struct by_name){ 0 }, NULL,
	                   NULL, e);
}

/* Waits while the part's project takes a snapshot or restores one. A client cannot, because the
 * tree's status does not show that. */
static int part_snapshot_begin(struct req *r, const struct volume *part, struct str name,
                               int64_t until_ms, struct err *e)
{
	for (;;) {
		if (api_volume_snapshot(
			    r, (struct snapshot_plan){ .volume = part->name, .name = name },
			    &(struct snapshot_plan){ 0 }, e) == 0)
			return 0;
		if (e->code != EBUSY || api_node_is_lost(r, part->node) ||
		    clock_mono_ms() >= until_ms)
			return -1;
		clock_sleep_ms(PART_RETRY_MS);
	}
}

int tree_snapshot_spread(struct req *r, const struct snapshot_plan *plan, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + PART_WAIT_MS;
	struct volumes parts;

	if (parts_read(r, plan->volume, &parts, e))
		return -1;
	for (size_t i = 0; i < parts.n; i++)
		if (part_snapshot_begin(r, &parts.v[i], plan->name, until_ms, e))
			return err_wrap(e, "the snapshot lacks %.*s", STR_ARG(parts.v[i].name));
	return 0;
}

int tree_snapshot_gather(struct req *r, struct snapshot_plan *plan, struct err *e)
{
	struct volumes parts;

	if (parts_read(r, plan->volume, &parts, e))
		return -1;
	for (const struct volume *v = parts.v; v < parts.v + parts.n; v++) {
		struct snapshot_plan part;

		if (api_snapshot_plan(r, v->name, &part, e))
			return -1;
		if (!str_eq(part.name, plan->name))
			continue;
		if (part.pending && api_node_is_lost(r, v->node))
			part = (struct snapshot_plan){ .error = STR("its node is lost") };
		plan->pending |= part.pending;
		plan->bytes_done += part.bytes_done;
		plan->bytes_total += part.bytes_total;
		if (part.error.n)
			plan->error = part_error(r, v->name, part.error);
	}
	return 0;
}

int tree_snapshot_remove_parts(struct req *r, const struct volume_snapshot *s, struct err *e)
{
	struct volume_snapshot part;
	struct volumes parts;

	if (parts_and_copies_read(r, s->volume, &parts, e)) /* 0.7.0 has covered those too */
		return -1;
	for (size_t i = 0; i < parts.n; i++)
		if (api_volume_snapshot_find(r, reference(r, parts.v[i].name, s->name), &part, e)
		            ? e->code != ENOENT
		            : api_volume_snapshot_remove(r, &part, e))
			return -1;
	return 0;
}

/* --- which snapshot has a project's files --- */

/* That is its own of the same name, or else the tree's if the files were still there, or else its
 * own newest of that time. `*out` is empty if there is none. */
static int source_find(struct req *r, struct str volume, struct str name, struct str *out,
                       struct err *e)
{
	struct str project = volume_name_project(volume),
		   in_tree = reference(r, STR(BIND_TREE), name);
	struct volume_snapshots own;
	struct volume_snapshot tree;
	struct project_record p;
	int has;

	*out = reference(r, volume, name);
	if (api_volume_snapshots(r, volume, &own, e) || api_project_get(r, project, &p, e) < 0)
		return -1;
	if (own.n && (str_is(name, "latest") || FIND_BY(&own, name, name)))
		return 0;
	*out = STR("");
	if (api_volume_snapshot_find(r, in_tree, &tree, e))
		return e->code == ENOENT ? 0 : -1;
	for (size_t i = 0; i < own.n; i++)
		if (!own.v[i].foreign && own.v[i].began.ns <= tree.created.ns)
			*out = reference(r, volume, own.v[i].name);
	if (tree.began.ns >= p.left_tree.ns)
		return 0;
	has = api_volume_snapshot_has(
		r, &tree, arena_printf(&r->arena, PROJECTS_PATH "/%.*s", STR_ARG(project)), e);
	if (!has && p.folder.n)
		has = api_volume_snapshot_has(r, &tree, p.folder, e);
	if (has > 0)
		*out = in_tree;
	return has < 0 ? -1 : 0;
}

int tree_snapshot_route(struct req *r, struct str *ref, struct str *path, struct err *e)
{
	struct str volume, name, below, project, own, source, clean;
	const bool has_label = str_cut(*ref, '@', &volume, &name);
	auto_tree_session s = { .r = r };
	bool above;

	if (!has_label)
		volume = *ref;
	if (!volume_holds_binds(volume))
		return 0;
	if (tree_folders_read(&s, e))
		return -1;
	clean = path_clean(&r->arena, arena_printf(&r->arena, "/%.*s", STR_ARG(*path)), &above);
	project = tree_path_project(tree_path_resolve(&r->arena, &s.folders, clean), &below);
	if (!project_name_is_valid(project))
		return 0;
	source = *ref;
	own = project_volume_name(&r->arena, project);
	if (str_is(volume, BIND_TREE) && has_label && source_find(r, own, name, &source, e))
		return -1;
	if (str_is(volume, BIND_TREE) && !has_label &&
	    api_volume_find(r, own, &(struct volume){ 0 }, &(struct err){ 0 }) == 0)
		source = own;
	volume = source;
	if (has_label)
		str_cut(source, '@', &volume, &name);
	if (str_eq(volume_name_project(volume), project)) {
		*ref = source;
		*path = below;
	}
	return 0;
}

/* --- restores --- */

int tree_restore_parts(struct req *r, const struct volume *v, struct str snapshot,
                       struct pairs *out, struct err *e)
{
	struct str of = STR(BIND_TREE), name = snapshot.n ? snapshot : STR("latest"), source;
	struct volumes parts;

	*out = (struct pairs){ 0 };
	if (str_find(snapshot, '@') >= 0)
		str_cut(snapshot, '@', &of, &name);
	if (!str_is(of, BIND_TREE))
		return 0;
	if (parts_read(r, v->name, &parts, e))
		return -1;
	for (size_t i = 0; i < parts.n; i++) {
		/* After the loss of the tree's node, a project that is up must keep its writes. */
		if (!snapshot.n && api_node_is_lost(r, v->node) &&
		    !api_node_is_lost(r, parts.v[i].node))
			continue;
		if (source_find(r, parts.v[i].name, name, &source, e))
			return -1;
		if (source.n)
			pairs_add(&r->arena, out, parts.v[i].name, source);
	}
	return 0;
}

/* A tree that has no files of its own has no snapshot either, so a part's restore stands for it. */
int tree_restore_begin(struct req *r, const struct volume *v, struct str snapshot,
                       struct volume_restore *out, struct err *e)
{
	struct volume_restore part;
	struct pairs parts;
	int rc;

	if (tree_restore_parts(r, v, snapshot, &parts, e))
		return -1;
	rc = api_restore_begin(r, v->name, snapshot, out, e);
	if (rc && (e->code != ENOENT || !parts.n))
		return -1;
	for (size_t i = 0; i < parts.n; i++)
		if (api_restore_begin(r, parts.v[i].key, parts.v[i].val, rc ? out : &part, e))
			return err_wrap(e,
			                "only a part of the tree is being restored, and not %.*s",
			                STR_ARG(parts.v[i].key));
	return 0;
}

int tree_restore_gather(struct req *r, struct volume_restore *restore, struct err *e)
{
	struct volumes parts;

	if (parts_read(r, restore->volume, &parts, e))
		return -1;
	for (size_t i = 0; i < parts.n; i++) {
		struct volume_restore part;

		if (api_restore_find(r, parts.v[i].name, &part, e) && e->code != ENOENT)
			return -1;
		if ((uint64_t)(part.created.ns - restore->created.ns) > TOGETHER_NS)
			continue;
		restore->restarted += part.restarted;
		if (restore_is_running(&part))
			restore->state = part.state;
		if (part.error.n)
			restore->error = part_error(r, part.volume, part.error);
	}
	return 0;
}
