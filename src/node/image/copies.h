/* Keeping every image on two nodes. */
#ifndef NODE_IMAGE_COPIES_H
#define NODE_IMAGE_COPIES_H

#include "node/node.h"

void copies_sweep(struct node_role *n, struct view_txn *t);
void copies_soon(struct node_role *n);
void copies_go_on(struct node_role *n);               /* an image has arrived, so the next one need not wait */
void copies_later(struct loop_timer *t);              /* n->copies_timer */

#endif
