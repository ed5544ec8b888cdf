/* The node's side of a pool's LAN: which link it is, how packets from the pool leave, and which
 * addresses the kernel answers ARP and neighbour solicitations for. All of it is kernel state that
 * outlives the process. One instance per network namespace can have pools. */
#ifndef OVERLAY_LAN_H
#define OVERLAY_LAN_H

#include "model/network/pool.h"
#include "os/net/netlink.h"
#include "overlay/apply.h"

struct lan {
	struct pool_range range[2]; /* without a gateway where the node itself is that */
	struct link_info link;
	bool local;
	bool bare;   /* the node has no address on the link, which then carries only the pool */
	bool routed; /* the main table sends the pool's IPv4 packets as its own table would */
};

int link_with_address(const struct addr_infos *addrs, struct ip ip); /* its index, or 0 */
bool link_has_ipv4(const struct addr_infos *addrs, int link);

/* Finds the link, and creates it for a VLAN. `addrs` are the node's. On failure `e` tells the
 * operator why this node cannot serve the pool. */
int lan_find(const struct overlay *o, const struct pool *p, const struct addr_infos *addrs,
             struct lan *out, struct err *e);

/* The whole list. Without `changed` it only restores routes and rules that are missing. */
int lans_set(struct overlay *o, const struct lan *v, size_t n, bool changed, struct err *e);
bool lans_present(struct overlay *o); /* the last list was not empty, also an earlier process's */

/* Makes the kernel answer for no other addresses, and with `restore` for all of these. Returns how
 * many were missing, or -1. */
int lan_proxies_set(const struct neigh_infos *want, bool restore, struct err *e);

#endif
