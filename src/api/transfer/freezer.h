/* Freezes the writers of a volume on all nodes (node/volume/freeze.c). A node that does not freeze
 * its own promptly is left out, so that one mount's trouble does not keep the other users frozen.
 */
#ifndef API_FREEZER_H
#define API_FREEZER_H

#include "api/transfer/transfer.h"

struct freezer {
	struct frozen_node *nodes;
	size_t count;
	int64_t began_ms;    /* to freeze */
	struct str unfrozen; /* for people: a user that may still write, and why */
};

/* Runs `pass`, which sets t->status.digest, while the writers of the transfer's files are frozen.
 */
typedef int freezer_pass_fn(void *ctx, struct err *e);
int freezer_run(struct freezer *f, struct transfer *t, freezer_pass_fn *pass, void *ctx,
                int64_t *frozen_ms, struct err *e);

#endif
