/* Freezes the writers of a volume on all nodes (node/volume/freeze.c). A node that does not freeze
 * its own promptly is left out, so that one mount's trouble does not keep the other users frozen.
 */
#ifndef API_FREEZER_H
#define API_FREEZER_H

#include "api/api.h"

struct freezer {
	struct frozen_node *nodes;
	size_t count;
	int64_t began_ms;    /* to freeze */
	struct str unfrozen; /* for people: a user that may still write, and why */
};

int freezer_apply(struct freezer *f, struct req *r, const struct volume *v, struct err *e);
/* Thaws them, also after an error. Returns whether they had stayed frozen. */
bool freezer_end(struct freezer *f, struct arena *a);

#endif
