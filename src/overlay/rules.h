/* The firewall rules of the node and of each network, queued into an nf_tables transaction. They are fixed for the life of
 * a table; what changes (ports, containers) are elements of its sets and maps. Pure but for what nft queues. */
#ifndef OVERLAY_RULES_H
#define OVERLAY_RULES_H

#include "model/node/listeners.h"
#include "os/net/nft.h"
#include "overlay/plan.h"

/* In the node's tables, one for each family. */
#define RULES_PORTS_ANY "ports"                       /* proto . port            -> uplink address . port */
#define RULES_PORTS_IP  "ports_ip"                    /* proto . address . port  -> the same */
#define RULES_CLOSED    "closed"                      /* interfaces: see rules_node.closed */
#define RULES_DOCKER    "docker"                      /* interfaces: the bridges of Docker Engine */
#define RULES_NODES     "nodes"                       /* all addresses of other nodes */
#define RULES_GROUPED   "grouped"                     /* the peers that are workers, once there are groups -> the number of their group */
#define RULES_GROUP_VNIS "group_vnis"                 /* such a number, and a network that those may send into */
#define RULES_PEERS     "peers"                       /* those of them that may send VXLAN */
#define RULES_NAT_LAST  32767                         /* containers' ports towards a door, a store or a name server end here, below those that programs choose */
#define RULES_STORES    "stores"                      /* proto . address . port of the other nodes' object stores, and of all doors */

/* In a network's tables, all called OVERLAY_NET_TABLE (one for each family, one bridge). */
#define OVERLAY_NET_TABLE "triton"
#define RULES_NET_PORTS "ports"                       /* proto . port -> container address . port */
#define RULES_REMOTE    "remote"                      /* addresses of containers on other nodes */
#define RULES_OWN       "own"                         /* own addresses of containers here (overlay/own.h) */
#define RULES_OWN_OPEN  "own_open"                    /* proto . own address . port */
#define RULES_OWN_ALL   "own_all"                     /* own addresses with every port open */
#define RULES_OWN_REMAP "own_remap"                   /* the same -> own address . the container's port */
#define RULES_TRANSIT     "transit"                   /* the network's transit address (overlay/transit.h) */
#define RULES_TRANSIT_IN  "transit_in"                /* proto . that address . port -> container address . port */
#define RULES_TRANSIT_OUT "transit_out"               /* proto . container address . port -> that address . port */
#define RULES_SENDERS   "senders"                     /* bridge: port . MAC . address of each container here */
#define RULES_SENDERS6  "senders6"                    /* bridge: port . MAC . each of its IPv6 addresses */

struct rules_node {
	const char *table, *uplinks;                  /* plan_table, plan_uplink_pattern */
	enum nft_family family;
	struct cidr pool;                             /* of uplink addresses, of that family */
	uint16_t    vxlan_port;                       /* 0: no VXLAN in this family */
	struct strs closed;                           /* interfaces of when forwarding was off, before us: between them it stays so */
	const struct cidr *deny;
	size_t      ndeny;
	struct bound store;                           /* this node's object store */
};
void rules_node(struct nft *n, const struct rules_node *r);

/* The tables of the network's own namespace. */
void rules_network(struct nft *n, enum nft_family f, const struct overlay_network *net);
void rules_network_bridge(struct nft *n, const struct overlay_network *net, bool v6);

/* Elements. */
struct nft_tuple rules_port(uint8_t proto, struct ip on, uint16_t port); /* key of the maps of ports; `on` has a family in RULES_PORTS_IP only */
struct nft_tuple rules_target(struct ip ip, uint16_t port);              /* their data */
struct nft_tuple rules_address(struct ip ip);                            /* of RULES_REMOTE and RULES_PEERS */
void rules_sender(struct nft_tuple *key, const char *link, struct mac mac, struct ip ip);
/* Their reverse, for IPv4. The first returns the index of the sender's link. */
int  rules_sender_read(const struct nft_tuple *key, struct ip *ip);
void rules_target_read(const uint8_t *data, struct ip *ip, uint16_t *port);

#endif
