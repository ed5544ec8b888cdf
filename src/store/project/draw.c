/* Where a project's data draws a container, and with it the volumes that it is the first to mount.
 * Compose and `docker stack deploy` create services one by one, and a later one may mount the
 * volumes of several earlier ones. See sites.h. */
#include "store/project/places.h"

#include "base/find.h"
#include "base/map_values.h"
#include "model/node/room.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"
#include "sched/place.h"
#include "store/project/read.h"
#include "store/service/service.h"
#include "store/volume/migration.h"
#include "store/volume/places.h"

#include <sys/param.h>

#define CRAMPED 512 /* counts as so many projects; see spread_crowding() for the limit */

/* --- whose data it is --- */

/* A further replica that is the first to mount a volume has that for itself. In a stack, it spreads
 * with it. */
static struct str project_in(const struct pairs *labels, bool has_copies)
{
	return has_copies ? pairs_value(labels, LABEL_COMPOSE_PROJECT) : labels_project(labels);
}

/* A volume's label comes first: a plain `docker run` may be the first to mount it. */
static int project_of(struct command_env *c, const struct container *ct, bool has_copies,
                      struct str *project, struct err *e)
{
	bool has_data = false;

	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		struct volume v = { 0 };

		if (!str_is(m->type, "volume"))
			continue;
		if (m->name.n &&
		    txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, ct->account, m->name),
		            volume_fields, &v, e) < 0)
			return -1;
		if (!v.name.n)
			v = (struct volume){ .labels = m->labels, .options = m->options };
		if (volume_is_nfs(&v.options) || volume_has_node_scope(&v.options))
			continue;
		has_data = true;
		if ((*project = project_in(&v.labels, has_copies)).n)
			return 0;
	}
	*project = has_data ? project_in(&ct->config.labels, has_copies) : STR_NONE;
	return 0;
}

/* --- a first home --- */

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

static void projects_count(const struct project_sites *all, struct map *crowding)
{
	auto_arena a = ARENA_INIT;
	auto_map seen = { 0 };

	for (struct project_site *site = all->v; site < all->v + all->n; site++) {
		struct str key =
			arena_printf(&a, "%.*s/%.*s", STR_ARG(site->node), STR_ARG(site->project));

		if (site->bond >= BOND_PLANNED && site->node.n && !map_put(&seen, key, site))
			map_count_set(crowding, site->node,
			              MIN(map_count(crowding, site->node) + 1, CRAMPED - 1));
	}
}

/* Nobody knows yet how much memory the later services need, so a node that has clearly less than
 * another comes last. */
static int cramped_nodes_count(struct command_env *c, struct map *crowding, struct err *e)
{
	LIST_OF(struct node_room) all = { 0 };
	int64_t most = 0;

	if (record_list(c, STR(KEY_ROOM "/"), node_room_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct node_room *n = all.v; n < all.v + all.n; n++)
		if (room_open(n))
			most = MAX(most, room_memory_left(n));
	for (const struct node_room *n = all.v; n < all.v + all.n; n++)
		if (room_memory_left(n) < most - most / 4)
			map_count_set(crowding, n->node, map_count(crowding, n->node) + CRAMPED);
	return 0;
}

int project_draw_read(struct command_env *c, const struct container *ct, bool has_copies,
                      struct project_draw *out, struct err *e)
{
	struct project_layout layout;
	struct project_sites all;
	struct strs others;

	*out = (struct project_draw){ 0 };
	if (project_of(c, ct, has_copies, &out->project, e))
		return -1;
	if (!out->project.n)
		return 0;
	if (project_layout_get(c, ct->account, out->project, &layout, e) ||
	    project_sites_read(c, ct->account, &all, e))
		return -1;
	for (size_t i = 0; i < ct->mounts.n; i++)
		if (pairs_get(&layout.homes, ct->mounts.v[i].name))
			strs_add(c->a, &out->nodes,
			         *pairs_get(&layout.homes, ct->mounts.v[i].name));
	others = project_nodes(c->a, &all, &(struct strs){ &out->project, 1 }, BOND_LOOSE);
	for (size_t i = 0; i < others.n; i++)
		strs_add(c->a, &out->nodes, others.v[i]);
	if (!out->nodes.n && !layout.is_made && add_tree_node(c, ct->account, &out->nodes, e))
		return -1;
	projects_count(&all, &out->crowding);
	return cramped_nodes_count(c, &out->crowding, e);
}

/* A volume that was removed and is created again has no labels, but a service still names it. */
static int project_naming(struct command_env *c, const struct volume *v, struct str *project,
                          struct err *e)
{
	struct stack_members all;

	if ((*project = volume_project(v)).n)
		return 0;
	if (stack_members_read(command_state(c), v->account, STR(""), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (v->name.n && FIND_BY(&all.v[i].template.mounts, name, v->name))
			*project = labels_project(&all.v[i].service.spec.labels);
	return 0;
}

/* The projects of Compose and of stacks have their bound data in the account's tree. */
static struct strs undeployed_projects(struct command_env *c, struct str account,
                                       const struct project_sites *all)
{
	struct strs out = { 0 };

	for (const struct project_site *site = all->v; site < all->v + all->n; site++)
		if ((site == all->v || !str_eq(site->project, site[-1].project)) &&
		    !txn_has(c->t, project_key(c->a, account, str_head(site->project, 128))))
			strs_add(c->a, &out, site->project);
	return out;
}

int project_home_for(struct command_env *c, const struct volume *v, struct str *node, struct err *e)
{
	bool is_tree = str_is(v->name, BIND_TREE);
	struct str project = STR_NONE, name;
	struct strs projects = { &project, 1 }, nodes;
	struct project_sites all;
	struct err closed;

	if (!is_tree && project_naming(c, v, &project, e))
		return -1;
	if (!is_tree && !project.n)
		return 0;
	if (project_sites_read(c, v->account, &all, e))
		return -1;
	if (is_tree)
		projects = undeployed_projects(c, v->account, &all);
	nodes = project_nodes(c->a, &all, &projects, BOND_SHARED);
	if (nodes.n && node_check_open(c, nodes.v[0], &name, &closed) == 0)
		*node = nodes.v[0];
	return 0;
}
