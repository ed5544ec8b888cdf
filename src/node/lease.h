/* The node's lease from the leader. */
#ifndef NODE_LEASE_H
#define NODE_LEASE_H

#include "node/node.h"

void lease_open(struct node_role *n);                 /* before the loop runs */
void lease_renew(struct node_role *n, int64_t asked_ms); /* the leader has answered what was sent at this time (clock_boot_ms) */
bool lease_over(const struct node_role *n);
bool lease_forbids(const struct node_role *n, const struct container *c); /* it must not run now */

#endif
