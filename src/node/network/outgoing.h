/* Keeps tenants from what the data center closes to them (model/account/tenancy.h): their
 * containers by the kernel's rules, and the requests that this node makes for them by a flag and
 * image/address_filter.h. */
#ifndef NODE_NET_OUTGOING_H
#define NODE_NET_OUTGOING_H

#include "model/network/outgoing.h"
#include "node/node.h"

/* For each look at the state. It postpones itself if it would take much of the role's time. */
void outgoing_sync(struct node_role *n, struct view_txn *t);
/* Also brings back rules that another program has deleted. */
void outgoing_sweep(struct node_role *n, struct view_txn *t);

void outgoing_network_added(void);
/* Catches up with new networks and earlier failures. Unless it succeeds, no container may start. */
int outgoing_prepare(struct node_role *n, struct view_txn *t, struct err *e);

/* Whether a pull, a webhook or a log driver of this account may go to a private address. If not,
 * the address filter decides, which this call loads if need be. */
bool outgoing_allows_private(const struct node_role *n, struct str account);
/* What localhost is for this account now. If the state cannot be read, it is nothing. */
struct localhost outgoing_localhost(const struct node_role *n, struct arena *a, struct str account);

#endif
