/* The ordinary way's part of overlay/transit.h. */
#include "overlay/transit.h"

#include "overlay/rules.h"

#include <netinet/in.h>

#define FIRST_UNPRIVILEGED 1024

static void tcp_ports_from(struct nft *t, enum nft_field field, uint16_t first)
{
	struct wide_range ports = range_of_ports(first, UINT16_MAX);

	nft_l4proto(t, IPPROTO_TCP);
	nft_field_range(t, field, NFT_IS, &ports);
}

void transit_dnat_rules(struct nft *t)
{
	static const enum nft_key port[] = { NFT_KEY_PROTO, NFT_KEY_IP, NFT_KEY_PORT, NFT_KEY_END };

	nft_set(t, RULES_TRANSIT_IN, port, port + 1);
	nft_set(t, RULES_TRANSIT_OUT, port, port + 1);
	nft_set(t, RULES_TRANSIT, (enum nft_key[]){ NFT_KEY_IP, NFT_KEY_END }, NULL);
	nft_rule(t, "prerouting");
	nft_iif(t, NFT_IS, OVERLAY_UPLINK);
	nft_dnat_map(t, RULES_TRANSIT_IN, true);
}

/* A connection to the gateway has a peer in the subnet, whatever its destination has become. */
void transit_snat_rules(struct nft *t, struct cidr subnet)
{
	nft_rule(t, "postrouting");
	nft_oif(t, NFT_IS, OVERLAY_UPLINK);
	nft_saddr(t, NFT_IS, subnet);
	tcp_ports_from(t, NFT_DPORT, TRANSIT_FIRST_PORT);
	nft_ct_not_dnat(t);
	nft_snat_map(t, RULES_TRANSIT_OUT);
}

/* A lower port needs the last rule too, because a clash would give it any other. */
void transit_port_rules(struct nft *t, struct cidr subnet)
{
	nft_rule(t, "postrouting");
	nft_ct_daddr_in(t, RULES_TRANSIT);
	tcp_ports_from(t, NFT_SPORT, TRANSIT_FIRST_PORT);
	nft_verdict(t, NFT_ACCEPT);
	nft_rule(t, "postrouting");
	nft_saddr(t, NFT_NOT, subnet);
	tcp_ports_from(t, NFT_SPORT, FIRST_UNPRIVILEGED);
	nft_port_in_map(t, RULES_TRANSIT_OUT, true);
	nft_snat_ports(t, FIRST_UNPRIVILEGED, TRANSIT_FIRST_PORT - 1);
}
