/* Connections to a container's open TCP ports cross its network's namespace without state
 * (os/net/static_nat.h), so that the node's conntrack is the only one on their way.
 *
 * A pool address needs no translation. A published port leads to the network's transit address
 * and keeps its number there, so the host's firewall sees the same port. Only these ports use that
 * address, and a reply can be translated by its source alone. The client's port tells whether it
 * should be: connections that the namespace does track, such as relayed ones, get a port below
 * TRANSIT_FIRST_PORT.
 *
 * The network's nftables rules translate the same connections in the same way, and conntrack picks
 * one up at any segment. So the static mappings can come and go under open connections. The rules
 * cannot come later than the container. */
#ifndef OVERLAY_TRANSIT_H
#define OVERLAY_TRANSIT_H

#include "base/ranges.h"
#include "overlay/apply.h"

#define TRANSIT_FIRST_PORT 32768
#define TRANSIT_PORTS_MAX  32 /* of a container; its others take the ordinary way */

/* An unguarded container's end of one network. */
struct overlay_transit {
	struct str network;
	struct ip ip, own; /* own: its pool address; family 0: none */
	struct mac mac;
	struct transit_port {
		struct ip host_ip; /* as in struct overlay_port; or `own` */
		uint16_t outside, inside;
	} ports[TRANSIT_PORTS_MAX];
	size_t nports;
};

/* Before any container gets a link to the network, also one without such ports, and before
 * overlay_ports_set(). It ends what an earlier container with these addresses had. Without this
 * call or after a failure, the ports take the ordinary way. */
int overlay_transit_prepare(struct overlay *o, const struct overlay_transit *t, struct err *e);

/* Once the link exists. The mappings last as long as it does, since a container that has ended may
 * still be sending. */
int overlay_transit_enable(struct overlay *o, const struct overlay_transit *t, struct err *e);

/* --- for the other files of overlay/ --- */

struct conntrack_flow;
struct net;
struct nft;
struct nft_pairs;
struct static_nat_zone;

/* At the start, once the networks are found: takes over what an earlier process has left. */
int transit_take_over(struct overlay *o, struct err *e);
int transit_zone(struct overlay *o, const struct net *n, struct static_nat_zone *out,
                 struct err *e);

/* Queue into a network's IPv4 table: the sets and the rules for prerouting; those of postrouting
 * that precede its masquerade; its last ones; the sets' elements. */
void transit_dnat_rules(struct nft *t);
void transit_snat_rules(struct nft *t, struct cidr subnet);
void transit_port_rules(struct nft *t, struct cidr subnet);
void transit_put(struct net *n);

/* Whether the node sends this published port to the transit address. */
bool transit_serves(const struct net *n, const struct overlay_port *p);
/* A tracked connection from before the rules, whose replies would miss conntrack. */
bool transit_strands(const struct net *n, const struct conntrack_flow *f);

/* Before the firewall is loaded: ends the mappings of these addresses, and tells the network's
 * conntrack of their connections. It reads the node's whole conntrack table twice if there are
 * any. */
void transit_guard(struct overlay *o, struct net *n, struct range_set guarded);

int transit_follow_own(struct overlay *o, struct net *n, struct err *e); /* after its routes */
/* Forgets the containers that are gone. `senders`: the elements of RULES_SENDERS. */
int transit_sweep(struct overlay *o, struct net *n, const struct nft_pairs *senders, struct err *e);
int transit_reset(struct overlay *o, struct net *n,
                  struct err *e);                        /* before it gets a new uplink */
void transit_withdraw(struct overlay *o, struct net *n); /* its mappings; the network goes */
int transit_remove(struct overlay *o, struct err *e);    /* after the last network */
void transit_release(struct net *n);

#endif
