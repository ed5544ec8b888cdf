/* The door's connections come from an address of the container's own network, as those of any proxy
 * there do: applications believe X-Forwarded-For only from private addresses.
 *
 * It takes two steps. The node gives them one address of OVERLAY_UPLINKS that nothing else has. The
 * network translates that address after its firewall, whose rules therefore see that range as
 * before. So does what an account's containers send to its own published ports, as in Docker. Those
 * of other accounts, which come through the same uplink, stay in that range. */
#ifndef OVERLAY_DOOR_SOURCE_H
#define OVERLAY_DOOR_SOURCE_H

#include "overlay/apply.h"

struct nft;

/* In the node's table. */
#define DOOR_SOURCE_SET    "door"   /* DOOR_BACKENDS_IP, while this is on */
#define DOOR_SOURCE_OWNERS "owners" /* an uplink -> the slot of its owner's first */
#define DOOR_SOURCE_OWNED  "owned"  /* that number and an uplink */

/* These queue into the IPv4 table in use, ahead of the other rules of its chain "postrouting". */
void door_source_node_rules(struct nft *n, const char *uplinks);
void door_source_network_rules(struct nft *n, const struct overlay_network *net);

/* Queues into the node's IPv4 table in use which uplinks have the same owner. `known`: as for
 * nft_set_become(). */
void door_source_owners_put(struct overlay *o, bool known);

/* Queues the set's content, if overlay_door_source_set() has been called. */
void door_source_put(struct overlay *o);

/* Turns it on or off for new connections. Without a change it costs nothing. */
int overlay_door_source_set(struct overlay *o, bool is_private, struct err *e);

#endif
