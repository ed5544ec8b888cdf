/* What of nft.h limits the rate of each sender. */
#include "os/net/nft_encode.h"

#define METER_SENDERS 65535
#define METER_KEEP_MS 60000 /* also the interval of the kernel's sweep, which is else a second */

void nft_meter(struct nft *n, const char *name)
{
	enum nft_key key = n->family == NFT_BRIDGE ? NFT_KEY_NUMBER : NFT_KEY_MAC;
	struct nlattr *description;

	set_begin(n, name, NFT_SET_TIMEOUT | NFT_SET_EVAL, keys[key].type, keys[key].len);
	be64(n, NFTA_SET_TIMEOUT, METER_KEEP_MS);
	be32(n, NFTA_SET_GC_INTERVAL, METER_KEEP_MS);
	description = nest(n, NFTA_SET_DESC);
	be32(n, NFTA_SET_DESC_SIZE, METER_SENDERS);
	nest_end(n, description);
}

static void limit(struct nft *n, uint64_t per_second, bool bytes)
{
	be64(n, NFTA_LIMIT_RATE, per_second);
	be64(n, NFTA_LIMIT_UNIT, 1);
	be32(n, NFTA_LIMIT_BURST, bytes ? 0 : (uint32_t)per_second);
	be32(n, NFTA_LIMIT_TYPE, bytes ? NFT_LIMIT_PKT_BYTES : NFT_LIMIT_PKTS);
	be32(n, NFTA_LIMIT_FLAGS, NFT_LIMIT_F_INV);
}

void nft_over_rate(struct nft *n, uint64_t per_second, bool bytes)
{
	expr(n, "limit");
	limit(n, per_second, bytes);
	expr_end(n);
}

void nft_sender_over_rate(struct nft *n, const char *meter, uint32_t per_second)
{
	struct nlattr *inner, *data;

	if (n->family == NFT_BRIDGE)
		meta(n, NFT_META_IIF, SLOT(0));
	else
		payload(n, NFT_PAYLOAD_LL_HEADER, 6, 6, SLOT(0));
	expr(n, "dynset");
	string(n, NFTA_DYNSET_SET_NAME, meter);
	be32(n, NFTA_DYNSET_OP, NFT_DYNSET_OP_ADD);
	be32(n, NFTA_DYNSET_SREG_KEY, SLOT(0));
	inner = nest(n, NFTA_DYNSET_EXPR);
	string(n, NFTA_EXPR_NAME, "limit");
	data = nest(n, NFTA_EXPR_DATA);
	limit(n, per_second, false);
	nest_end(n, data);
	nest_end(n, inner);
	expr_end(n);
}

void nft_iif_index_from(struct nft *n, uint32_t least)
{
	meta(n, NFT_META_IIF, SLOT(0));
	mask(n, &(uint32_t){ ~(least - 1) }, sizeof least);
	cmp(n, NFT_NOT, &(uint32_t){ 0 }, sizeof least);
}
