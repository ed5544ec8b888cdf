/* Published ports of containers on other nodes, with the client's address.
 *
 * The node that the client connects to, the relay, translates only the destination and sends the
 * packet through VXLAN. The container answers to its own gateway, which must hand the reply back to
 * the relay. For that, the container's node routes relayed packets instead of bridging them, so
 * that conntrack sees them without br_netfilter, and keeps the relay's address in the network as
 * the connection's mark. A node's MAC ends in that address (mac_of_ip).
 *
 * In a network's namespace, a packet mark other than 0 means "relayed", and so does a connection
 * mark with other bits than FIREWALL_ALLOWED. */
#ifndef OVERLAY_RELAY_H
#define OVERLAY_RELAY_H

#include "os/net/nft.h"
#include "overlay/plan.h"

#define RELAY_NODES "relays" /* in the bridge table: the MACs of the other nodes */

/* Replies are routed to this MAC on the VXLAN port, and get the relay's on their way out. */
static const struct mac relay_next_hop = { { 0x02, 0x42 } };

/* Queue into the table in use, which has RULES_REMOTE; and into the bridge's. */
void relay_rules(struct nft *n, enum nft_family f, const struct overlay_network *net);
void relay_bridge_rules(struct nft *n, const struct overlay_network *net);

/* The routes of relayed packets, once the network has its VXLAN port. Idempotent. */
struct net;
int relay_routes(const struct net *n, struct err *e);

#endif
