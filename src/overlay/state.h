/* What struct overlay holds: shared by the files of overlay/ that touch the system, nobody else's business. */
#ifndef OVERLAY_STATE_H
#define OVERLAY_STATE_H

#include "os/net/flow_cache.h"
#include "os/net/netlink.h"
#include "os/net/nft.h"
#include "os/net/static_nat.h"
#include "os/net/tc.h"
#include "overlay/apply.h"
#include "overlay/remote_index.h"
#include "overlay/rules.h"

#define FORWARD_MARK  "forwarding-was-off"            /* files in <run dir>/netns, lists of interfaces: see rules_node.closed */
#define FORWARD6_MARK "forwarding6-was-off"

/* The published ports of one namespace. */
struct published {
	struct nft_elems any[2], on_ip[2];            /* in its tables, by families[]; a network has none on an address */
	uint64_t seen, udp_seen;                      /* digests of them, and of the UDP ones alone; 0: not known */
	int64_t  udp_change;                          /* overlay_udp_changes() when those changed last */
};

/* The own addresses in one network (own.c). */
#define OWN_SETS 4
struct net_own {
	struct nft_elems sets[2][OWN_SETS];           /* by families[] */
	struct nft_elems routes;                      /* own address -> the container's in the network */
	uint64_t digest;
	bool     known;                               /* the kernel has these and no others */
};
void net_own_release(struct net_own *own);

/* The ports that cross one network without state (transit.c). */
struct net_transit {
	struct map ports;
	struct map exempt;                            /* the own addresses that the BPF map has */
	uint64_t changes;                             /* of where the node must send published ports */
};

/* The elements of one table of source ports (port_blocks.c). */
#define BLOCK_MAPS 3
struct block_maps { struct nft_elems of[BLOCK_MAPS]; };
void block_maps_release(struct block_maps *m);

struct net {
	char        id[128];
	int         netns;                            /* descriptor */
	struct nft  nft;                              /* in there: see nft_again() */
	int64_t     slot;                             /* of its uplink; -1: none found */
	struct ip   uplink_node, uplink_net;
	struct ip   gateway_target;                   /* where net_redirect_gateway() has pointed it; family 0: not known */
	bool        ensured;                          /* `want` is what this process brought about */
	bool        present;                          /* has its links: ensured, or found so after a restart */
	bool        fast;                             /* this process has given it the flow cache (fast_path.h) */
	bool        tells_mtu;                        /* and its VXLAN port the program of os/net/too_big.h */
	bool        v6;                               /* it has IPv6; its uplink's addresses follow from the IPv4 ones (plan_uplink6) */
	int         checks_due;                       /* overlay_network_touch() */
	int         vxlan_room;                       /* the overlay's */
	int         leaf;                             /* where the next container is attached (leaf.h); 0: the bridge itself */
	uint64_t    leaves_made;                      /* a bit for each, by this process */
	struct overlay_network want;                  /* want.id points to id */
	struct published published;
	struct net_own own;
	struct net_transit transit;
	struct net_balance *balance;                  /* balance.c; NULL: not looked at yet */
	uint64_t    remotes_seen;                     /* digest of what it was told of other nodes; 0: not known, or lost */
	struct nft_elems remote[2];                   /* the addresses of that in its tables */
	struct nft_elems relays;                      /* and the MACs in RELAY_NODES */
	struct remote_index remotes;                  /* what its links have entries for; empty: not known */
};

struct overlay {
	char        run_dir[256], instance[64], table[OVERLAY_TABLE_MAX], uplinks[16];
	struct cidr pool, *deny;
	size_t      ndeny;
	struct bound store;
	struct ip   vtep;
	uint16_t    vxlan_port;
	int         mtu;
	int         vxlan_room;                       /* what its link leaves for a packet in VXLAN, if that is less than `mtu`; else 0 */
	int         mtu_limit;                        /* of containers (mtu.h); 0: `mtu` */
	struct { uint64_t guard_seen, rules_seen; int link_seen; } tunnel; /* tunnel.c: digests and an index, 0 if not known */
	bool        v6;                               /* a network here has, or had, IPv6: there is a table for it */
	int         dir;                              /* <run dir>/netns */
	int         netns;                            /* the node's */
	struct nft  nft;                              /* in there */
	struct flow_cache cache;
	int         transit_map;                      /* os/net/static_nat.h; -1: none yet */
	bool        cache_node;                       /* overlay_config's */
	struct tc_programs on_lan, on_uplink;         /* of the node's namespace (fast_path.c); 0: not loaded */
	bool        uplinks_moved;                    /* overlay_uplinks_moved() */
	bool        cache_failed;                     /* and the log says so */
	struct net *net;
	size_t      nnet, next, next_touched;         /* that overlay_sync_next() and overlay_sync_touched() look at */
	int         touched;                          /* the most networks that were due in the present round of the latter */
	size_t      links_credit;                     /* overlay_sync_node() */
	struct overlay_port *ports;                   /* last list given, to repair with; ids point to port_ids */
	size_t      nports;
	struct plan_ports planned;                    /* of these */
	bool        ports_given;                      /* in this process; until then those of before stay */
	struct arena ports_arena;
	struct published published;
	int64_t     udp_changes;
	struct overlay_node_ip *nodes;                /* last list given; owned. NULL: none in this process, those of before stay */
	size_t      nnodes;
	struct nft_elems node_ips[2], peers;          /* of that, in RULES_NODES of each family and in RULES_PEERS */
	struct overlay_group_vni *vnis;               /* given with it; owned */
	size_t      nvnis;
	struct nft_elems grouped, group_vnis;         /* in RULES_GROUPED and RULES_GROUP_VNIS */
	struct nft_elems stores[2];                   /* and in RULES_STORES */
	bool        nodes_known;                      /* they hold those and no others */
	struct { bool known, is_private; struct nft_elems owners, owned; } door_source; /* door_source.h */
	struct { bool on, known[2]; struct block_maps maps[2]; } blocks; /* port_blocks.c; by families[] */
	uint64_t    outgoing_seen;                    /* digest of what outgoing.c has applied; 0: not known */
};

#define DIGEST_START 14695981039346656037u            /* of no ports at all */
uint64_t overlay_digest(uint64_t h, const void *p, size_t n);

/* What is done once for IPv4 and, where there is IPv6, once more. */
static const struct { enum nft_family nft; uint8_t ip; } families[] = { { NFT_IPV4, 4 }, { NFT_IPV6, 6 } };

int net_open(const struct overlay *o, struct str id, struct err *e); /* its namespace, by its path: for a child */
struct net *net_get(struct overlay *o, struct str id);        /* NULL when not here */


bool net_own_remaps_to(const struct net *n, struct ip own, uint16_t port); /* another port of that address leads there. own.c */


/* Forwarding is off here, and will not be: remember between which interfaces. */
int forwarding_mark(struct overlay *o, const char *mark, struct err *e);

/* The first network with IPv6: the node gets a table for it and forwards. net6.c */
int node_begin6(struct overlay *o, struct err *e);
/* Links of a network that has IPv6, after those of IPv4. */
int net_build6(struct overlay *o, struct net *n, struct err *e);

/* Make what is missing of a network whose namespace exists: links, addresses, sysctls, tables. */
int net_build(struct overlay *o, struct net *n, struct err *e);
#define OVERLAY_DOCKER0 0xac110001u                   /* 172.17.0.1, the gateway of the default network */
int net_redirect_gateway(struct net *n, struct err *e); /* its last step. redirect.c */

int overlay_bridge_filter_load(struct overlay *o, struct err *e); /* firewall.c */

int port_blocks_repair(struct overlay *o, struct err *e); /* its tables, if they are gone. port_blocks.c */

void published_release(struct published *p);

/* Put the published ports where they belong now; nothing happens when they are there. */
int ports_apply(struct overlay *o, struct err *e);
int nodes_apply(struct overlay *o, struct err *e);

/* Replace tables but keep the elements of their sets, also those that somebody else adds at this moment. */
int node_table(struct overlay *o, enum nft_family f, struct err *e);
int net_tables(struct net *n, struct err *e);

/* nft_list of several sets, and putting the elements back. */
struct kept { const char *set; struct nft_pairs pairs; };
int  kept_list(struct nft *n, struct arena *a, struct kept *k, size_t count, struct err *e);
void kept_put(struct nft *n, const struct kept *k, size_t count);

#endif
