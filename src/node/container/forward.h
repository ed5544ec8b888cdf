#ifndef NODE_FORWARD_H
#define NODE_FORWARD_H

#include "node/node.h"

/* Connects to a port of the container, and answers `r` with the socket, later. Takes `netns`. */
void forward_begin(struct ipc_req *r, struct local *l, int netns, uint16_t port);

#endif
