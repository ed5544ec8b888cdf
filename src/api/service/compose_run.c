#include "api/service/compose_run.h"

#include "api/auth/resource.h"
#include "api/container/create.h"
#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/tree.h"
#include "base/find.h"
#include "deploy/spec.h"
#include "model/project/deploy.h"
#include "model/volume/binds.h"
#include "store/project/read.h"
#include "store/service/service.h"

#include <errno.h>

#define LABEL_WORKING_DIR LABEL_COMPOSE_PROJECT ".working_dir"

/* Below /deploy/PROJECT; empty for a mount of anything else. */
static struct str path_in_project(const struct mount_point *m)
{
	struct str below;

	if (mount_in_tree(m) && volume_name_project(m->name).n)
		return m->subpath;
	return tree_path_project(m->source, &below).n ? below : STR("");
}

/* With -v, another directory may stand in for the data, and must not become the live one. */
static bool is_same_data(struct arena *a, const struct container *c,
                         const struct mount_point *asked, const struct mount_point *deployed)
{
	struct str folder = pairs_value(&c->config.labels, LABEL_WORKING_DIR);

	return str_starts(asked->source, folder) &&
	       str_eq(path_in_project(deployed),
	              arena_printf(a, "/" PROJECT_FILES "%.*s",
	                           STR_ARG(str_drop(asked->source, folder.n))));
}

static int mounts_replace(struct arena *a, const struct stack_member *m, struct container *c,
                          struct err *e)
{
	struct mount_points asked = c->mounts;

	c->mounts = (struct mount_points){ 0 };
	for (const struct mount_point *it = asked.v; it < asked.v + asked.n; it++) {
		const struct mount_point *has =
			FIND_BY(&m->template.mounts, destination, it->destination);
		const struct secret_file *file =
			FIND_BY(&m->template.secrets, target, it->destination);
		struct mount_point given = *it;

		if (mount_in_tree(it) && file) {
			ARENA_APPEND(a, &c->secrets, *file);
			continue;
		}
		if (mount_in_tree(it) && has && !str_eq(it->source, has->source) &&
		    (has->image_id.n || path_in_project(has).n)) {
			if (has->rw && !is_same_data(a, c, it, has))
				return err_set(e, EINVAL,
				               "this would not get the deployed data at %.*s; use "
				               "`triton service run %.*s -- COMMAND`",
				               STR_ARG(str_head(it->destination, 100)),
				               STR_ARG(m->service.spec.name));
			given = *has;
			given.rw &= it->rw;
			given.image_id = STR_NONE; /* it is looked up with the caller's rights */
		}
		ARENA_APPEND(a, &c->mounts, given);
	}
	return 0;
}

/* Compose binds a secret's file. A tool gets the secret that a service has under that name. */
static void secrets_borrow(struct arena *a, const struct stack_members *members,
                           struct container *c)
{
	struct mount_points asked = c->mounts;

	c->mounts = (struct mount_points){ 0 };
	for (const struct mount_point *it = asked.v; it < asked.v + asked.n; it++) {
		const struct secret_file *file = NULL;

		for (size_t i = 0; i < members->n && !file; i++)
			file = FIND_BY(&members->v[i].template.secrets, target, it->destination);
		if (file && mount_in_tree(it) && str_starts(it->destination, STR("/run/secrets/")))
			ARENA_APPEND(a, &c->secrets, *file);
		else
			ARENA_APPEND(a, &c->mounts, *it);
	}
}

static bool binds_whole_folder(const struct stack_members *members)
{
	for (const struct stack_member *m = members->v; m < members->v + members->n; m++)
		for (size_t i = 0; i < m->template.mounts.n; i++)
			if (str_is(path_in_project(&m->template.mounts.v[i]), "/" PROJECT_FILES))
				return true;
	return false;
}

int compose_run_mounts(struct req *r, struct view_txn *t, struct container *c,
                       struct compose_tool *tool, struct err *e)
{
	struct str project = pairs_value(&c->config.labels, LABEL_COMPOSE_PROJECT);
	struct object_tree state = object_tree_of(t, &r->arena);
	struct stack_members members;
	struct project_record p;
	int found;

	if (!container_is_compose_run(c) || pairs_get(&c->config.labels, STR(LABEL_STACK)))
		return 0;
	if ((found = project_get(state, who(r)->login, project, &p, e)) <= 0)
		return found;
	if (p.copy_of.project.n)
		return err_set(e, EINVAL,
		               "%.*s is a copy, and this could reach the volumes of its source; "
		               "use `triton service run`",
		               STR_ARG(p.name));
	if (stack_members_read(state, p.account, p.name, &members, e))
		return -1;
	for (const struct stack_member *m = members.v; m < members.v + members.n; m++) {
		if (!str_eq(pairs_value(&m->service.spec.labels, LABEL_DEPLOY_SERVICE),
		            pairs_value(&c->config.labels, LABEL_COMPOSE_SERVICE)))
			continue;
		return mounts_replace(&r->arena, m, c, e);
	}
	secrets_borrow(&r->arena, &members, c);
	if (members.n)
		*tool = (struct compose_tool){ project, binds_whole_folder(&members) };
	return 0;
}

/* --- tools --- */

/* Where a deploy from `folder` puts the path (deploy/tree.h). */
static struct str path_deployed(struct arena *a, struct str project, struct str folder,
                                struct str path)
{
	auto_buf relative = BUF_INIT(SIZE_MAX);

	if (tree_path_is_within(path, folder))
		return arena_printf(a, PROJECTS_PATH "/%.*s/" PROJECT_FILES "%.*s",
		                    STR_ARG(project), STR_ARG(str_drop(path, folder.n)));
	while (folder.n && !tree_path_is_within(path, folder)) {
		folder.n = (size_t)str_rfind(folder, '/');
		buf_puts(&relative, relative.n ? "/.." : "..");
	}
	buf_str(&relative, str_drop(path, folder.n));
	return arena_printf(a, PROJECTS_PATH "/%.*s/outside/%s", STR_ARG(project),
	                    short_hash(a, buf_as_str(&relative)));
}

/* What `triton sync` has put at the path itself serves too, if the project has nothing there. */
static int tool_bind_resolve(struct tree_session *tree, const struct compose_tool *tool,
                             struct str folder, struct mount_point *m, struct err *e)
{
	struct str deployed = path_deployed(&tree->r->arena, tool->project, folder, m->source);
	uint32_t mode = 0;

	if ((tool->has_whole_folder || !str_eq(m->source, folder)) &&
	    tree_mode_read(tree, deployed, &mode, e))
		return -1;
	if (mode)
		m->source = m->subpath = deployed;
	if (mode || !tree_path_is_within(m->source, folder))
		return 0;
	if (tree_mode_read(tree, m->source, &mode, e))
		return -1;
	return mode ? 0
	            : err_set(e, EINVAL,
	                      "the project %.*s lacks .%.*s; run `triton deploy`, or if that does "
	                      "not send it, `triton sync .%.*s`",
	                      STR_ARG(tool->project),
	                      STR_ARG(str_head(str_drop(m->source, folder.n), 60)),
	                      STR_ARG(str_head(str_drop(m->source, folder.n), 60)));
}

int compose_tool_binds(struct req *r, const struct compose_tool *tool, struct container *c,
                       struct err *e)
{
	struct str folder = pairs_value(&c->config.labels, LABEL_WORKING_DIR), below;
	auto_tree_session tree = { .r = r };

	if (!tool->project.n || !str_starts(folder, STR("/")))
		return 0;
	for (struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++)
		if (mount_in_tree(m) && str_is(m->name, BIND_TREE) &&
		    !tree_path_project(m->source, &below).n &&
		    (bind_tree_authorize(r, "bindfiles", e) ||
		     tool_bind_resolve(&tree, tool, folder, m, e)))
			return -1;
	return 0;
}

int compose_run_authorize(struct req *r, const struct container *c, struct err *e)
{
	struct err ignored;

	if (!container_is_compose_run(c) || !who(r)->user.n ||
	    resource_authorize(r, "startmachine", STR("machines"), c->id, e) == 0)
		return 0;
	api_command(r, CMD_CONTAINER_REMOVE, container_remove_fields,
	            &(struct container_remove){ c->id, .force = true }, NULL, NULL, &ignored);
	return err_wrap(e, "use `triton service run` in place of `docker compose run`");
}
