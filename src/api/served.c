#include "api/served.h"

#include "model/reach.h"
#include "model/share.h"

/* NULL: it is not served. */
static const struct node *home_of(struct req *r, struct view_txn *t, const struct container *c,
                                  const struct mount_point *m)
{
	struct nodes_seen nodes = { 0 };
	struct volume v = { 0 };
	struct err ignored;

	if (!str_is(m->type, "volume") ||
	    view_get(t, &r->arena, key_make(&r->arena, KEY_VOLUME, c->account, m->name),
	             volume_fields, &v, &ignored) != 1 ||
	    !v.node.n || str_eq(v.node, c->node) || volume_type_of(&v.options).n)
		return NULL;
	return node_seen(r, t, &nodes, v.node);
}

struct pairs served_volumes(struct req *r, struct view_txn *t, const struct container *c)
{
	struct pairs served = { 0 };

	for (size_t i = 0; i < c->mounts.n; i++) {
		const struct node *home = home_of(r, t, c, &c->mounts.v[i]);

		if (home)
			pairs_set(&r->arena, &served, c->mounts.v[i].name, home->name);
	}
	return served;
}

/* Whoever chose the shared driver expects it. */
void served_warnings(struct req *r, const struct container *c, struct strs *warnings)
{
	struct nodes_seen nodes = { 0 };
	auto_view t = { 0 };
	struct err ignored;

	if (!c->mounts.n || view_begin(api_of(r)->view, &t, &ignored))
		return;
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++) {
		const struct node *home = home_of(r, &t, c, m), *here;

		if (!home || mount_is_shared(m, m->driver) ||
		    !(here = node_seen(r, &t, &nodes, c->node)))
			continue;
		strs_add(&r->arena, warnings,
		         arena_printf(
				 &r->arena,
				 "volume %.*s is served over the network from node %.*s, which %s. "
				 "That is slower and needs both nodes. Sockets, FIFOs, inotify and "
				 "shared "
				 "mappings (SQLite in WAL mode, LMDB) do not work between this "
				 "container and others. To avoid it: "
				 "triton volume move %.*s %.*s",
				 STR_ARG(m->name), STR_ARG(home->name),
				 str_is(home->availability, "drain")
					 ? "is drained"
					 : "is full, or excluded by rules or other volumes",
				 STR_ARG(m->name), STR_ARG(here->name)));
	}
}
