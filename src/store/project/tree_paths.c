#include "store/project/tree_paths.h"

#include "codec/rec.h"
#include "model/keys.h"
#include "model/volume/binds.h"
#include "os/path.h"
#include "store/project/read.h"

#include <errno.h>

#define FOLDER_MAX 1024

/* A damaged record must not stop the binds of the whole account. */
int project_folders_read(struct object_tree state, struct str account, struct pairs *out,
                         struct err *e)
{
	struct str prefix = key_prefix(state.a, KEY_PROJECT, account), from = prefix;
	auto_arena scratch = ARENA_INIT;
	struct pair next;
	int found;

	*out = (struct pairs){ 0 };
	while ((found = state.first(state.txn, prefix, from, &next, e)) > 0) {
		struct project_record p = { 0 };
		struct err damaged;

		from = key_join(&scratch, next.key, KEY_JUST_AFTER);
		if (rec_decode(&scratch, next.val, project_folder_fields, &p, &damaged) ||
		    !p.folder.n)
			continue;
		if (project_get(state, account, p.name, &p, e) < 0)
			return -1;
		if (p.folder.n)
			pairs_add(state.a, out, p.name, p.folder);
	}
	return found;
}

int tree_place_find(struct object_tree state, struct str account, struct str path,
                    struct tree_place *out, struct err *e)
{
	struct pairs folders = { 0 };
	struct project_record p;
	struct str below, name;

	if (!tree_path_project(path, &below).n && project_folders_read(state, account, &folders, e))
		return -1;
	name = tree_path_project(tree_path_resolve(state.a, &folders, path), &below);
	if (project_get(state, account, name, &p, e) < 0)
		return -1;
	*out = p.has_volume ? (struct tree_place){ project_volume_name(state.a, name), below }
	                    : (struct tree_place){ STR(BIND_TREE), path };
	return 0;
}

/* --- taking a folder --- */

/* A bind above the folder would no longer show it; "/" shows no project's data in any case. A bind
 * in it follows the data, unless its path is only known to each task. */
static int binds_check(const struct container *ct, struct str project, struct str folder,
                       struct err *e)
{
	struct str of = labels_project(&ct->config.labels);
	bool is_foreign = of.n && !str_eq(of, project);

	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		if (!mount_in_tree(m) || m->source.n == 1)
			continue;
		if (tree_path_is_within(m->source, folder)
		            ? is_foreign || str_contains(m->source, "{{")
		            : tree_path_is_within(folder, m->source))
			return err_set(e, EBUSY, "%s%.*s binds %.*s",
			               of.n ? "project " : "a container or service",
			               STR_ARG(str_head(of, PROJECT_NAME_MAX)),
			               STR_ARG(str_head(m->source, 200)));
	}
	return 0;
}

static int users_check(struct object_tree state, struct str account, struct str project,
                       struct str folder, struct err *e)
{
	auto_state_walk containers = { .state = state,
		                       .prefix = key_prefix(state.a, KEY_CONTAINER, account) };
	auto_state_walk templates = { .state = state,
		                      .prefix = key_prefix(state.a, KEY_TASK_TEMPLATE, account) };
	struct task_template t;
	struct container ct;
	int more;

	while ((more = STATE_NEXT(&containers, container_fields, &ct, e)) > 0)
		if (ct.want != WANT_REMOVED && binds_check(&ct, project, folder, e))
			return -1;
	if (more < 0)
		return -1;
	while ((more = STATE_NEXT(&templates, task_template_fields, &t, e)) > 0)
		if (binds_check(&t.container, project, folder, e))
			return -1;
	return more;
}

static bool folder_is_valid(struct str folder)
{
	struct str rest = str_drop(folder, 1), name;

	while (str_next(&rest, '/', &name))
		if (!path_is_name(name))
			return false;
	return folder.n <= FOLDER_MAX && str_starts(folder, STR("/")) &&
	       !str_ends(folder, STR("/")) && !tree_path_is_within(folder, STR(PROJECTS_PATH));
}

int project_folder_check(struct object_tree state, struct str account, struct str project,
                         struct str folder, struct err *e)
{
	struct pairs others;

	if (!folder_is_valid(folder))
		return err_set(e, EBUSY, "that path cannot belong to a project");
	if (project_folders_read(state, account, &others, e))
		return -1;
	for (size_t i = 0; i < others.n; i++)
		if (!str_eq(others.v[i].key, project) &&
		    (tree_path_is_within(folder, others.v[i].val) ||
		     tree_path_is_within(others.v[i].val, folder)))
			return err_set(e, EBUSY, "project %.*s has the folder %.*s",
			               STR_ARG(others.v[i].key),
			               STR_ARG(str_head(others.v[i].val, 200)));
	return users_check(state, account, project, folder, e);
}
