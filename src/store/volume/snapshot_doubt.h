/* The snapshots that may be wrong once a node's tracking of writes has failed an audit. */
#ifndef STORE_SNAPSHOT_DOUBT_H
#define STORE_SNAPSHOT_DOUBT_H

#include "object/tree.h"

struct snapshot_mark {
	struct str volume;           /* the marks of one follow each other */
	struct object_change change; /* for CMD_OBJECT_UPDATE */
};
DEFINE_LIST(snapshot_marks, struct snapshot_mark);

/* Lists what makes them suspect, for all accounts, in state.a. A mark hides the older snapshots of
 * its volume from a later call, so those come first. After an error, `out` has all the others. */
int snapshot_marks_plan(struct object_tree state, struct str node, struct snapshot_marks *out,
                        struct err *e);

#endif
