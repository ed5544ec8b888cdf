/* The own addresses of this node's containers. A start probes for the address and routes it at
 * once; it is announced only after no other machine has replied. While the leader is out of reach
 * nothing is restored or announced here: the watchdog takes over (role/watchdog_addresses.h). */
#ifndef NODE_NET_ADDRESSES_H
#define NODE_NET_ADDRESSES_H

#include "node/node.h"

/* Follows the pools in the state and the containers that run. */
void addresses_sync(struct node_role *n);

/* For a start, when its networks exist. Waits 0.5 ms for a reply to the probe, or 50 ms if the
 * address was another machine's before. EADDRINUSE if there is one. */
int address_claim(struct local *l, struct view_txn *t, struct err *e);

/* The pool address of a service, which no container has (node/net/balance.h). */
struct floating {
	struct str network; /* that it leads into */
	struct own_address own;
	int64_t moved_ms; /* not 0: another node announces it since then; this one only forwards */
};
/* All that this node forwards. The list is borrowed until the next call. */
void addresses_float(struct node_role *n, const struct floating *v, size_t count);
size_t addresses_floating(const struct floating **out);

void addresses_repair_tables(void); /* some table of nftables was deleted */

#endif
