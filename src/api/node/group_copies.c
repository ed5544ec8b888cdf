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
