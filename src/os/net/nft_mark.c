/* What of nft.h carries a frame's sender along with its connection: MACs, marks and zones. */
#include "os/net/nft_encode.h"

#include <linux/if_packet.h>
#include <linux/netfilter/nf_conntrack_tuple_common.h>

enum { ETHER_DADDR = 0, ETHER_SADDR = 6, MAC_BYTES = 6, MARK_BYTES = 4, ZONE_BYTES = 2 };

static const uint32_t no_mark;

static void meta_set(struct nft *n, uint32_t key)
{
	expr(n, "meta");
	be32(n, NFTA_META_KEY, key);
	be32(n, NFTA_META_SREG, SLOT(0));
	expr_end(n);
}

static void sender_tail(struct nft *n, uint32_t len)
{
	payload(n, NFT_PAYLOAD_LL_HEADER, ETHER_SADDR + MAC_BYTES - len, len, SLOT(0));
}

void nft_ether_daddr(struct nft *n, struct mac m)
{
	payload(n, NFT_PAYLOAD_LL_HEADER, ETHER_DADDR, MAC_BYTES, SLOT(0));
	cmp(n, NFT_IS, m.b, MAC_BYTES);
}

void nft_ether_saddr(struct nft *n, struct mac m)
{
	sender_tail(n, MAC_BYTES);
	cmp(n, NFT_IS, m.b, MAC_BYTES);
}

void nft_ether_saddr_in(struct nft *n, const char *set)
{
	sender_tail(n, MAC_BYTES);
	lookup(n, NFT_IS, set, false);
}

void nft_frame_saddr(struct nft *n, enum nft_cmp c, struct cidr net)
{
	uint32_t len = net.ip.family == 6 ? 16 : 4;

	payload(n, NFT_PAYLOAD_NETWORK_HEADER, net.ip.family == 6 ? 8 : 12, len, SLOT(0));
	is_in(n, len, c, net);
}

void nft_deliver_to(struct nft *n, struct mac bridge)
{
	immediate(n, SLOT(0), &(uint8_t){ PACKET_HOST }, 1);
	meta_set(n, NFT_META_PKTTYPE);
	immediate(n, SLOT(0), bridge.b, MAC_BYTES);
	payload_set(n, NFT_PAYLOAD_LL_HEADER, ETHER_DADDR, MAC_BYTES);
}

void nft_marked(struct nft *n, enum nft_cmp c)
{
	meta(n, NFT_META_MARK, SLOT(0));
	cmp(n, c == NFT_IS ? NFT_NOT : NFT_IS, &no_mark, MARK_BYTES);
}

void nft_mark_clear(struct nft *n)
{
	immediate(n, SLOT(0), &no_mark, MARK_BYTES);
	meta_set(n, NFT_META_MARK);
}

void nft_mark_from_sender(struct nft *n)
{
	sender_tail(n, MARK_BYTES);
	meta_set(n, NFT_META_MARK);
}

void nft_mark_from_ct(struct nft *n)
{
	ct(n, NFTA_CT_DREG, NFT_CT_MARK);
	meta_set(n, NFT_META_MARK);
}

void nft_ct_mark_from_packet(struct nft *n)
{
	meta(n, NFT_META_MARK, SLOT(0));
	ct(n, NFTA_CT_SREG, NFT_CT_MARK);
}

void nft_ct_daddr_in(struct nft *n, const char *set)
{
	expr(n, "ct");
	be32(n, NFTA_CT_DREG, SLOT(0));
	be32(n, NFTA_CT_KEY, NFT_CT_DST_IP);
	nla_put_u8(n->nl.msg, NFTA_CT_DIRECTION, IP_CT_DIR_ORIGINAL);
	expr_end(n);
	lookup(n, NFT_IS, set, false);
}

void nft_ct_zone_from_sender(struct nft *n)
{
	sender_tail(n, ZONE_BYTES);
	expr(n, "ct");
	be32(n, NFTA_CT_SREG, SLOT(0));
	be32(n, NFTA_CT_KEY, NFT_CT_ZONE);
	nla_put_u8(n->nl.msg, NFTA_CT_DIRECTION, IP_CT_DIR_ORIGINAL);
	expr_end(n);
}

void nft_ether_daddr_from_mark(struct nft *n)
{
	meta(n, NFT_META_MARK, SLOT(0));
	payload_set(n, NFT_PAYLOAD_LL_HEADER, ETHER_DADDR + MAC_BYTES - MARK_BYTES, MARK_BYTES);
}

void nft_ether_daddr_flip(struct nft *n)
{
	payload(n, NFT_PAYLOAD_LL_HEADER, ETHER_DADDR, 1, SLOT(0));
	bitwise(n, &(uint8_t){ 0xff }, &(uint8_t){ 0x80 }, 1);
	payload_set(n, NFT_PAYLOAD_LL_HEADER, ETHER_DADDR, 1);
}

/* The number passes through the mark, or nft(8) would crash when it lists the rule. */
void nft_vni_not_of_sender(struct nft *n, const char *senders, const char *set)
{
	enum { AT_VNI = 12 }; /* after the header of UDP, and the flags */

	source(n, 0);
	lookup(n, NFT_IS, senders, true);
	meta_set(n, NFT_META_MARK);
	meta(n, NFT_META_MARK, SLOT(0));
	payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, AT_VNI, 4, SLOT(1));
	lookup(n, NFT_NOT, set, false);
}
