#include "api/service/compose_run.h"

#include "api/auth/resource.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/find.h"
#include "model/binds.h"
#include "model/deploy.h"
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

int compose_run_mounts(struct req *r, struct view_txn *t, struct container *c, struct err *e)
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
