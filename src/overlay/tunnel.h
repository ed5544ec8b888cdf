/* The node's WireGuard link, and what sends VXLAN, heartbeats and DRBD through it.
 *
 * The tunnel has no addresses of its own. Routing rules send that traffic, by its ports, to a table
 * with a route over the link for each other node; all else between nodes takes the ordinary way.
 * Separately, an nftables table drops such traffic on any other link, so that a lost link, rule or
 * route stops it instead of exposing it.
 *
 * An address keeps its route and its place in that table after its node is gone, since a connection
 * to a removed node may last a moment longer. All of it outlives the process. */
#ifndef OVERLAY_TUNNEL_H
#define OVERLAY_TUNNEL_H

#include "overlay/apply.h"
#include "overlay/tunnel_plan.h"

/* Could a node with this address have a tunnel? If not, `e` says what it lacks. */
int tunnel_probe(struct str address, struct err *e);

/* Brings the nftables table to the plan's stage. It needs no WireGuard, and comes first. */
int tunnel_guard(struct overlay *o, const struct tunnel_plan *p, struct err *e);

/* Makes or repairs the link, its peers and the routes. Sets `handshake` of the plan's peers. A new
 * link gets a new key; `key` is the public one. */
int tunnel_ensure(struct overlay *o, struct tunnel_plan *p, struct handshake_ages *ages,
                  uint8_t key[WIREGUARD_KEY_BYTES], struct err *e);

bool tunnel_exists(struct overlay *o);
int tunnel_remove(struct overlay *o, struct err *e); /* absent is success */

#endif
