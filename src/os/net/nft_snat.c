/* What of nft.h translates a source by a map, or only its port. IPv4. */
#include "os/net/nft_encode.h"

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_nat.h>

void nft_ct_not_dnat(struct nft *n)
{
	ct(n, NFTA_CT_DREG, NFT_CT_STATUS);
	mask(n, &(uint32_t){ IPS_DST_NAT }, sizeof(uint32_t));
	cmp(n, NFT_IS, &(uint32_t){ 0 }, sizeof(uint32_t));
}

static void snat_begin(struct nft *n)
{
	expr(n, "nat");
	be32(n, NFTA_NAT_TYPE, NFT_NAT_SNAT);
	be32(n, NFTA_NAT_FAMILY, n->family);
}

void nft_snat_map(struct nft *n, const char *map)
{
	meta(n, NFT_META_L4PROTO, SLOT(0));
	source(n, 1);
	payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 2, SLOT(2));
	lookup(n, NFT_IS, map, true);
	snat_begin(n);
	be32(n, NFTA_NAT_REG_ADDR_MIN, SLOT(0));
	be32(n, NFTA_NAT_REG_PROTO_MIN, SLOT(1));
	expr_end(n);
}

void nft_links_alike(struct nft *n, const char *map, const char *set)
{
	meta(n, NFT_META_IIFNAME, SLOT(0));
	lookup(n, NFT_IS, map, true);
	expr(n, "meta");
	be32(n, NFTA_META_KEY, NFT_META_MARK);
	be32(n, NFTA_META_SREG, SLOT(0));
	expr_end(n);
	meta(n, NFT_META_MARK, SLOT(0));
	meta(n, NFT_META_OIFNAME, SLOT(1));
	lookup(n, NFT_IS, set, false);
}

void nft_snat_ports(struct nft *n, uint16_t first, uint16_t last)
{
	nft_snat_to_ports(n, (struct ip){ 0 }, first, last);
}

/* Without PROTO_OFFSET the kernel draws a port at random. A connection would then get another one
 * whenever conntrack forgets it, as it does after a late RST of the port's previous connection. */
void nft_snat_to_ports(struct nft *n, struct ip to, uint16_t first, uint16_t last)
{
	immediate(n, SLOT(0), &(uint16_t){ htons(first) }, sizeof first);
	immediate(n, SLOT(1), &(uint16_t){ htons(last) }, sizeof last);
	if (to.family)
		immediate(n, SLOT(2), to.b, 4);
	snat_begin(n);
	if (to.family)
		be32(n, NFTA_NAT_REG_ADDR_MIN, SLOT(2));
	be32(n, NFTA_NAT_REG_PROTO_MIN, SLOT(0));
	be32(n, NFTA_NAT_REG_PROTO_MAX, SLOT(1));
	be32(n, NFTA_NAT_FLAGS, NF_NAT_RANGE_PROTO_OFFSET);
	expr_end(n);
}
