/* The attributes, messages and expressions of nf_tables. Private to the files that implement nft.h.
 */
#ifndef OS_NET_NFT_ENCODE_H
#define OS_NET_NFT_ENCODE_H

#include "os/net/nft.h"
#include "os/net/nlmsg.h"

#include <arpa/inet.h>
#include <endian.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#define SLOT(i) (NFT_REG32_00 + (i)) /* registers are 4 bytes wide */

/* `type` is what nft(8) calls it, so that `nft list ruleset` reads well; sizes are padded to words.
 */
static const struct {
	uint8_t len, type;
} keys[] = {
	[NFT_KEY_IFNAME] = { 16, 41 }, [NFT_KEY_MAC] = { 6, 9 },    [NFT_KEY_IP] = { 4, 7 },
	[NFT_KEY_IP6] = { 16, 8 },     [NFT_KEY_PROTO] = { 1, 12 }, [NFT_KEY_PORT] = { 2, 13 },
	[NFT_KEY_NUMBER] = { 4, 19 },
};

static inline void be32(struct nft *n, int type, uint32_t v)
{
	nla_put_u32(n->nl.msg, type, htonl(v));
}

static inline void be64(struct nft *n, int type, uint64_t v)
{
	nla_put_u64(n->nl.msg, type, htobe64(v));
}

static inline void string(struct nft *n, int type, const char *z)
{
	nla_put_string(n->nl.msg, type, z);
}

static inline struct nlattr *nest(struct nft *n, int type)
{
	return nla_nest_start(n->nl.msg, type);
}

static inline void nest_end(struct nft *n, struct nlattr *a)
{
	nla_nest_end(n->nl.msg, a);
}

static inline void rule_end(struct nft *n)
{
	if (n->rule)
		nest_end(n, n->rule);
	n->rule = NULL;
}

static inline void batch_mark(struct nft *n, int type)
{
	struct nfgenmsg h = { .nfgen_family = NFPROTO_UNSPEC,
		              .version = NFNETLINK_V0,
		              .res_id = htons(NFNL_SUBSYS_NFTABLES) };

	netlink_request(&n->nl, type, 0, &h, sizeof h, "nf_tables transaction");
	if (type == NFNL_MSG_BATCH_BEGIN && n->generation)
		be32(n, NFNL_BATCH_GENID, n->generation);
}

static inline void begin(struct nft *n, int type, int flags, const char *what, const char *name)
{
	struct nfgenmsg h = { .nfgen_family = n->family, .version = NFNETLINK_V0 };

	rule_end(n);
	if (!n->in_batch)
		batch_mark(n, NFNL_MSG_BATCH_BEGIN);
	n->in_batch = true;
	netlink_request(&n->nl, NFNL_SUBSYS_NFTABLES << 8 | type, flags, &h, sizeof h,
	                "nf_tables %s %s", what, name);
}

static inline void set_begin(struct nft *n, const char *name, uint32_t flags, uint32_t key_type,
                             uint32_t key_len)
{
	begin(n, NFT_MSG_NEWSET, NLM_F_CREATE, "set", name);
	string(n, NFTA_SET_TABLE, n->table);
	string(n, NFTA_SET_NAME, name);
	be32(n, NFTA_SET_FLAGS, flags);
	be32(n, NFTA_SET_KEY_TYPE, key_type);
	be32(n, NFTA_SET_KEY_LEN, key_len);
	be32(n, NFTA_SET_ID, ++n->set_id);
}

static inline void value(struct nft *n, int attr, const void *p, size_t len)
{
	struct nlattr *a = nest(n, attr);

	nla_put(n->nl.msg, NFTA_DATA_VALUE, (int)len, p);
	nest_end(n, a);
}

static inline void elem(struct nft *n, int type, int flags, const char *set,
                        const struct nft_tuple *key, const struct nft_tuple *data)
{
	struct nlattr *list, *one;

	begin(n, type, flags, "element of", set);
	string(n, NFTA_SET_ELEM_LIST_TABLE, n->table);
	string(n, NFTA_SET_ELEM_LIST_SET, set);
	if (!key)
		return;
	list = nest(n, NFTA_SET_ELEM_LIST_ELEMENTS);
	one = nest(n, NFTA_LIST_ELEM);
	value(n, NFTA_SET_ELEM_KEY, key->b, key->n);
	if (data)
		value(n, NFTA_SET_ELEM_DATA, data->b, data->n);
	nest_end(n, one);
	nest_end(n, list);
}

static inline void expr(struct nft *n, const char *name)
{
	n->expr = nest(n, NFTA_LIST_ELEM);
	string(n, NFTA_EXPR_NAME, name);
	n->data = nest(n, NFTA_EXPR_DATA);
}

static inline void expr_end(struct nft *n)
{
	nest_end(n, n->data);
	nest_end(n, n->expr);
}

static inline void meta(struct nft *n, uint32_t key, uint32_t reg)
{
	expr(n, "meta");
	be32(n, NFTA_META_KEY, key);
	be32(n, NFTA_META_DREG, reg);
	expr_end(n);
}

static inline void payload(struct nft *n, uint32_t base, uint32_t offset, uint32_t len,
                           uint32_t reg)
{
	expr(n, "payload");
	be32(n, NFTA_PAYLOAD_DREG, reg);
	be32(n, NFTA_PAYLOAD_BASE, base);
	be32(n, NFTA_PAYLOAD_OFFSET, offset);
	be32(n, NFTA_PAYLOAD_LEN, len);
	expr_end(n);
}

static inline void payload_set(struct nft *n, uint32_t base, uint32_t offset, uint32_t len)
{
	expr(n, "payload");
	be32(n, NFTA_PAYLOAD_SREG, SLOT(0));
	be32(n, NFTA_PAYLOAD_BASE, base);
	be32(n, NFTA_PAYLOAD_OFFSET, offset);
	be32(n, NFTA_PAYLOAD_LEN, len);
	expr_end(n);
}

/* `direction`: NFTA_CT_DREG loads the key into the first register, and NFTA_CT_SREG stores it. */
static inline void ct(struct nft *n, int direction, uint32_t key)
{
	expr(n, "ct");
	be32(n, direction, SLOT(0));
	be32(n, NFTA_CT_KEY, key);
	expr_end(n);
}

static inline void cmp(struct nft *n, enum nft_cmp c, const void *p, size_t len)
{
	expr(n, "cmp");
	be32(n, NFTA_CMP_SREG, SLOT(0));
	be32(n, NFTA_CMP_OP, c == NFT_IS ? NFT_CMP_EQ : NFT_CMP_NEQ);
	value(n, NFTA_CMP_DATA, p, len);
	expr_end(n);
}

static inline void bitwise(struct nft *n, const void *bits, const void *flipped, size_t len)
{
	expr(n, "bitwise");
	be32(n, NFTA_BITWISE_SREG, SLOT(0));
	be32(n, NFTA_BITWISE_DREG, SLOT(0));
	be32(n, NFTA_BITWISE_LEN, (uint32_t)len);
	value(n, NFTA_BITWISE_MASK, bits, len);
	value(n, NFTA_BITWISE_XOR, flipped, len);
	expr_end(n);
}

static inline void mask(struct nft *n, const void *bits, size_t len)
{
	static const uint8_t none[16];

	bitwise(n, bits, none, len);
}

static inline void lookup(struct nft *n, enum nft_cmp c, const char *set, bool data)
{
	expr(n, "lookup");
	string(n, NFTA_LOOKUP_SET, set);
	be32(n, NFTA_LOOKUP_SREG, SLOT(0));
	if (data)
		be32(n, NFTA_LOOKUP_DREG, SLOT(0));
	if (c == NFT_NOT)
		be32(n, NFTA_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
	expr_end(n);
}

/* The IP header's addresses, of the table's family, into registers from `slot` on. Returns how many
 * bytes. */
static inline uint32_t source(struct nft *n, uint32_t slot)
{
	uint32_t len = n->family == NFT_IPV6 ? 16 : 4;

	payload(n, NFT_PAYLOAD_NETWORK_HEADER, n->family == NFT_IPV6 ? 8 : 12, len, SLOT(slot));
	return len;
}

static inline uint32_t destination(struct nft *n, uint32_t slot)
{
	uint32_t len = n->family == NFT_IPV6 ? 16 : 4;

	payload(n, NFT_PAYLOAD_NETWORK_HEADER, n->family == NFT_IPV6 ? 24 : 16, len, SLOT(slot));
	return len;
}

static inline void is_in(struct nft *n, uint32_t len, enum nft_cmp c, struct cidr net)
{
	struct cidr ones = { .ip.family = net.ip.family, .bits = net.bits };

	memset(ones.ip.b, 0xff, len);
	if (net.bits < 8 * len)
		mask(n, cidr_network(ones).ip.b, len);
	cmp(n, c, cidr_network(net).ip.b, len);
}

static inline void conntrack(struct nft *n, uint32_t key, uint32_t bits)
{
	static const uint32_t none;

	ct(n, NFTA_CT_DREG, key);
	mask(n, &bits, sizeof bits);
	cmp(n, NFT_NOT, &none, 4);
}

static inline void immediate(struct nft *n, uint32_t to, const void *p, size_t size)
{
	expr(n, "immediate");
	be32(n, NFTA_IMMEDIATE_DREG, to);
	value(n, NFTA_IMMEDIATE_DATA, p, size);
	expr_end(n);
}

/* One of `count` numbers from `first` on, at random. */
static inline void draw(struct nft *n, uint32_t slot, uint32_t first, uint32_t count)
{
	expr(n, "numgen");
	be32(n, NFTA_NG_DREG, SLOT(slot));
	be32(n, NFTA_NG_TYPE, NFT_NG_RANDOM);
	be32(n, NFTA_NG_MODULUS, count);
	be32(n, NFTA_NG_OFFSET, first);
	expr_end(n);
}

static inline struct nlattr *attribute_of(struct nlattr *parent, int type)
{
	return parent ? nla_find(nla_data(parent), nla_len(parent), type) : NULL;
}

static inline uint64_t attribute_u64(struct nlattr *a)
{
	return a && nla_len(a) == sizeof(uint64_t) ? be64toh(nla_get_u64(a)) : 0;
}

/* Of a set's element with a counter; else 0. */
static inline uint64_t element_packets(struct nlattr *element)
{
	struct nlattr *data =
		attribute_of(attribute_of(element, NFTA_SET_ELEM_EXPR), NFTA_EXPR_DATA);

	return attribute_u64(attribute_of(data, NFTA_COUNTER_PACKETS));
}

#endif
