#include "overlay/door_source.h"

#include "base/map_values.h"
#include "model/door/door.h"
#include "overlay/state.h"
#include "overlay/transit.h"

#include <netinet/in.h>

#define OWNER_CHAIN "private"
#define PRIORITY    98 /* before the blocks of source ports */

static const struct ip on_uplinks = { 4, { 198, 19, 255, 250 } };

/* The low source ports keep a connection from the stateless path, which would not translate it. */
static void owner_rules(struct nft *n, const char *uplinks)
{
	nft_set(n, DOOR_SOURCE_OWNERS, (enum nft_key[]){ NFT_KEY_IFNAME, NFT_KEY_END },
	        (enum nft_key[]){ NFT_KEY_NUMBER, NFT_KEY_END });
	nft_set(n, DOOR_SOURCE_OWNED,
	        (enum nft_key[]){ NFT_KEY_NUMBER, NFT_KEY_IFNAME, NFT_KEY_END }, NULL);
	nft_chain(n, OWNER_CHAIN, NFT_NAT, NFT_POSTROUTING, PRIORITY, NFT_ACCEPT);
	for (int tcp = 0; tcp < 2; tcp++) {
		nft_rule(n, OWNER_CHAIN);
		nft_oif(n, NFT_IS, uplinks); /* which clears the mark again */
		nft_ct_dnat(n);
		nft_links_alike(n, DOOR_SOURCE_OWNERS, DOOR_SOURCE_OWNED);
		nft_l4proto(n, tcp ? IPPROTO_TCP : IPPROTO_UDP);
		nft_snat_to_ports(n, on_uplinks, 1024, TRANSIT_FIRST_PORT - 1);
	}
}

void door_source_owners_put(struct overlay *o, bool known)
{
	struct nft_elems owners = { 0 }, owned = { 0 };
	auto_map firsts = { 0 };

	for (struct net *n = o->net; n < o->net + o->nnet; n++) {
		struct nft_tuple link = { 0 }, owner = { 0 };
		const struct net *first;
		char name[16];

		if (!n->ensured || !*n->want.owner)
			continue;
		first = map_get(&firsts, str_of(n->want.owner)) ?: n;
		map_put(&firsts, str_of(n->want.owner), (void *)first);
		nft_add_number(&owner, (uint32_t)first->slot);
		nft_add_ifname(&link, plan_uplink_name(o->instance, (uint32_t)n->slot, name));
		nft_elems_add(&owners, &link, &owner);
		nft_add_ifname(&owner, name);
		nft_elems_add(&owned, &owner, NULL);
	}
	nft_set_become(&o->nft, DOOR_SOURCE_OWNERS, &o->door_source.owners, known, &owners);
	nft_set_become(&o->nft, DOOR_SOURCE_OWNED, &o->door_source.owned, known, &owned);
}

void door_source_node_rules(struct nft *n, const char *uplinks)
{
	owner_rules(n, uplinks);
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
