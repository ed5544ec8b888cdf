/* Keeps this node's kernel as the endpoints of all services say (model/service_endpoint.h): their
 * addresses in the networks that are here, their published ports, and the pool addresses that this
 * node answers for. */
#ifndef NODE_NET_BALANCE_H
#define NODE_NET_BALANCE_H

#include "node/node.h"

/* With each scan, after the events and the firewall. */
void balance_sync(struct node_role *n, struct view_txn *t);
void balance_network_added(void);
void balance_sweep(struct node_role *n); /* looks at what others may have changed */

/* After a restart of this role, the first lists of ports and pool addresses must not withdraw those
 * of services: this syncs unless that has been done once. */
void balance_begin(struct node_role *n);

/* The services' ports of the node, for overlay_ports_set(). Valid until the next balance_sync(). */
size_t balance_ports(const struct overlay_port **out);

/* Whether the kernel may still follow an endpoint as it was before the last scan. */
bool balance_is_behind(struct str account);

#endif
