#include "overlay/door_source.h"

#include "model/door/door.h"
#include "overlay/state.h"

static const struct ip on_uplinks = { 4, { 198, 19, 255, 250 } };

void door_source_node_rules(struct nft *n)
{
	nft_set(n, DOOR_SOURCE_SET, (enum nft_key[]){ NFT_KEY_IP, NFT_KEY_END }, NULL);
	nft_rule(n, "postrouting");
	nft_ct_daddr_in(n, DOOR_SOURCE_SET);
	nft_ct_dnat(n);
	nft_snat(n, on_uplinks);
}

static void translate(struct nft *n, enum nft_cmp remote, struct ip source)
{
	nft_rule(n, "postrouting");
	nft_saddr(n, NFT_IS, host_prefix(on_uplinks));
	nft_iif(n, NFT_IS, OVERLAY_UPLINK);
	nft_daddr_in(n, remote, RULES_REMOTE);
	nft_snat(n, source);
}

/* A container on another node would answer the gateway's address to its own node. */
void door_source_network_rules(struct nft *n, const struct overlay_network *net)
{
	if (net->isolated) /* it admits nothing from its own subnet */
		return;
	translate(n, NFT_NOT, net->gateway);
	if (net->self.family)
		translate(n, NFT_IS, net->self);
}

void door_source_put(struct overlay *o)
{
	struct nft_tuple key;
	struct ip backends;

	if (!o->door_source.known || !ip_parse(STR(DOOR_BACKENDS_IP), &backends))
		return;
	key = rules_address(backends);
	if (o->door_source.is_private)
		nft_elem(&o->nft, DOOR_SOURCE_SET, &key, NULL);
	else
		nft_set_flush(&o->nft, DOOR_SOURCE_SET);
}

int overlay_door_source_set(struct overlay *o, bool is_private, struct err *e)
{
	if (o->door_source.known && o->door_source.is_private == is_private)
		return 0;
	if (nft_again(&o->nft, o->netns, e))
		return -1;
	o->door_source.known = true;
	o->door_source.is_private = is_private;
	nft_table_use(&o->nft, NFT_IPV4, o->table);
	door_source_put(o);
	o->door_source.known = nft_commit(&o->nft, e) == 0;
	return o->door_source.known ? 0 : -1;
}
