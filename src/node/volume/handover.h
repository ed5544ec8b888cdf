/* Gives a start to the process that will be the container's shim: a zygote or, if that does not
 * take it, a fork of the node role. A fork costs more the more containers the node has. */
#ifndef NODE_HANDOVER_H
#define NODE_HANDOVER_H

#include "node/node.h"

/* Does not wait, and makes its own copies of the spec and of the clients that are attached. Returns
 * the socket for the shim's events, which ends without one if no process can be had, or -1. */
int handover(struct local *l, const struct runtime_spec *s, struct err *e);

#endif
