#include "overlay/rules.h"

#include "model/door/door.h"
#include "overlay/door_source.h"
#include "overlay/firewall.h"
#include "overlay/leaf.h"
#include "overlay/relay.h"
#include "overlay/transit.h"

#include <netinet/in.h>
#include <stdlib.h>

#define ETHER_IPV4 0x0800
#define ETHER_ARP  0x0806
#define ETHER_IPV6 0x86dd
#define ICMP_PING  8
#define DNS_PORT   53

/* Broadcast and multicast of one network that leave a node each second: the node sends a copy to every other. */
#define FLOOD_PACKETS 1000
#define FLOOD_BYTES   (1 << 20)

/* What one container may send each second. The flow cache's packets pass no rule, and do not count. At this rate of connections, the last quarter of
 * the smallest usual conntrack table lasts until the node has noticed (overlay/flows.c). */
#define LINK_PACKETS     500000
#define LINK_CONNECTIONS 50000
#define LINK_METER       "rates"

/* ICMPv6 (RFC 4443, RFC 4861) */
enum { ICMP6_PING = 128, ROUTER_ADVERT = 134, NEIGHBOUR_SOLICIT = 135, NEIGHBOUR_ADVERT = 136, REDIRECT = 137 };

/* Priorities of nf_tables' own words: raw, dstnat, filter, srcnat. */
enum { RAW = -300, FIRST_NAT = -199, DSTNAT = -100, FILTER = 0, SRCNAT = 100, BRIDGE_EARLY = -300 };

static const enum nft_key port_key[] = { NFT_KEY_PROTO, NFT_KEY_PORT, NFT_KEY_END };
static const enum nft_key sender[] = { NFT_KEY_IFNAME, NFT_KEY_MAC, NFT_KEY_IP, NFT_KEY_END };
static const enum nft_key sender6[] = { NFT_KEY_IFNAME, NFT_KEY_MAC, NFT_KEY_IP6, NFT_KEY_END };
static const enum nft_key interface[] = { NFT_KEY_IFNAME, NFT_KEY_END };
static const struct cidr anywhere;
static const uint8_t dns_protos[] = { IPPROTO_UDP, IPPROTO_TCP };

/* What differs between the two tables that are otherwise alike. */
struct side {
	enum nft_key port_ip[4], target[3], address[2];
	struct cidr  loopback;
	uint8_t      family, ping;
};
static const struct side sides[] = {
	{ { NFT_KEY_PROTO, NFT_KEY_IP, NFT_KEY_PORT, NFT_KEY_END }, { NFT_KEY_IP, NFT_KEY_PORT, NFT_KEY_END }, { NFT_KEY_IP, NFT_KEY_END },
	  { { .family = 4, .b = { 127 } }, 8 }, 4, ICMP_PING },
	{ { NFT_KEY_PROTO, NFT_KEY_IP6, NFT_KEY_PORT, NFT_KEY_END }, { NFT_KEY_IP6, NFT_KEY_PORT, NFT_KEY_END }, { NFT_KEY_IP6, NFT_KEY_END },
	  { { .family = 6, .b = { [15] = 1 } }, 128 }, 6, ICMP6_PING },
};

static const struct side *side_of(enum nft_family f)
{
	return &sides[f == NFT_IPV6];
}

/* Who has which MAC: packets that no connection is kept of. */
static void neighbours(struct nft *n, const char *chain, const char *from)
{
	for (uint8_t type = NEIGHBOUR_SOLICIT; type <= NEIGHBOUR_ADVERT; type++) {
		nft_rule(n, chain);
		nft_iif(n, NFT_IS, from);
		nft_icmp_type(n, type);
		nft_verdict(n, NFT_ACCEPT);
	}
}

/* --- the node --- */

static void to_store(struct nft *n, const char *chain, const struct rules_node *r)
{
	nft_rule(n, chain);
	nft_iif(n, NFT_IS, r->uplinks);
	nft_l4proto(n, IPPROTO_TCP);
	nft_dport(n, r->store.port);
}

/* Only where the store listens: at other addresses its port may be another program's. */
static void store_input(struct nft *n, const struct rules_node *r)
{
	bool everywhere = bound_is_wildcard(r->store);

	if (everywhere ? !bound_covers(r->store, r->pool.ip) : r->store.ip.family != r->pool.ip.family)
		return;
	to_store(n, "input", r);
	if (!everywhere)
		nft_daddr(n, NFT_IS, host_prefix(r->store.ip));
	nft_verdict(n, NFT_ACCEPT);
}

/* The door's backends are ports that are published on the address that the door connects from. That is none of the node's, so only this rule finds
 * them, and only for the door. */
static void door_dnat(struct nft *n, const struct rules_node *r)
{
	struct ip backends;

	if (r->family != NFT_IPV4 || !ip_parse(STR(DOOR_BACKENDS_IP), &backends))
		return;
	nft_rule(n, "prerouting");
	nft_iif(n, NFT_IS, r->uplinks);
	nft_daddr(n, NFT_IS, host_prefix(backends));
	nft_dnat_map_by_source(n, RULES_PORTS_IP);
}

/* From outside, a loopback address is never a published port: the redirection would come before the kernel's own check
 * for such "martian" packets, and a neighbour on the wire could reach what was published for this host only. Nor is an address that is not this
 * machine's: accounts name them, and every node hears of one before the container's own has refused it. But containers do not get to other nodes, so
 * what they want of a port there is answered here. */
static void node_dnat(struct nft *n, const struct rules_node *r, struct cidr loopback)
{
	nft_chain(n, "prerouting", NFT_NAT, NFT_PREROUTING, DSTNAT, NFT_ACCEPT);
	nft_rule(n, "prerouting");
	nft_daddr(n, NFT_IS, loopback);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "prerouting");
	nft_daddr_local(n);
	nft_dnat_map(n, RULES_PORTS_IP, true);
	nft_rule(n, "prerouting");
	nft_daddr_local(n);
	nft_dnat_map(n, RULES_PORTS_ANY, false);
	for (int by_ip = 1; by_ip >= 0; by_ip--) {
		nft_rule(n, "prerouting");
		nft_iif(n, NFT_IS, r->uplinks);
		nft_daddr_in(n, NFT_IS, RULES_NODES);
		nft_dnat_map(n, by_ip ? RULES_PORTS_IP : RULES_PORTS_ANY, by_ip);
	}
	door_dnat(n, r);
	if (r->store.ip.family == loopback.ip.family && !bound_is_wildcard(r->store)) { /* a network's gateway leads to its uplink */
		to_store(n, "prerouting", r);
		nft_daddr(n, NFT_IS, r->pool);
		nft_dnat(n, r->store.ip);
	}

	nft_chain(n, "output", NFT_NAT, NFT_OUTPUT, DSTNAT, NFT_ACCEPT);
	nft_rule(n, "output");
	nft_daddr_local(n);
	nft_dnat_map(n, RULES_PORTS_IP, true);
	nft_rule(n, "output");
	nft_daddr_local(n);
	nft_dnat_map(n, RULES_PORTS_ANY, false);
}

/* Towards a door or an object store, containers get only the ports that no program of the node chooses, by which those tell them from it
 * (door/haproxy.cfg, api/auth/source_ip.h). */
static void stores_snat(struct nft *n, const struct rules_node *r)
{
	nft_rule(n, "postrouting");
	nft_saddr(n, NFT_IS, r->pool);
	nft_service_in(n, RULES_STORES);
	nft_l4proto(n, IPPROTO_TCP);
	nft_masquerade_ports(n, 1024, RULES_NAT_LAST);
}

/* Out to the world: the node's address instead of the uplink's. Into a network: clients keep their address, but for those that a
 * network could not answer (127.0.0.1) or would take for itself (its own uplink, when a container asks for a port that its own
 * network publishes). Of the node's ports towards a name server containers get the lower half only: one could take all in a second, and then
 * the dns role could ask for nobody. */
static void node_snat(struct nft *n, const struct rules_node *r, struct cidr loopback)
{
	nft_chain(n, "postrouting", NFT_NAT, NFT_POSTROUTING, SRCNAT, NFT_ACCEPT);
	if (r->family == NFT_IPV4)
		door_source_node_rules(n, r->uplinks);
	nft_rule(n, "postrouting");
	nft_oif(n, NFT_IS, r->uplinks);
	nft_saddr(n, NFT_IS, loopback);
	nft_masquerade(n);
	stores_snat(n, r);
	for (size_t i = 0; i < sizeof dns_protos; i++) {
		nft_rule(n, "postrouting");
		nft_saddr(n, NFT_IS, r->pool);
		nft_l4proto(n, dns_protos[i]);
		nft_dport(n, DNS_PORT);
		nft_masquerade_ports(n, 1024, RULES_NAT_LAST);
	}
	nft_rule(n, "postrouting");
	nft_saddr(n, NFT_IS, r->pool);
	nft_masquerade(n);
	nft_rule(n, "postrouting");                       /* the same from a container's own address */
	nft_iif(n, NFT_IS, r->uplinks);
	nft_oif(n, NFT_IS, r->uplinks);
	nft_ct_dnat(n);
	nft_masquerade(n);
}

static void to_refuse(struct nft *n, const char *chain, const char *from, struct cidr to, const char *among)
{
	nft_rule(n, chain);
	nft_iif(n, NFT_IS, from);
	if (to.bits)
		nft_daddr(n, NFT_IS, to);
	if (among)
		nft_daddr_in(n, NFT_IS, among);
}

/* Say no at once rather than let clients wait. `among`: a set of addresses, or NULL.
 * NAT leaves alone a packet that conntrack finds invalid, so a reset for it might end a connection that is in order. */
static void refuse(struct nft *n, const char *chain, const char *from, struct cidr to, const char *among)
{
	to_refuse(n, chain, from, to, among);
	nft_ct_invalid(n);
	nft_verdict(n, NFT_DROP);
	for (int tcp = 1; tcp >= 0; tcp--) {
		to_refuse(n, chain, from, to, among);
		if (tcp)
			nft_l4proto(n, IPPROTO_TCP);
		nft_counter(n);
		(tcp ? nft_reject_tcp : nft_reject)(n);
	}
}

/* Before version 28, only the policy of iptables protects the ports that Docker Engine has not published, and a host firewall that admits the
 * uplinks overrides that. */
static void docker_forward(struct nft *n, const struct rules_node *r)
{
	for (int tcp = 1; tcp >= 0; tcp--) {
		nft_rule(n, "forward");
		nft_iif(n, NFT_IS, r->uplinks);
		nft_oif_in(n, RULES_DOCKER);
		nft_ct_not_dnat(n);
		if (tcp)
			nft_l4proto(n, IPPROTO_TCP);
		(tcp ? nft_reject_tcp : nft_reject)(n);
	}
}

static void node_forward(struct nft *n, const struct rules_node *r)
{
	struct ip backends;
	size_t i;

	nft_chain(n, "forward", NFT_FILTER, NFT_FORWARD, FILTER, NFT_ACCEPT);
	nft_rule(n, "forward");
	nft_ct_established(n);
	nft_verdict(n, NFT_ACCEPT);
	if (r->family == NFT_IPV4) {                      /* no other conntrack may have seen it (overlay/transit.h) */
		nft_rule(n, "forward");
		nft_ct_invalid(n);
		nft_iif(n, NFT_IS, r->uplinks);
		nft_verdict(n, NFT_DROP);
	}
	if (r->vxlan_port) {                              /* behind NAT it would look like the node's own */
		nft_rule(n, "forward");
		nft_iif(n, NFT_IS, r->uplinks);
		nft_l4proto(n, IPPROTO_UDP);
		nft_dport(n, r->vxlan_port);
		nft_counter(n);
		nft_verdict(n, NFT_DROP);
	}
	nft_rule(n, "forward");
	nft_oif(n, NFT_IS, r->uplinks);
	nft_ct_dnat(n);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "forward");                           /* nothing else is routed there but own addresses, which their network filters */
	nft_oif(n, NFT_IS, r->uplinks);
	nft_daddr(n, NFT_NOT, r->pool);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "forward");
	nft_oif(n, NFT_IS, r->uplinks);
	nft_counter(n);
	nft_verdict(n, NFT_DROP);
	nft_rule(n, "forward");                           /* not answered here: only that node's certificate has its address */
	nft_iif(n, NFT_IS, r->uplinks);
	nft_service_in(n, RULES_STORES);
	nft_verdict(n, NFT_ACCEPT);
	for (i = 0; i < r->ndeny; i++)
		if (r->deny[i].ip.family == side_of(r->family)->family)
			refuse(n, "forward", r->uplinks, r->deny[i], NULL);
	if (r->family == NFT_IPV4 && ip_parse(STR(DOOR_BACKENDS_IP), &backends))
		refuse(n, "forward", r->uplinks, host_prefix(backends), NULL);
	refuse(n, "forward", r->uplinks, anywhere, RULES_NODES); /* they would take it for this node */
	docker_forward(n, r);
	if (r->closed.n) {
		nft_rule(n, "forward");
		nft_between(n, RULES_CLOSED);
		nft_counter(n);
		nft_verdict(n, NFT_DROP);
	}
}

static void node_input(struct nft *n, const struct rules_node *r)
{
	nft_chain(n, "input", NFT_FILTER, NFT_INPUT, FILTER, NFT_ACCEPT);
	nft_rule(n, "input");
	nft_iif(n, NFT_IS, r->uplinks);
	nft_ct_established(n);
	nft_verdict(n, NFT_ACCEPT);
	if (r->family == NFT_IPV6)
		neighbours(n, "input", r->uplinks);
	store_input(n, r);
	nft_rule(n, "input");
	nft_iif(n, NFT_IS, r->uplinks);
	nft_service_in(n, RULES_STORES);
	nft_verdict(n, NFT_ACCEPT);
	refuse(n, "input", r->uplinks, anywhere, NULL);
	for (int by_ip = 1; by_ip >= 0; by_ip--) {        /* or the host would reset it; see refuse() */
		nft_rule(n, "input");
		nft_ct_invalid(n);
		nft_port_in_map(n, by_ip ? RULES_PORTS_IP : RULES_PORTS_ANY, by_ip);
		nft_verdict(n, NFT_DROP);
	}
	if (r->vxlan_port) {
		nft_rule(n, "input");
		nft_l4proto(n, IPPROTO_UDP);
		nft_dport(n, r->vxlan_port);
		nft_saddr_in(n, NFT_NOT, RULES_PEERS);
		nft_counter(n);
		nft_verdict(n, NFT_DROP);
		nft_rule(n, "input");
		nft_l4proto(n, IPPROTO_UDP);
		nft_dport(n, r->vxlan_port);
		nft_vni_not_of_sender(n, RULES_GROUPED, RULES_GROUP_VNIS);
		nft_counter(n);
		nft_verdict(n, NFT_DROP);
	}
}

/* The outer packets of VXLAN have a source port for each inner flow, which would take two entries. */
static void node_untracked(struct nft *n, const struct rules_node *r)
{
	for (int out = 0; out < 2 && r->vxlan_port; out++) {
		const char *chain = out ? "tunnel-out" : "tunnel-in";

		nft_chain(n, chain, NFT_FILTER, out ? NFT_OUTPUT : NFT_PREROUTING, RAW, NFT_ACCEPT);
		nft_rule(n, chain);
		nft_l4proto(n, IPPROTO_UDP);
		nft_dport(n, r->vxlan_port);
		(out ? nft_daddr_in : nft_saddr_in)(n, NFT_IS, RULES_PEERS);
		nft_notrack(n);
	}
}

void rules_node(struct nft *n, const struct rules_node *r)
{
	const struct side *s = side_of(r->family);

	nft_table_replace(n, r->family, r->table);
	nft_set(n, RULES_PORTS_ANY, port_key, s->target);
	nft_set(n, RULES_PORTS_IP, s->port_ip, s->target);
	nft_set(n, RULES_NODES, s->address, NULL);
	nft_set(n, RULES_STORES, s->port_ip, NULL);
	nft_set(n, RULES_PEERS, s->address, NULL);
	nft_set(n, RULES_GROUPED, s->address, (const enum nft_key[]){ NFT_KEY_NUMBER, NFT_KEY_END });
	nft_set(n, RULES_GROUP_VNIS, (const enum nft_key[]){ NFT_KEY_NUMBER, NFT_KEY_NUMBER, NFT_KEY_END }, NULL);
	nft_set(n, RULES_DOCKER, interface, NULL);
	if (r->closed.n)
		nft_set(n, RULES_CLOSED, interface, NULL);
	for (size_t i = 0; i < r->closed.n; i++) {
		struct nft_tuple key = { 0 };

		nft_add_ifname(&key, r->closed.v[i].p);
		nft_elem(n, RULES_CLOSED, &key, NULL);
	}
	node_dnat(n, r, s->loopback);
	node_snat(n, r, s->loopback);
	node_forward(n, r);
	node_input(n, r);
	node_untracked(n, r);
}

/* --- a network --- */

static void network_input(struct nft *n, const struct side *s, const struct overlay_network *net)
{
	size_t i;

	nft_chain(n, "input", NFT_FILTER, NFT_INPUT, FILTER, NFT_DROP);
	nft_rule(n, "input");
	nft_ct_established(n);
	nft_verdict(n, NFT_ACCEPT);
	if (s->family == 6) {
		neighbours(n, "input", OVERLAY_BRIDGE);
		neighbours(n, "input", OVERLAY_UPLINK);
	}
	for (i = 0; i < sizeof dns_protos && s->family == 4; i++) { /* the dns role listens there */
		nft_rule(n, "input");
		nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
		nft_daddr(n, NFT_IS, (struct cidr){ net->gateway, 32 });
		nft_l4proto(n, dns_protos[i]);
		nft_dport(n, DNS_PORT);
		nft_verdict(n, NFT_ACCEPT);
	}
	nft_rule(n, "input");
	nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
	nft_icmp_type(n, s->ping);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "input");                             /* a port that is being withdrawn: already gone here */
	nft_iif(n, NFT_IS, OVERLAY_UPLINK);
	nft_ct_new(n);
	nft_l4proto(n, IPPROTO_TCP);
	nft_reject_tcp(n);
	refuse(n, "input", OVERLAY_BRIDGE, s->family == 6 ? (struct cidr){ net->gateway6, 128 } : (struct cidr){ net->gateway, 32 }, NULL);
}

static void to_own(struct nft *n, const char *chain)
{
	nft_rule(n, chain);
	nft_daddr_in(n, NFT_IS, RULES_OWN);
}

/* A port that keeps its number is not marked as redirected, hence two sets. */
static void own_forward(struct nft *n, const struct side *s)
{
	to_own(n, "forward");
	nft_daddr_in(n, NFT_IS, RULES_OWN_ALL);
	nft_verdict(n, NFT_ACCEPT);
	to_own(n, "forward");
	nft_service_in(n, RULES_OWN_OPEN);
	nft_verdict(n, NFT_ACCEPT);
	to_own(n, "forward");
	nft_ct_dnat(n);
	nft_verdict(n, NFT_ACCEPT);
	to_own(n, "forward");
	nft_icmp_type(n, s->ping);
	nft_verdict(n, NFT_ACCEPT);
	to_own(n, "forward");
	nft_ct_new(n);
	nft_l4proto(n, IPPROTO_TCP);
	nft_reject_tcp(n);
	to_own(n, "forward");
	nft_verdict(n, NFT_DROP);
}

static void own_nat(struct nft *n, const struct side *s)
{
	nft_set(n, RULES_OWN, s->address, NULL);
	nft_set(n, RULES_OWN_ALL, s->address, NULL);
	nft_set(n, RULES_OWN_OPEN, s->port_ip, NULL);
	nft_set(n, RULES_OWN_REMAP, s->port_ip, s->target);
	to_own(n, "prerouting");
	nft_dnat_map(n, RULES_OWN_REMAP, true);
	nft_rule(n, "postrouting");
	nft_saddr_in(n, NFT_IS, RULES_OWN);
	nft_verdict(n, NFT_ACCEPT);
	to_own(n, "postrouting");                         /* or the reply would cross the bridge without passing here */
	nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
	nft_masquerade(n);
}

static void to_outside(struct nft *n)
{
	nft_rule(n, "forward");
	nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
	nft_oif(n, NFT_IS, OVERLAY_UPLINK);
}

static void network_forward(struct nft *n, const struct side *s, const struct overlay_network *net)
{
	nft_chain(n, "forward", NFT_FILTER, NFT_FORWARD, FILTER, NFT_DROP);
	nft_rule(n, "forward");
	nft_ct_established(n);
	nft_verdict(n, NFT_ACCEPT);
	if (net->offline) {
		to_outside(n);
		nft_reject_tcp(n);
		to_outside(n);
		nft_verdict(n, NFT_DROP);
	}
	nft_rule(n, "forward");
	nft_ct_marked(n, UINT32_MAX);                     /* FIREWALL_ALLOWED, or relayed */
	nft_verdict(n, NFT_ACCEPT);
	own_forward(n, s);
	if (!net->isolated) {                             /* only seen when br_netfilter hands bridged packets to us */
		nft_rule(n, "forward");
		nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
		nft_oif(n, NFT_IS, OVERLAY_BRIDGE);
		nft_verdict(n, NFT_ACCEPT);
	}
	if (net->internal)
		return;
	to_outside(n);
	nft_ct_new(n);                                    /* NAT leaves all others alone: they would keep a sender that the account chose */
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "forward");
	nft_iif(n, NFT_IS, OVERLAY_UPLINK);
	nft_oif(n, NFT_IS, OVERLAY_BRIDGE);
	nft_ct_dnat(n);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "forward");                           /* a port of the transit address that is gone */
	nft_iif(n, NFT_IS, OVERLAY_UPLINK);
	nft_oif(n, NFT_IS, OVERLAY_UPLINK);
	nft_ct_new(n);
	nft_l4proto(n, IPPROTO_TCP);
	nft_reject_tcp(n);
}

/* Only a connection's first packet passes a chain of NAT, and conntrack keeps nothing of one that is dropped there. This chain is the first of them. */
static void connections_limit(struct nft *n, const struct overlay_network *net)
{
	nft_meter(n, LINK_METER);
	nft_chain(n, "limit", NFT_NAT, NFT_PREROUTING, FIRST_NAT, NFT_ACCEPT);
	nft_rule(n, "limit");
	nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
	nft_sender_over_rate(n, LINK_METER, net->rates.connections ?: LINK_CONNECTIONS);
	nft_counter(n);
	nft_verdict(n, NFT_DROP);
}

void rules_network(struct nft *n, enum nft_family f, const struct overlay_network *net)
{
	const struct side *s = side_of(f);

	nft_table_replace(n, f, OVERLAY_NET_TABLE);
	nft_set(n, RULES_NET_PORTS, port_key, s->target);
	nft_set(n, RULES_REMOTE, s->address, NULL);
	connections_limit(n, net);
	nft_chain(n, "prerouting", NFT_NAT, NFT_PREROUTING, DSTNAT, NFT_ACCEPT);
	nft_rule(n, "prerouting");
	nft_iif(n, NFT_IS, OVERLAY_UPLINK);
	nft_daddr_local(n);
	nft_dnat_map(n, RULES_NET_PORTS, false);
	nft_chain(n, "postrouting", NFT_NAT, NFT_POSTROUTING, SRCNAT, NFT_ACCEPT);
	if (f == NFT_IPV4) {
		door_source_network_rules(n, net);
		transit_dnat_rules(n);
		transit_snat_rules(n, net->subnet);
	}
	own_nat(n, s);
	nft_rule(n, "postrouting");
	nft_oif(n, NFT_IS, OVERLAY_UPLINK);
	nft_masquerade(n);
	if (f == NFT_IPV4)
		transit_port_rules(n, net->subnet);
	network_input(n, s, net);
	network_forward(n, s, net);
	if (net->vni)
		relay_rules(n, f, net);
}

static void frame(struct nft *n, uint16_t type)
{
	nft_rule(n, "prerouting");
	nft_ether_type(n, type);
}

static void drop(struct nft *n)
{
	nft_counter(n);
	nft_verdict(n, NFT_DROP);
}

/* Nobody gives addresses but the leader. */
static void no_dhcp(struct nft *n, uint16_t type, uint16_t port)
{
	for (int i = 0; i < 2; i++) {
		frame(n, type);
		nft_l4proto(n, IPPROTO_UDP);
		nft_dport(n, (uint16_t)(port + i));
		drop(n);
	}
}

/* Nobody is a router but the gateway, and nobody tells of a neighbour but this himself: his own address by his own MAC, in the frame, the
 * header, the target and the option alike. A question names its sender's MAC in the option. */
static void bridge_ipv6(struct nft *n)
{
	static const uint8_t routers[] = { ROUTER_ADVERT, REDIRECT };

	no_dhcp(n, ETHER_IPV6, 546);
	for (size_t i = 0; i < sizeof routers; i++) {
		frame(n, ETHER_IPV6);
		nft_icmp_type(n, routers[i]);
		drop(n);
	}
	for (int option = 0; option < 2; option++)
		for (uint8_t type = NEIGHBOUR_SOLICIT; type <= NEIGHBOUR_ADVERT; type++) {
			frame(n, ETHER_IPV6);
			nft_neighbour(n, type, option);
			nft_in_set_ip6(n, RULES_SENDERS6, false, false);
			if (option)
				nft_in_set_ip6(n, RULES_SENDERS6, true, false);
			if (type == NEIGHBOUR_ADVERT)
				nft_in_set_ip6(n, RULES_SENDERS6, false, true);
			nft_verdict(n, NFT_ACCEPT);
		}
	for (uint8_t type = NEIGHBOUR_SOLICIT; type <= NEIGHBOUR_ADVERT; type++) {
		frame(n, ETHER_IPV6);
		nft_icmp_type(n, type);
		drop(n);
	}
	frame(n, ETHER_IPV6);
	nft_in_set_ip6(n, RULES_SENDERS6, false, false);
	nft_verdict(n, NFT_ACCEPT);
}

/* The rules that follow these would come to the same verdicts, but later. */
static void bridge_tcp(struct nft *n)
{
	nft_rule(n, "prerouting");
	nft_iif(n, NFT_IS, OVERLAY_VXLAN);
	nft_l4proto(n, IPPROTO_TCP);
	nft_verdict(n, NFT_ACCEPT);
	frame(n, ETHER_IPV4);
	nft_l4proto(n, IPPROTO_TCP);
	nft_in_set_ip(n, RULES_SENDERS);
	nft_verdict(n, NFT_ACCEPT);
}

static void flooded(struct nft *n, const char *chain)
{
	nft_rule(n, chain);
	nft_oif(n, NFT_IS, OVERLAY_VXLAN);
	nft_ether_multicast(n, NFT_IS);
}

/* The gateway has the same address on every node, so neither its frames nor questions about neighbours may cross. */
static void bridge_flood(struct nft *n)
{
	nft_chain(n, "output", NFT_FILTER, NFT_OUTPUT, FILTER, NFT_ACCEPT);
	flooded(n, "output");
	nft_verdict(n, NFT_DROP);
	nft_chain(n, "forward", NFT_FILTER, NFT_FORWARD, FILTER, NFT_ACCEPT);
	nft_rule(n, "forward");                           /* most frames need none of the other rules */
	nft_ether_multicast(n, NFT_NOT);
	nft_verdict(n, NFT_ACCEPT);
	flooded(n, "forward");
	nft_ether_type(n, ETHER_ARP);
	nft_verdict(n, NFT_DROP);
	for (uint8_t type = NEIGHBOUR_SOLICIT; type <= NEIGHBOUR_ADVERT; type++) {
		flooded(n, "forward");
		nft_ether_type(n, ETHER_IPV6);
		nft_icmp_type(n, type);
		nft_verdict(n, NFT_DROP);
	}
	for (int bytes = 0; bytes < 2; bytes++) {
		flooded(n, "forward");
		nft_over_rate(n, bytes ? FLOOD_BYTES : FLOOD_PACKETS, bytes);
		drop(n);
	}
}

/* A gateway's ARP can cross all the same, as an answer to a dead container whose link lingers while its MAC is in use on another node.
 * The container there would then send through the wrong gateway. */
static void no_foreign_gateway(struct nft *n, struct ip gateway)
{
	nft_rule(n, "prerouting");
	nft_iif(n, NFT_IS, OVERLAY_VXLAN);
	nft_ether_type(n, ETHER_ARP);
	nft_arp_sender(n, gateway);
	nft_verdict(n, NFT_DROP);
}

/* Every frame of a container's port must name its own MAC and address, ARP in frame and body alike. Nothing else passes:
 * no IPv6 where the network has none, no VLAN tags, no other protocols, no DHCP. What comes from other nodes was checked there; neighbours
 * are not looked for across nodes. */
void rules_network_bridge(struct nft *n, const struct overlay_network *net, bool v6)
{
	nft_table_replace(n, NFT_BRIDGE, OVERLAY_NET_TABLE);
	nft_set(n, RULES_SENDERS, sender, NULL);
	if (v6)
		nft_set(n, RULES_SENDERS6, sender6, NULL);
	nft_chain(n, "prerouting", NFT_FILTER, NFT_PREROUTING, BRIDGE_EARLY, NFT_DROP);
	nft_meter(n, LINK_METER);
	nft_rule(n, "prerouting");
	nft_iif_index_from(n, OVERLAY_PORT_INDEX);
	nft_sender_over_rate(n, LINK_METER, net->rates.packets ?: LINK_PACKETS);
	drop(n);
	bridge_tcp(n);
	nft_rule(n, "prerouting");                        /* checked where it entered the other bridge */
	nft_iif(n, NFT_IS, LEAF_TRUNKS);
	nft_verdict(n, NFT_ACCEPT);
	no_dhcp(n, ETHER_IPV4, 67);
	if (v6)
		bridge_ipv6(n);
	nft_rule(n, "prerouting");
	nft_ether_type(n, ETHER_IPV4);
	nft_in_set_ip(n, RULES_SENDERS);
	nft_verdict(n, NFT_ACCEPT);
	no_foreign_gateway(n, net->gateway);
	nft_rule(n, "prerouting");
	nft_iif(n, NFT_IS, OVERLAY_VXLAN);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "prerouting");
	nft_ether_type(n, ETHER_ARP);
	nft_arp_ethernet_ipv4(n);
	nft_in_set_arp(n, RULES_SENDERS, true);
	nft_in_set_arp(n, RULES_SENDERS, false);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "prerouting");
	nft_counter(n);
	bridge_flood(n);
}

/* --- elements --- */

struct nft_tuple rules_port(uint8_t proto, struct ip on, uint16_t port)
{
	struct nft_tuple key = { 0 };

	nft_add_proto(&key, proto);
	if (on.family)
		nft_add_ip(&key, on);
	nft_add_port(&key, port);
	return key;
}

struct nft_tuple rules_target(struct ip ip, uint16_t port)
{
	struct nft_tuple data = rules_address(ip);

	nft_add_port(&data, port);
	return data;
}

struct nft_tuple rules_address(struct ip ip)
{
	struct nft_tuple key = { 0 };

	nft_add_ip(&key, ip);
	return key;
}

void rules_sender(struct nft_tuple *key, const char *link, struct mac mac, struct ip ip)
{
	*key = (struct nft_tuple){ 0 };
	nft_add_ifname(key, link);
	nft_add_mac(key, mac);
	nft_add_ip(key, ip);
}

int rules_sender_read(const struct nft_tuple *key, struct ip *ip)
{
	char name[16] = "";

	memcpy(name, key->b, sizeof name - 1);
	*ip = (struct ip){ .family = 4 };
	memcpy(ip->b, key->b + key->n - 4, 4);
	return (int)strtoul(name + 1, NULL, 16);      /* attach.c */
}

void rules_target_read(const uint8_t *data, struct ip *ip, uint16_t *port)
{
	*ip = (struct ip){ .family = 4 };
	memcpy(ip->b, data, 4);
	*port = (uint16_t)(data[4] << 8 | data[5]);
}
