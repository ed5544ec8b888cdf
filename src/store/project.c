#include "store/project.h"

#include "codec/rec.h"
#include "model/binds.h"
#include "store/cmd.h"

struct project_scan {
	struct arena *arena;
	struct str project;
	struct strs *nodes;
};

static struct str project_label(const struct pairs *labels)
{
	const struct str *name = pairs_get(labels, STR(LABEL_COMPOSE_PROJECT));

	return name ? *name : STR_NONE;
}

static bool mounts_volume(const struct container *ct)
{
	for (size_t i = 0; i < ct->mounts.n; i++)
		if (str_is(ct->mounts.v[i].type, "volume"))
			return true;
	return false;
}

/* A volume's label comes first: a plain `docker run` may be the first to mount it. */
static int project_of(struct command_env *c, const struct container *ct, struct str *project,
                      struct err *e)
{
	for (size_t i = 0; i < ct->mounts.n; i++) {
		const struct mount_point *m = &ct->mounts.v[i];
		struct volume v = { 0 };

		if (!str_is(m->type, "volume") || !m->name.n)
			continue;
		if (txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, ct->account, m->name),
		            volume_fields, &v, e) < 0)
			return -1;
		*project = project_label(&v.labels);
		if (project->n)
			return 0;
	}
	*project = mounts_volume(ct) ? project_label(&ct->config.labels) : STR_NONE;
	return 0;
}

static void note_node(struct project_scan *s, const struct pairs *labels, struct str node)
{
	if (node.n && str_eq(project_label(labels), s->project) && !strs_has(s->nodes, node))
		strs_add(s->arena, s->nodes, arena_str(s->arena, node));
}

static int visit_volume(void *ctx, struct str key, struct str val)
{
	auto_arena a = ARENA_INIT;
	struct volume v = { 0 };

	(void)key;
	if (rec_decode(&a, val, volume_fields, &v, NULL) == 0)
		note_node(ctx, &v.labels, v.node);
	return 0;
}

/* Anonymous and external volumes have no project label; the containers that mount them do. */
static int visit_container(void *ctx, struct str key, struct str val)
{
	auto_arena a = ARENA_INIT;
	struct container ct = { 0 };

	(void)key;
	if (rec_decode(&a, val, container_brief_fields, &ct, NULL) == 0 && mounts_volume(&ct))
		note_node(ctx, &ct.config.labels, ct.node);
	return 0;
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
	struct project_scan s = { .arena = c->a, .nodes = nodes };
	struct str volumes, containers;

	if (project_of(c, ct, &s.project, e))
		return -1;
	if (!s.project.n)
		return 0;
	volumes = key_prefix(c->a, KEY_VOLUME, ct->account);
	containers = key_prefix(c->a, KEY_CONTAINER, ct->account);
	if (txn_scan(c->t, volumes, STR_NONE, visit_volume, &s, e) < 0)
		return -1;
	if (txn_scan(c->t, containers, STR_NONE, visit_container, &s, e) < 0)
		return -1;
	return nodes->n ? 0 : add_tree_node(c, ct->account, nodes, e);
}
