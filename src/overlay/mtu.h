/* The MTU of containers. A bridge drops a larger packet in silence, so a network has one MTU on all
 * nodes: that of the narrowest node, less the room for encryption, or else the network's own.
 *
 * The uplinks have it too, so the node fragments or answers a larger packet from outside before any
 * network sees it. VXLAN links keep the node's MTU for the sake of VMs, whose guests do not follow
 * a change. What the way to another node cannot carry, VXLAN answers (os/net/too_big.h). */
#ifndef OVERLAY_MTU_H
#define OVERLAY_MTU_H

#include "overlay/apply.h"

/* For the uplinks, and for containers that are attached from now on. `narrowest`: the least
 * overlay_mtu() of the other nodes. Returns whether the MTU has changed. */
bool overlay_mtu_limit(struct overlay *o, int narrowest, bool tunnel);

/* Does the same for a link of a running container, unless that has chosen an MTU of its own. */
int overlay_mtu_adjust(struct overlay *o, struct str network, const char *ifname, int netns,
                       struct err *e);

/* --- for the other files of overlay/ --- */

struct net;
struct nft;

int net_container_mtu(const struct overlay *o, const struct net *n); /* `n` may be NULL */
int net_uplink_mtu_set(const struct overlay *o, const struct net *n, struct err *e);

/* Queues into the bridge's table, if the node's link is too narrow for the least MTU of containers.
 * TCP then needs neither fragments nor an ICMP error, which a client's firewall may drop. */
void mtu_bridge_rules(struct nft *t, const struct net *n);

#endif
