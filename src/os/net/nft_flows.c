/* See nft_flows.h. A key is the tag, the protocol, both addresses and the port, in whole words. */
#include "os/net/nft_flows.h"

#include "os/net/nft_encode.h"

#include <endian.h>
#include <errno.h>

#define WORD 4

static size_t address_bytes(const struct nft *n)
{
	return n->family == NFT_IPV6 ? 16 : 4;
}

static size_t key_bytes(const struct nft *n)
{
	return 2 * address_bytes(n) + (size_t)3 * WORD;
}

static void counter(struct nft *n, int type, uint64_t packets)
{
	struct nlattr *outer = nest(n, type), *data;

	string(n, NFTA_EXPR_NAME, "counter");
	data = nest(n, NFTA_EXPR_DATA);
	be64(n, NFTA_COUNTER_PACKETS, packets);
	nest_end(n, data);
	nest_end(n, outer);
}

void nft_flow_set(struct nft *n, const char *name, uint32_t size, uint64_t timeout_ms)
{
	enum nft_key ip = n->family == NFT_IPV6 ? NFT_KEY_IP6 : NFT_KEY_IP;
	const enum nft_key parts[] = { NFT_KEY_NUMBER, NFT_KEY_PROTO, ip, ip, NFT_KEY_PORT };
	struct nlattr *description;
	uint32_t type = 0;

	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		type = type << 6 | keys[parts[i]].type;
	set_begin(n, name, NFT_SET_TIMEOUT | NFT_SET_EVAL, type, (uint32_t)key_bytes(n));
	be64(n, NFTA_SET_TIMEOUT, timeout_ms);
	counter(n, NFTA_SET_EXPR, 0);
	description = nest(n, NFTA_SET_DESC);
	be32(n, NFTA_SET_DESC_SIZE, size);
	nest_end(n, description);
}

void nft_flow_add(struct nft *n, const char *set, const struct nft_flow *flow)
{
	struct nft_tuple key = { 0 };
	struct nlattr *list, *one;

	nft_add_number(&key, flow->tag);
	nft_add_proto(&key, flow->protocol);
	nft_add_ip(&key, flow->from);
	nft_add_ip(&key, flow->to);
	nft_add_port(&key, flow->port);
	elem(n, NFT_MSG_NEWSETELEM, NLM_F_CREATE, set, NULL, NULL);
	list = nest(n, NFTA_SET_ELEM_LIST_ELEMENTS);
	one = nest(n, NFTA_LIST_ELEM);
	value(n, NFTA_SET_ELEM_KEY, key.b, key.n);
	be64(n, NFTA_SET_ELEM_EXPIRATION, flow->left_ms);
	counter(n, NFTA_SET_ELEM_EXPR, flow->packets);
	nest_end(n, one);
	nest_end(n, list);
}

void nft_flow_record(struct nft *n, const char *set, uint32_t tag, uint8_t protocol)
{
	bool has_ports = protocol == IPPROTO_TCP || protocol == IPPROTO_UDP;
	uint32_t slot = 2;

	immediate(n, SLOT(0), &tag, sizeof tag);
	meta(n, NFT_META_L4PROTO, SLOT(1));
	slot += source(n, slot) / WORD;
	slot += destination(n, slot) / WORD;
	if (has_ports || protocol == IPPROTO_ICMP || protocol == IPPROTO_ICMPV6)
		payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, has_ports ? 2 : 0, 2, SLOT(slot));
	else
		immediate(n, SLOT(slot), &(uint32_t){ 0 }, WORD);
	expr(n, "dynset");
	string(n, NFTA_DYNSET_SET_NAME, set);
	be32(n, NFTA_DYNSET_OP, NFT_DYNSET_OP_UPDATE);
	be32(n, NFTA_DYNSET_SREG_KEY, SLOT(0));
	expr_end(n);
}

struct listing {
	const struct nft *n;
	struct arena *a;
	struct nft_flows *out;
};

static const uint8_t *address_read(const struct nft *n, const uint8_t *p, struct ip *out)
{
	out->family = n->family == NFT_IPV6 ? 6 : 4;
	memcpy(out->b, p, address_bytes(n));
	return p + address_bytes(n);
}

static void flow_read(const struct listing *l, struct nlattr *element)
{
	struct nlattr *key =
		attribute_of(attribute_of(element, NFTA_SET_ELEM_KEY), NFTA_DATA_VALUE);
	struct nft_flow flow = {
		.packets = element_packets(element),
		.left_ms = attribute_u64(attribute_of(element, NFTA_SET_ELEM_EXPIRATION)),
	};
	const uint8_t *p;

	if (!key || (size_t)nla_len(key) != key_bytes(l->n) || !flow.left_ms)
		return;
	p = nla_data(key);
	memcpy(&flow.tag, p, sizeof flow.tag);
	p += WORD;
	flow.protocol = *p;
	p = address_read(l->n, address_read(l->n, p + WORD, &flow.from), &flow.to);
	flow.port = (uint16_t)(p[0] << 8 | p[1]);
	ARENA_APPEND(l->a, l->out, flow);
}

static void message_read(void *listing, struct nlmsghdr *h)
{
	struct nlattr *all = nlmsg_find_attr(h, sizeof(struct nfgenmsg),
	                                     NFTA_SET_ELEM_LIST_ELEMENTS),
		      *element;
	int left;

	if (!all)
		return;
	nla_for_each_nested(element, all, left) flow_read(listing, element);
}

int nft_flows_list(struct nft *n, struct arena *a, const char *set, struct nft_flows *out,
                   struct err *e)
{
	struct nfgenmsg h = { .nfgen_family = n->family, .version = NFNETLINK_V0 };
	struct err failed = { .code = EINTR };
	size_t before = out->n;

	for (int i = 0; failed.code == EINTR && i < NETLINK_TRIES; i++) {
		out->n = before;
		netlink_request(&n->nl, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM, NLM_F_DUMP,
		                &h, sizeof h, "list %s", set);
		string(n, NFTA_SET_ELEM_LIST_TABLE, n->table);
		string(n, NFTA_SET_ELEM_LIST_SET, set);
		if (netlink_ask(&n->nl, message_read, &(struct listing){ n, a, out }, &failed) == 0)
			return 0;
	}
	return failed.code == ENOENT ? 0 : err_set(e, failed.code, "%s", failed.msg);
}
