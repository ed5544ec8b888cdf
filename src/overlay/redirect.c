/* Two addresses that Docker promises inside a container, both done with DNAT: the name server at
 * 127.0.0.11, and the host's published ports at the gateway (host-gateway), which from every
 * network is also that of the default one. */
#include "overlay/state.h"

#include <netinet/in.h>

#define RESOLVER_TABLE  "triton-dns"
#define GATEWAY_TABLE   "host-gateway"
#define DNS_PORT        53
#define DSTNAT_PRIORITY (-100)

static const uint8_t protocols[] = { IPPROTO_UDP, IPPROTO_TCP };

static void rule_for(struct nft *t, const char *chain, struct ip to, uint8_t protocol)
{
	nft_rule(t, chain);
	nft_daddr(t, NFT_IS, host_prefix(to));
	nft_l4proto(t, protocol);
}

/* Nothing is bound in the container, so it can run a name server of its own on port 53. The route
 * gives queries the container's address as their source. From 127.0.0.1 they could leave only with
 * route_localnet, which would open the container's loopback services to its neighbours. */
int overlay_redirect_resolver(const struct overlay_endpoint *ep, int netns, struct err *e)
{
	const struct ip resolver = ip_of_v4(OVERLAY_RESOLVER);
	auto_netlink nl = NETLINK_INIT;
	auto_nft t = NFT_INIT;

	if (netlink_open(&nl, netns, e))
		return -1;
	route_set_loopback_source(&nl, resolver, ep->ip.ip);
	if (netlink_commit(&nl, e) || nft_open(&t, netns, e) ||
	    nft_table_renew(&t, NFT_IPV4, RESOLVER_TABLE, e))
		return -1;
	nft_chain(&t, "output", NFT_NAT, NFT_OUTPUT, DSTNAT_PRIORITY, NFT_ACCEPT);
	for (size_t i = 0; i < sizeof protocols; i++) {
		rule_for(&t, "output", resolver, protocols[i]);
		nft_dport(&t, DNS_PORT);
		nft_dnat(&t, ep->gateway);
	}
	return nft_commit(&t, e);
}

/* `also`: a further address that leads to the node; family 0: none. */
static int gateway_table(struct nft *t, struct ip gateway, struct ip also, struct ip node,
                         struct err *e)
{
	if (nft_table_renew(t, gateway.family == 6 ? NFT_IPV6 : NFT_IPV4, GATEWAY_TABLE, e))
		return -1;
	nft_chain(t, "prerouting", NFT_NAT, NFT_PREROUTING, DSTNAT_PRIORITY, NFT_ACCEPT);
	for (size_t i = 0; i < sizeof protocols; i++) {
		rule_for(t, "prerouting", gateway, protocols[i]);
		nft_dport(t, DNS_PORT);
		nft_verdict(t, NFT_ACCEPT);
		for (int k = 0; k < (also.family ? 2 : 1); k++) {
			rule_for(t, "prerouting", k ? also : gateway, protocols[i]);
			nft_iif(t, NFT_IS, OVERLAY_BRIDGE);
			nft_dnat(t, node);
		}
	}
	return nft_commit(t, e);
}

/* At its end of the uplink the node answers published ports and refuses the rest. This is a table
 * of its own because the network's firewall is in place before the uplink has an address. */
int net_redirect_gateway(struct net *n, struct err *e)
{
	const struct ip none = { 0 }, docker0 = ip_of_v4(OVERLAY_DOCKER0);

	if (n->want.internal || ip_eq(n->gateway_target, n->uplink_node))
		return 0;
	if (nft_again(&n->nft, n->netns, e) ||
	    gateway_table(&n->nft, n->want.gateway,
	                  cidr_has(n->want.subnet, docker0) ? none : docker0, n->uplink_node, e))
		return -1;
	if (n->v6 &&
	    gateway_table(&n->nft, n->want.gateway6, none, plan_uplink6(n->uplink_node), e))
		return -1;
	n->gateway_target = n->uplink_node;
	return 0;
}
