/* Where copies go, and what a blob's copies need. Pure. */
#ifndef OBJECT_PLACEMENT_H
#define OBJECT_PLACEMENT_H

#include "model/image/image.h"
#include "model/object/bucket.h"
#include "model/object/object.h"

struct holder {
	struct str id, name, rack;
	struct str only_for; /* a worker's group; one that no account has while it changes groups */
	int64_t free;        /* bytes */
	enum disk_pressure pressure;
	bool up, draining, retiring;
	bool worker;  /* it keeps copies, but looks after none */
	bool overdue; /* down for so long that its copies are replaced */
	bool failing; /* did not respond a moment ago, or is shutting down */
};

DEFINE_LIST(holders, struct holder);

/* Adds the node, unless it is only known from a backup. Returns NULL then. */
struct holder *holders_add(struct arena *a, struct holders *all, const struct node *n);
const struct holder *holders_find(const struct holders *all, struct str id);
bool holder_is_foreign(const struct holder *h, struct str group); /* a worker of another one */
bool holder_is_first_up(const struct holders *all,
                        struct str id); /* of the managers: it looks after the buckets */

/* `wanted`, or as many as there are nodes that take copies, whether they are up or not. */
int64_t placement_possible(const struct holders *all, struct str group, int64_t wanted);

/* The holder for one more copy beside `have`, or NULL. In order of importance: not one of `skip`,
 * not failing, in another rack, `preferred`, at random by free space. A drained node is taken
 * only for a further copy, and while at most one is active. */
const struct holder *placement_pick(const struct holders *all, struct str group,
                                    const struct strs *have, const struct strs *skip,
                                    struct str preferred, uint64_t random);

enum blob_health { BLOB_HEALTHY, BLOB_DEGRADED, BLOB_UNAVAILABLE, BLOB_LOST };

struct verdict {
	enum blob_health health;
	int64_t readable; /* good copies on nodes that are up */
	bool needs_copy;
	struct str surplus;  /* a holder or suspect to drop; may be empty */
	struct str repairer; /* the node that acts on this; may be empty */
};
struct verdict placement_judge(const struct holders *all, const struct blob_copies *c);

/* A holder or suspect that is a worker of another group, if there is one. */
struct str placement_stray(const struct holders *all, const struct blob_copies *c);

/* Do enough good copies remain on nodes that are up and stay? */
bool placement_may_drop(const struct holders *all, const struct blob_copies *c, struct str id);

#endif
