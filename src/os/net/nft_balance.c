/* What of nft.h spreads connections over several addresses. */
#include "os/net/nft_encode.h"

void nft_add_number(struct nft_tuple *t, uint32_t number)
{
	memcpy(t->b + t->n, &number, sizeof number);
	t->n += sizeof number;
}

void nft_dnat_drawn(struct nft *n, const char *map, bool by_port, uint32_t first, uint32_t count)
{
	uint32_t slot = 0, words;

	if (by_port)
		meta(n, NFT_META_L4PROTO, SLOT(slot++));
	words = destination(n, slot) / 4;
	slot += words;
	if (by_port)
		payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, SLOT(slot++));
	draw(n, slot, first, count);
	lookup(n, NFT_IS, map, true);
	expr(n, "nat");
	be32(n, NFTA_NAT_TYPE, NFT_NAT_DNAT);
	be32(n, NFTA_NAT_FAMILY, n->family);
	be32(n, NFTA_NAT_REG_ADDR_MIN, SLOT(0));
	if (by_port)
		be32(n, NFTA_NAT_REG_PROTO_MIN, SLOT(words));
	expr_end(n);
}

void nft_addresses_in(struct nft *n, const char *set)
{
	destination(n, source(n, 0) / 4);
	lookup(n, NFT_IS, set, false);
}
