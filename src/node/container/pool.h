/* Zygotes for the next starts. */
#ifndef NODE_POOL_H
#define NODE_POOL_H

#include "node/node.h"

void pool_open(struct node_role *n);                  /* once the node has registered; none is forked ahead before that */
void pool_refill(struct loop_timer *t);               /* for n->pool_timer */
int  pool_take(struct node_role *n);                  /* the socket of one, the caller's, or -1; another is forked soon */
void pool_started(struct node_role *n);               /* a start is over: if none is left for the next, one is forked now */

#endif
