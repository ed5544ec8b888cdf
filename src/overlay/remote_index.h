/* The entries that a network has for containers on other nodes, indexed so that a change costs what
 * it changes. Pure. All zeros: empty. */
#ifndef OVERLAY_REMOTE_INDEX_H
#define OVERLAY_REMOTE_INDEX_H

#include "base/arena.h"
#include "base/map.h"
#include "overlay/plan.h"

struct remote_index {
	struct map entries;          /* by all of its bytes */
	struct map owners;           /* a list of its entries */
	struct map ips, macs, nodes; /* how many entries have it */
	size_t changes;              /* entries that came and went by remote_index_change() */
	bool ambiguous;              /* two owners have an address or a MAC in common */
	bool unchecked;              /* the kernel's entries are due to be compared with these */
};

DEFINE_LIST(remote_list, struct overlay_remote);
struct remote_diff {
	struct remote_list gone, came;
}; /* to be carried out in this order */

void remote_index_add(struct remote_index *x, const struct overlay_remote *r);
void remote_index_release(struct remote_index *x);

/* Each owner in `v` has these entries and no others; an owner's entries stand together. One without
 * a node is no entry: it names its owner, and an address and MAC, if any, that are on this node.
 * False: they collide with another owner's, and `x` is of no further use. */
bool remote_index_change(struct remote_index *x, struct arena *a, const struct overlay_remote *v,
                         size_t n, struct remote_diff *out);

#endif
