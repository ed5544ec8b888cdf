/* Zygotes for the next starts. */
#ifndef NODE_POOL_H
#define NODE_POOL_H

#include "node/node.h"

void pool_open(struct node_role *n);
int  pool_take(struct node_role *n);                  /* the socket of one, the caller's, or -1; another is forked soon */
void pool_started(struct node_role *n);               /* a start is over: if none is left for the next, one is forked now */

#endif
