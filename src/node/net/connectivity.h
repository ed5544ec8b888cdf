/* Finds the nodes that this one cannot reach although both reach the leader, as when a firewall
 * admits only some of them. Their containers could not talk to each other, and nothing else would
 * show it. With encryption, the tunnel's handshakes do (encryption.c), and this rests. */
#ifndef NODE_NET_CONNECTIVITY_H
#define NODE_NET_CONNECTIVITY_H

#include "node/node.h"

void connectivity_open(struct node_role *n);

/* The problem with its remedy, or nothing. */
struct str connectivity_warning(struct arena *a);

#endif
