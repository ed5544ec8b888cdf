#include "api/node/group_copies.h"

#include "api/object/blobs.h"
#include "model/node/group.h"
#include "store/image/image_census.h"

int64_t group_copies_due(struct view_txn *t, struct arena *a, struct err *e)
{
	int64_t due = (int64_t)view_count(t, STR(KEY_REGROUPING "/"));
	struct image_census census;
	struct blob_groups groups;
	struct storage_view s;

	if (storage_view_read(t, a, &s, e) || blob_groups_read(t, a, &groups, e) ||
	    image_census_take(t, a, &census, e))
		return -1;
	for (const struct blob_group *g = groups.v; g < groups.v + groups.n; g++)
		due += placement_stray(&s.holders, &g->copies).n ? g->blobs : 0;
	for (const struct census_image *m = census.images.v; m < census.images.v + census.images.n;
	     m++)
		due += m->wanted && !m->copies && m->strays;
	return due;
}

static struct str reason_of(struct arena *a, const struct holders *all, const struct blob_copies *c,
                            const struct holder *stray)
{
	const struct verdict v = placement_judge(all, c);

	if (v.readable && (v.needs_copy || v.surplus.n))
		return arena_printf(a, "copies of objects are moving off node %.*s",
		                    STR_ARG(stray->name));
	for (const struct holder *h = all->v; h < all->v + all->n; h++)
		if (!h->up && (v.readable ? !h->draining && !holder_is_foreign(h, c->group)
		                          : strs_has(&c->holders, h->id)))
			return arena_printf(
				a,
				"copies of objects cannot leave node %.*s while node %.*s is lost",
				STR_ARG(stray->name), STR_ARG(h->name));
	return arena_printf(a,
	                    v.readable
	                            ? "no active node can take the copies of objects on node %.*s"
	                            : "objects on node %.*s have no good copy",
	                    STR_ARG(stray->name));
}

int group_copies_explain(struct view_txn *t, struct arena *a, struct strs *out, struct err *e)
{
	struct blob_groups groups;
	struct storage_view s;

	if (storage_view_read(t, a, &s, e) || blob_groups_read(t, a, &groups, e))
		return -1;
	for (const struct blob_group *g = groups.v; g < groups.v + groups.n; g++) {
		struct str id = placement_stray(&s.holders, &g->copies), reason;

		if (!id.n || !g->blobs)
			continue;
		reason = reason_of(a, &s.holders, &g->copies, holders_find(&s.holders, id));
		if (!strs_has(out, reason))
			strs_add(a, out, reason);
	}
	return 0;
}
