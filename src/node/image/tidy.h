/* Making room before the node's disk fills (model/tidy.h). */
#ifndef NODE_IMAGE_TIDY_H
#define NODE_IMAGE_TIDY_H

#include "base/map.h"
#include "node/node.h"

/* Begins a round if the disk is short of space, and the last round is over. */
void tidy_sweep(struct node_role *n, struct view_txn *t);

/* As images_sweep(), and at once. It keeps nothing for the images whose keys are in `elsewhere`, or
 * for the containers of other nodes. */
void images_sweep_without(struct node_role *n, const struct map *elsewhere);

#endif
