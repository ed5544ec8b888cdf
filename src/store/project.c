/* Where a Compose project keeps its data. Compose creates services one by one, and a later one may
 * mount the volumes of several earlier ones, so a project's volumes belong on one node. */
#include "store/service/service.h"

#include "base/find.h"
#include "model/binds.h"
#include "store/cmd.h"

static bool mounts_volume(const struct container *ct)
{
	return FIND_BY(&ct->mounts, type, STR("volume"));
}

/* A volume's label comes first: a plain `docker run` may be the first to mount it. */
static int project_of(struct command_env *c, const struct container *ct, struct str *project,
                      struct err *e)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		struct volume v = { 0 };

		if (!str_is(m->type, "volume") || !m->name.n)
			continue;
		if (txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, ct->account, m->name),
		            volume_fields, &v, e) < 0)
			return -1;
		*project = pairs_value(&v.labels, LABEL_COMPOSE_PROJECT);
		if (project->n)
			return 0;
	}
	*project = mounts_volume(ct) ? pairs_value(&ct->config.labels, LABEL_COMPOSE_PROJECT)
	                             : STR_NONE;
	return 0;
}

static void note_node(struct arena *a, struct str project, const struct pairs *labels,
                      struct str node, struct strs *nodes)
{
	if (node.n && str_eq(pairs_value(labels, LABEL_COMPOSE_PROJECT), project) &&
	    !strs_has(nodes, node))
		strs_add(a, nodes, arena_str(a, node));
}

/* A later service may mount the project's first volume together with a bind. */
static int add_tree_node(struct command_env *c, struct str account, struct strs *nodes,
                         struct err *e)
{
	struct str key = key_make(c->a, KEY_VOLUME, account, STR(BIND_TREE));
	struct volume tree = { 0 };

	if (txn_get(c->t, c->a, key, volume_fields, &tree, e) < 0)
		return -1;
	if (tree.node.n)
		strs_add(c->a, nodes, tree.node);
	return 0;
}

int project_volume_nodes(struct command_env *c, const struct container *ct, struct strs *nodes,
                         struct err *e)
{
	auto_scan volumes =
		scan_readable(c, key_prefix(c->a, KEY_VOLUME, ct->account), volume_fields, e);
	auto_scan containers = scan_readable(c, key_prefix(c->a, KEY_CONTAINER, ct->account),
	                                     container_brief_fields, e);
	struct container other;
	struct str project;
	struct volume v;

	if (project_of(c, ct, &project, e))
		return -1;
	if (!project.n)
		return 0;
	while (SCAN_NEXT(&volumes, &v))
		note_node(c->a, project, &v.labels, v.node, nodes);
	/* Anonymous and external volumes have no project label; the containers that mount them do.
	 */
	while (SCAN_NEXT(&containers, &other))
		if (mounts_volume(&other))
			note_node(c->a, project, &other.config.labels, other.node, nodes);
	if (volumes.rc || containers.rc)
		return -1;
	return nodes->n ? 0 : add_tree_node(c, ct->account, nodes, e);
}
