#include "overlay/relay.h"

#include "os/net/netns.h"
#include "overlay/firewall.h"
#include "overlay/leaf.h"
#include "overlay/state.h"

#define ETHER_IPV4     0x0800
#define ETHER_IPV6     0x86dd
#define ICMP6_REDIRECT 137
#define ROUTE_TABLE    100

/* Around conntrack (-200); after the bridge's check of senders and before br_netfilter (0). */
enum { RAW = -300, MANGLE = -150, BRIDGE_RELAY = -200, BRIDGE_OUTPUT = -100 };

/* Link-local, but outside fe80::/64, which containers may use. */
static const struct ip next_hop6 = { .family = 6, .b = { 0xfe, 0x80, 0, 1, [15] = 1 } };

static struct mac bridge_mac(const struct overlay_network *net)
{
	return mac_of_ip(net->self.family ? net->self : net->gateway);
}

void relay_rules(struct nft *n, enum nft_family f, const struct overlay_network *net)
{
	/* A client may use one source port towards two relays. With a zone for each these are two
	 * connections, and NAT gives the second another port. */
	nft_chain(n, "relay_zone", NFT_FILTER, NFT_PREROUTING, RAW, NFT_ACCEPT);
	nft_rule(n, "relay_zone");
	nft_marked(n, NFT_IS);
	nft_ct_zone_from_sender(n);

	nft_chain(n, "relay", NFT_FILTER, NFT_PREROUTING, MANGLE, NFT_ACCEPT);
	nft_rule(n, "relay");
	nft_marked(n, NFT_IS);
	nft_ct_mark_from_packet(n);
	nft_rule(n, "relay");
	nft_ct_marked(n, ~(uint32_t)FIREWALL_ALLOWED);
	nft_mark_from_ct(n);
	nft_verdict(n, NFT_ACCEPT);
	/* A container with an own address could have its gateway make a packet look relayed. */
	nft_rule(n, "relay");
	nft_saddr(n, NFT_NOT, f == NFT_IPV6 ? net->subnet6 : net->subnet);
	nft_ether_daddr(n, bridge_mac(net));
	nft_iif(n, NFT_IS, OVERLAY_BRIDGE);
	nft_daddr_in(n, NFT_IS, RULES_REMOTE);
	nft_verdict(n, NFT_DROP);
}

static void from_outside(struct nft *n, struct cidr subnet)
{
	nft_rule(n, "relay");
	nft_ether_type(n, subnet.ip.family == 6 ? ETHER_IPV6 : ETHER_IPV4);
	nft_frame_saddr(n, NFT_NOT, subnet);
}

static void looks_relayed(struct nft *n, enum nft_cmp vxlan, struct cidr subnet)
{
	from_outside(n, subnet);
	nft_ether_saddr_in(n, RELAY_NODES);
	nft_iif(n, vxlan, OVERLAY_VXLAN);
}

static void route_relayed(struct nft *n, struct cidr subnet, struct mac bridge)
{
	from_outside(n, subnet); /* --mac-address may be this node's, or another's */
	nft_ether_saddr(n, bridge);
	nft_verdict(n, NFT_DROP);
	looks_relayed(n, NFT_NOT, subnet);
	nft_verdict(n, NFT_DROP);
	looks_relayed(n, NFT_IS, subnet);
	nft_mark_from_sender(n);
	nft_deliver_to(n, bridge);
}

void relay_bridge_rules(struct nft *n, const struct overlay_network *net)
{
	nft_set(n, RELAY_NODES, (enum nft_key[]){ NFT_KEY_MAC, NFT_KEY_END }, NULL);
	if (!net->vni)
		return;
	nft_chain(n, "relay", NFT_FILTER, NFT_PREROUTING, BRIDGE_RELAY, NFT_ACCEPT);
	nft_rule(n, "relay"); /* most frames need none of the other rules */
	nft_ether_type(n, ETHER_IPV4);
	nft_frame_saddr(n, NFT_IS, net->subnet);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, "relay");
	nft_iif(n, NFT_IS, LEAF_TRUNKS);
	nft_verdict(n, NFT_ACCEPT);
	route_relayed(n, net->subnet, bridge_mac(net));
	if (net->subnet6.ip.family)
		route_relayed(n, net->subnet6, bridge_mac(net));

	nft_chain(n, "relay_reply", NFT_FILTER, NFT_OUTPUT, BRIDGE_OUTPUT, NFT_ACCEPT);
	nft_rule(n, "relay_reply");
	nft_ether_daddr(n, relay_next_hop);
	nft_ether_daddr_from_mark(n);
	nft_mark_clear(n); /* or the node's routing rules would see it on the VXLAN packet */
	if (!net->subnet6.ip.family)
		return;
	nft_rule(n, "relay_reply"); /* replies leave by the link they came from; no sysctl for it */
	nft_ether_type(n, ETHER_IPV6);
	nft_icmp_type(n, ICMP6_REDIRECT);
	nft_verdict(n, NFT_DROP);
}

static void add_routes(struct netlink *nl, struct cidr subnet, struct ip next_hop)
{
	struct route r = { .index = OVERLAY_BRIDGE_INDEX, .table = ROUTE_TABLE };

	neigh_set(nl, OVERLAY_BRIDGE_INDEX, next_hop, relay_next_hop);
	r.to = cidr_network(subnet);
	route_set(nl, &r);
	r.to = host_prefix(next_hop);
	route_set(nl, &r);
	r.to = (struct cidr){ .ip.family = next_hop.family };
	r.via = next_hop;
	route_set(nl, &r);
	route_rule_add_marked(nl, next_hop.family, ROUTE_TABLE);
}

/* With the mark, the reverse path filter finds a client behind the bridge. */
static int set_sysctls(int netns, struct err *e)
{
	int back = netns_enter(netns, e);
	bool failed;

	if (back < 0)
		return -1;
	failed = netns_sysctl("ipv4/conf/" OVERLAY_BRIDGE "/src_valid_mark", "1", false, e) ||
	         netns_sysctl("ipv4/conf/" OVERLAY_BRIDGE "/send_redirects", "0", false, e);
	netns_leave(back);
	return failed ? -1 : 0;
}

int relay_routes(const struct net *n, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;

	if (set_sysctls(n->netns, e) || netlink_open(&nl, n->netns, e))
		return -1;
	fdb_set_port(&nl, OVERLAY_VXLAN_INDEX, relay_next_hop);
	add_routes(&nl, n->want.subnet, n->uplink_node); /* an address that no container has */
	if (n->v6)
		add_routes(&nl, n->want.subnet6, next_hop6);
	return netlink_commit(&nl, e);
}
