/* Rules about ARP packets; see nft.h. The offsets are those of RFC 826. */
#include "os/net/nft_encode.h"

void nft_arp_sender(struct nft *n, struct ip ip)
{
	payload(n, NFT_PAYLOAD_NETWORK_HEADER, 14, 4, SLOT(0));
	cmp(n, NFT_IS, ip.b, 4);
}

void nft_arp_request_for(struct nft *n, struct cidr net)
{
	payload(n, NFT_PAYLOAD_NETWORK_HEADER, 6, 2, SLOT(0));
	cmp(n, NFT_IS, (uint8_t[]){ 0, 1 }, 2);
	payload(n, NFT_PAYLOAD_NETWORK_HEADER, 24, 4, SLOT(0));
	is_in(n, 4, NFT_IS, net);
}

void nft_arp_clear_sender(struct nft *n)
{
	immediate(n, SLOT(0), (uint8_t[4]){ 0 }, 4);
	payload_set(n, NFT_PAYLOAD_NETWORK_HEADER, 14, 4);
}
