/* What the removal of a node needs to know beside its volumes and containers: whether the others
 * have room, and of what it has the last copy. Nothing here changes anything. */
#ifndef ADMIN_NODE_RETIREMENT_H
#define ADMIN_NODE_RETIREMENT_H

#include "admin/node/node_removal_plan.h"

/* Sets out->no_room if the other nodes cannot take all that a node which is up has. It has the node
 * count its files, so it blocks. */
int retirement_check_room(const struct removal_plan *p, struct node_removed *out, struct err *e);

/* Fills in out->kept_writes, out->lost_writes and out->lost_images. */
int retirement_list_last_copies(const struct removal_plan *p, struct node_removed *out,
                                struct err *e);

/* How many of the node's objects are still to get a further copy on another node, or -1. */
int64_t retirement_copies_due(const struct removal_plan *p, struct err *e);

#endif
