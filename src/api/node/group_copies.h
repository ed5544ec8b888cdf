/* The copies of objects and images that a change of groups (model/node/group.h) has to move. */
#ifndef API_GROUP_COPIES_H
#define API_GROUP_COPIES_H

#include "store/view.h"

/* How many are still on a worker that must not keep them, or would be lost without it; or -1.
 * Nodes move them by themselves. */
int64_t group_copies_due(struct view_txn *t, struct arena *a, struct err *e);

/* What the objects among them wait for, in phrases that each differ. */
int group_copies_explain(struct view_txn *t, struct arena *a, struct strs *out, struct err *e);

#endif
