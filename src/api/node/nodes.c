/* Nodes as the APIs see them. */
#include "api/api.h"

const struct node *node_seen(struct req *r, struct view_txn *t, struct nodes_seen *seen, struct str id)
{
	struct node n = { 0 };
	struct err ignored;

	for (size_t i = seen->n; i-- > 0;)
		if (str_eq(seen->v[i]->id, id))
			return seen->v[i];
	if (!id.n || !t->mdb || view_get(t, &r->arena, key_make(&r->arena, "d", id, STR_NONE, STR_NONE), node_fields, &n, &ignored) != 1)
		return NULL;
	seen->v = arena_more(&r->arena, seen->v, seen->n, sizeof(*seen->v));
	seen->v[seen->n] = arena_new(&r->arena, struct node);
	*seen->v[seen->n] = n;
	return seen->v[seen->n++];
}

int64_t node_cpus(struct req *r, struct view_txn *t)
{
	struct node n = { 0 };
	struct err ignored;

	if (view_get(t, &r->arena, key_make(&r->arena, "d", api_of(r)->node_id, STR_NONE, STR_NONE), node_fields, &n, &ignored) == 1 && n.cpus > 0)
		return n.cpus;
	return 1;
}

bool node_is_lost(const struct node *n)
{
	return n && str_is(n->state, "lost");
}
