#include "store/volume/node_volume.h"

#include "base/find.h"
#include "model/container/instance.h"
#include "model/container/sizing.h"
#include "model/project/project.h"
#include "model/volume/share.h"
#include "store/backup/restored.h"
#include "store/cmd.h"
#include "store/record.h"

#include <errno.h>

#define SCOPED_NAME_MAX 180 /* leaves room for the name of a node */

static int list(struct command_env *c, struct str of, struct node_volumes *out, struct err *e)
{
	struct str prefix =
		key_make(c->a, KEY_VOLUME, c->account, arena_printf(c->a, "%.*s.", STR_ARG(of)));
	auto_scan s = scan_copies(c, prefix, volume_fields, e);
	struct volume v;

	*out = (struct node_volumes){ 0 };
	while (SCAN_NEXT(&s, &v))
		if (str_eq(pairs_value(&v.options, OPTION_NODE_VOLUME_OF), of))
			ARENA_APPEND(c->a, out, v);
	return s.rc;
}

int node_volumes_of(struct command_env *c, const struct volume *v, struct node_volumes *out,
                    struct err *e)
{
	*out = (struct node_volumes){ 0 };
	return volume_has_node_scope(&v->options) ? list(c, v->name, out, e) : 0;
}

int volume_scope_admit(const struct volume *v, struct err *e)
{
	if (!volume_has_node_scope(&v->options))
		return 0;
	if (str_is(v->driver, DRIVER_SHARED))
		return err_set(e, EINVAL,
		               "a " DRIVER_SHARED " volume has the same files on every node; for "
		               "scope=node, use the driver local");
	if (v->anonymous || v->name.n > SCOPED_NAME_MAX)
		return err_set(e, EINVAL,
		               "a volume with scope=node needs a name of at most %d characters",
		               SCOPED_NAME_MAX);
	return 0;
}

/* "NAME.NODE", with a number if a volume that has moved away still has that name. */
static int choose_name(struct command_env *c, struct str of, struct str node, struct str *name,
                       struct err *e)
{
	struct node n = { 0 };
	struct str first;

	if (node_get(c, node, &n, e) < 0)
		return -1;
	*name = first = arena_printf(c->a, "%.*s.%.*s", STR_ARG(of), STR_ARG(str_head(n.name, 64)));
	for (int i = 2; txn_has(c->t, key_make(c->a, KEY_VOLUME, c->account, *name)); i++)
		*name = arena_printf(c->a, "%s-%d", first.p, i);
	return 0;
}

/* It gets only the label of a copy, since Compose finds a project's volumes by theirs. */
static int describe_new(struct command_env *c, const struct node_volumes *others, struct str node,
                        struct volume *v, struct err *e)
{
	struct pair scope = { .key = STR("scope") };
	const struct volume whole = *v;

	for (size_t i = 0; i < others->n; i++)
		if (pairs_get(&others->v[i].labels, STR(LABEL_CONTENT)))
			return err_set(e, ENOSPC,
			               "volume %.*s has not been restored from the backup; restore "
			               "it, or give it up with `docker volume rm`",
			               STR_ARG(others->v[i].name));
	*v = (struct volume){ .account = whole.account,
		              .node = node,
		              .options = pairs_except(c->a, &whole.options,
		                                      &(struct pairs){ &scope, 1 }),
		              .size = whole.size,
		              .mode = whole.mode };
	pairs_add(c->a, &v->options, STR(OPTION_NODE_VOLUME_OF), whole.name);
	if (volume_is_of_copy(&whole))
		pairs_add(c->a, &v->labels, STR(LABEL_COPY), volume_project(&whole));
	return choose_name(c, whole.name, node, &v->name, e);
}

static void point_at(struct mount_point *m, const struct volume *v)
{
	m->source = m->name;
	m->name = v->name;
	m->options = (struct pairs){ 0 };
}

int node_volume_ensure(struct command_env *c, const struct container *ct, struct mount_point *m,
                       struct volume *v, struct err *e)
{
	const struct volume *existing;
	struct node_volumes all;

	if (!volume_has_node_scope(&v->options))
		return 0;
	if (list(c, v->name, &all, e))
		return -1;
	existing = FIND_BY(&all, node, ct->node);
	if (!existing && ct->task.dormant) /* a reservation needs no files */
		return 0;
	if (existing)
		*v = (struct volume){ .account = existing->account, .name = existing->name };
	else if (describe_new(c, &all, ct->node, v, e))
		return -1;
	v->disk = sizing_disk(ct);
	point_at(m, v);
	return volume_ensure(c, v, e);
}

int node_volumes_keep(struct command_env *c, struct mount_points *mounts, struct str node,
                      struct err *e)
{
	for (struct mount_point *m = mounts->v; node.n && m < mounts->v + mounts->n; m++) {
		struct node_volumes all;

		if (!str_is(m->type, "volume") || !m->name.n)
			continue;
		if (list(c, m->name, &all, e))
			return -1;
		if (FIND_BY(&all, node, node))
			point_at(m, FIND_BY(&all, node, node));
	}
	return 0;
}

/* The one that a restore from a backup will bring to `node`, unless `v` has the same claim. */
static const struct volume *on_its_way_to(struct command_env *c, const struct node_volumes *all,
                                          const struct volume *v, struct str node)
{
	if (str_eq(node_successor(c, v->node), node))
		return NULL;
	for (const struct volume *other = all->v; other < all->v + all->n; other++)
		if (pairs_get(&other->labels, STR(LABEL_CONTENT)) &&
		    str_eq(node_successor(c, other->node), node))
			return other;
	return NULL;
}

int node_volume_check_arrival(struct command_env *c, struct str name, struct str node,
                              struct err *e)
{
	const struct volume *there;
	struct node_volumes all;
	struct volume v = { 0 };
	const struct str *of;

	if (txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, c->account, name), volume_fields, &v,
	            e) < 0)
		return -1;
	of = pairs_get(&v.options, STR(OPTION_NODE_VOLUME_OF));
	if (!of || str_eq(v.node, node))
		return 0;
	if (list(c, *of, &all, e))
		return -1;
	there = FIND_BY(&all, node, node) ?: on_its_way_to(c, &all, &v, node);
	if (!there)
		return 0;
	return err_set(e, ENOSPC,
	               "volume %.*s needs a node that has no %.*s yet, and this one has %.*s; add "
	               "a node, or remove either with `docker volume rm`",
	               STR_ARG(name), STR_ARG(*of), STR_ARG(there->name));
}

int volume_check_single(const struct volume *v, struct err *e)
{
	if (!volume_has_node_scope(&v->options))
		return 0;
	return err_set(e, EINVAL,
	               "volume %.*s has scope=node; name the volume of one node, %.*s.NODE, as "
	               "`triton volume list` shows it",
	               STR_ARG(v->name), STR_ARG(v->name));
}
