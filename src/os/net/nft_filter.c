/* What firewall rules and open ports need of nft.h: ranges of header fields, and connection marks.
 */
#include "os/net/nft_encode.h"

static enum nft_key field_key(const struct nft *n, enum nft_field f)
{
	if (f == NFT_SPORT || f == NFT_DPORT || f == NFT_ICMP_TYPE_CODE)
		return NFT_KEY_PORT;
	return n->family == NFT_IPV6 ? NFT_KEY_IP6 : NFT_KEY_IP;
}

static void field_load(struct nft *n, enum nft_field f)
{
	if (f == NFT_SADDR)
		source(n, 0);
	else if (f == NFT_DADDR)
		destination(n, 0);
	else
		payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, f == NFT_DPORT ? 2 : 0, 2, SLOT(0));
}

static void interval_bound(struct nft *n, const uint8_t *key, size_t len, uint32_t flags)
{
	struct nlattr *one = nest(n, NFTA_LIST_ELEM);

	value(n, NFTA_SET_ELEM_KEY, key, len);
	if (flags)
		be32(n, NFTA_SET_ELEM_FLAGS, flags);
	nest_end(n, one);
}

/* The kernel's intervals are half open. One that reaches the largest value has no end. */
void nft_interval_set(struct nft *n, const char *name, enum nft_field f, struct range_set merged)
{
	uint32_t len = keys[field_key(n, f)].len, skip = RANGE_BYTES - len;

	set_begin(n, name, NFT_SET_INTERVAL, keys[field_key(n, f)].type, len);
	for (size_t i = 0; i < merged.n; i++) {
		struct wide_range r = merged.v[i];
		struct nlattr *list;

		elem(n, NFT_MSG_NEWSETELEM, NLM_F_CREATE, name, NULL, NULL);
		list = nest(n, NFTA_SET_ELEM_LIST_ELEMENTS);
		interval_bound(n, r.first + skip, len, 0);
		if (range_increment(r.last + skip, len))
			interval_bound(n, r.last + skip, len, NFT_SET_ELEM_INTERVAL_END);
		nest_end(n, list);
	}
}

void nft_field_in(struct nft *n, enum nft_field f, enum nft_cmp c, const char *set)
{
	field_load(n, f);
	lookup(n, c, set, false);
}

void nft_field_range(struct nft *n, enum nft_field f, enum nft_cmp c, const struct wide_range *r)
{
	size_t len = keys[field_key(n, f)].len, skip = RANGE_BYTES - len;

	field_load(n, f);
	if (memcmp(r->first, r->last, RANGE_BYTES) == 0) {
		cmp(n, c, r->first + skip, len);
		return;
	}
	expr(n, "range");
	be32(n, NFTA_RANGE_SREG, SLOT(0));
	be32(n, NFTA_RANGE_OP, c == NFT_IS ? NFT_RANGE_EQ : NFT_RANGE_NEQ);
	value(n, NFTA_RANGE_FROM_DATA, r->first + skip, len);
	value(n, NFTA_RANGE_TO_DATA, r->last + skip, len);
	expr_end(n);
}

void nft_service_in(struct nft *n, const char *set)
{
	meta(n, NFT_META_L4PROTO, SLOT(0));
	payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, SLOT(1 + destination(n, 1) / 4));
	lookup(n, NFT_IS, set, false);
}

void nft_mss_limit(struct nft *n, uint16_t mss)
{
	enum { AT_FLAGS = 13, SYN = 0x02, OPTION_MSS = 2, AT_VALUE = 2 };

	nft_l4proto(n, IPPROTO_TCP);
	payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, AT_FLAGS, 1, SLOT(0));
	mask(n, &(uint8_t){ SYN }, 1);
	cmp(n, NFT_IS, &(uint8_t){ SYN }, 1);
	immediate(n, SLOT(0), &(uint16_t){ htons(mss) }, sizeof mss);
	expr(n, "exthdr"); /* which never raises it */
	be32(n, NFTA_EXTHDR_OP, NFT_EXTHDR_OP_TCPOPT);
	nla_put_u8(n->nl.msg, NFTA_EXTHDR_TYPE, OPTION_MSS);
	be32(n, NFTA_EXTHDR_OFFSET, AT_VALUE);
	be32(n, NFTA_EXTHDR_LEN, sizeof mss);
	be32(n, NFTA_EXTHDR_SREG, SLOT(0));
	expr_end(n);
}

void nft_ct_marked(struct nft *n, uint32_t bits)
{
	conntrack(n, NFT_CT_MARK, bits);
}

void nft_ct_mark_set(struct nft *n, uint32_t mark)
{
	immediate(n, SLOT(0), &mark, sizeof mark);
	ct(n, NFTA_CT_SREG, NFT_CT_MARK);
}

void nft_ether_multicast(struct nft *n, enum nft_cmp c)
{
	static const uint8_t group = 1;

	payload(n, NFT_PAYLOAD_LL_HEADER, 0, 1, SLOT(0));
	mask(n, &group, 1);
	cmp(n, c, &group, 1);
}
