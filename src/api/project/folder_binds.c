#include "api/project/folder_binds.h"

#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/tree.h"
#include "codec/json.h"
#include "model/volume/binds.h"
#include "store/project/read.h"
#include "store/project/tree_paths.h"
#include "store/service/service.h"
#include "store/view_records.h"

#include <errno.h>

#define PATH_SHOWN 120

struct inputs {
	struct pairs data; /* a path of a laptop -> that of the tree */
};
static const struct field inputs_fields[] = {
	FIELD(0, inputs, data, "data", 0),
	FIELD_END,
};

static bool is_in_project(struct object_tree state, const struct project_record *p, struct str path)
{
	struct tree_place place;
	struct err damaged;

	return sync_path_is_clean(path) &&
	       tree_place_find(state, p->account, path, &place, &damaged) == 0 &&
	       str_eq(volume_name_project(place.volume), p->name);
}

/* A damaged record must not stop the binds of the whole account. A copy is made in the folder of
 * its source, which goes on meaning the source. */
static struct pairs data_paths_read(struct object_tree state, struct str account, struct str name,
                                    struct project_record *p)
{
	struct release_record release = { 0 };
	struct inputs in = { 0 };
	struct err damaged;
	struct str text;

	if (project_get(state, account, name, p, &damaged) <= 0 || !p->has_volume ||
	    p->copy_of.project.n ||
	    (!p->last_inputs.json.n &&
	     release_get(state, account, name, p->current, &release, &damaged)))
		return (struct pairs){ 0 };
	text = p->last_inputs.json.n ? p->last_inputs.json : release.inputs.json;
	return json_decode(state.a, text, inputs_fields, &in, &damaged) ? (struct pairs){ 0 }
	                                                                : in.data;
}

/* Whoever may deploy has written `data`, so it must not lead out of the project. */
static void bind_match(struct arena *a, struct object_tree state, const struct project_record *p,
                       const struct pair *data, struct folder_bind *b)
{
	bool is_within = data->key.n > 1 && tree_path_is_within(b->source, data->key);

	if ((!is_within && (b->project.n || !tree_path_is_within(data->key, b->source))) ||
	    !is_in_project(state, p, data->val))
		return;
	if (b->project.n && !b->is_above) {
		b->is_ambiguous |= !str_eq(b->project, p->name);
		return;
	}
	b->is_above = !is_within;
	b->project = arena_str(a, p->name);
	b->path = arena_printf(a, "%.*s%.*s", STR_ARG(data->val),
	                       STR_ARG((is_within ? str_drop(b->source, data->key.n) : STR(""))));
}

static int candidates_list(struct object_tree state, struct str account, const struct container *c,
                           struct folder_binds *out, struct err *e)
{
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++) {
		struct tree_place place;

		if (!mount_in_tree(m) || m->source.n == 1 ||
		    tree_path_is_within(m->source, STR(PROJECTS_PATH)))
			continue;
		if (tree_place_find(state, account, m->source, &place, e))
			return -1;
		if (str_is(place.volume, BIND_TREE))
			ARENA_APPEND(state.a, out,
			             (struct folder_bind){ m->source, .destination = m->destination,
			                                   .is_writable = m->rw });
	}
	return 0;
}

int folder_binds_find(struct req *r, struct view_txn *t, const struct container *c,
                      struct folder_binds *out, struct err *e)
{
	struct str account = who(r)->login;

	*out = (struct folder_binds){ 0 };
	if (pairs_get(&c->config.labels, STR(LABEL_COMPOSE_ONEOFF)))
		return 0;
	if (candidates_list(object_tree_of(t, &r->arena), account, c, out, e))
		return -1;

	auto_records all = view_keys(t, key_prefix(&r->arena, KEY_PROJECT, account), e);

	while (out->n && view_keys_next(&all)) {
		auto_arena scratch = ARENA_INIT;
		struct object_tree state = object_tree_of(t, &scratch);
		struct project_record p;
		struct pairs data = data_paths_read(state, account, all.name, &p);

		for (size_t i = 0; i < data.n; i++)
			for (struct folder_bind *b = out->v; b < out->v + out->n; b++)
				bind_match(&r->arena, state, &p, &data.v[i], b);
	}
	return all.failed ? -1 : 0;
}

/* Returns 1 if the bind means the project's data, 0 if it keeps its meaning, or -1. Files that a
 * sync or a container has put at the path itself may be another application's. */
static int means_project(struct req *r, const struct folder_bind *b, struct err *e)
{
	int has_files;

	if (b->is_above || b->is_ambiguous || b->is_writable)
		return 0;
	has_files = tree_has_files(r, b->source, e);
	return has_files < 0 ? -1 : !has_files;
}

int folder_binds_apply(struct req *r, const struct folder_binds *all, struct container *c,
                       struct strs *warnings, struct err *e)
{
	for (const struct folder_bind *b = all->v; b < all->v + all->n; b++) {
		int means;

		if (!b->project.n)
			continue;
		if (bind_tree_authorize(r, "bindfiles", e) || (means = means_project(r, b, e)) < 0)
			return -1;
		if (!means)
			strs_add(&r->arena, warnings,
			         arena_printf(
					 &r->arena,
					 "%.*s lacks the data of project %.*s; for that, bind %.*s",
					 STR_ARG(str_head(b->source, PATH_SHOWN)),
					 STR_ARG(b->project),
					 STR_ARG(str_head(b->path, PATH_SHOWN))));
		for (struct mount_point *m = c->mounts.v; means && m < c->mounts.v + c->mounts.n;
		     m++)
			if (str_eq(m->destination, b->destination) && str_eq(m->source, b->source))
				m->source = m->subpath = b->path;
	}
	return 0;
}
