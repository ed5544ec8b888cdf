/* Which images have how many copies, from the keys H/ that nodes maintain. Reads every image
 * record of the data center once. */
#ifndef STORE_IMAGE_CENSUS_H
#define STORE_IMAGE_CENSUS_H

#include "model/node/group.h"
#include "store/view.h"

struct census_image {
	struct str id, account, parent, made_on, restored_on;
	bool is_cache;
	bool wanted;       /* false for an intermediate build step that nothing uses */
	size_t copies;     /* on nodes that are neither lost nor drained */
	struct str holder; /* one of those nodes */
	size_t strays;     /* on workers of other groups, which do not count */
	const struct account *owner;
};

struct image_census {
	struct nodes nodes;
	LIST_OF(struct census_image) images; /* by account */
};

int image_census_take(struct view_txn *t, struct arena *a, struct image_census *out, struct err *e);

/* How many images with content have fewer than COPIES copies; 0 in a data center of one node. */
int64_t image_census_short(const struct image_census *c);

#endif
