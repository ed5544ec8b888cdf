#include "overlay/mtu.h"

#include "overlay/rules.h"
#include "overlay/state.h"
#include "overlay/tunnel_plan.h"

#include <linux/if_ether.h>
#include <sys/param.h>

enum { BRIDGE_MSS = -250 }; /* ahead of the relay's rules and of br_netfilter */

int net_container_mtu(const struct overlay *o, const struct net *n)
{
	const int most = o->mtu_limit ?: o->mtu;

	return n && n->want.mtu ? MIN(n->want.mtu, most) : most;
}

int net_uplink_mtu_set(const struct overlay *o, const struct net *n, struct err *e)
{
	auto_netlink inside = NETLINK_INIT;
	auto_netlink outside = NETLINK_INIT;
	char name[16];

	if (netlink_open(&inside, n->netns, e) || netlink_open(&outside, o->netns, e))
		return -1;
	plan_uplink_name(o->instance, (uint32_t)n->slot, name);
	link_set_mtu(&inside, OVERLAY_UPLINK_INDEX, net_container_mtu(o, n));
	link_set_mtu(&outside, link_index(&outside, name), net_container_mtu(o, n));
	return netlink_commit(&inside, e) || netlink_commit(&outside, e) ? -1 : 0;
}

/* An uplink that fails here gets its MTU with the next repair. */
bool overlay_mtu_limit(struct overlay *o, int narrowest, bool tunnel)
{
	const int before = net_container_mtu(o, NULL), clear = MIN(narrowest, o->mtu);

	if (!o->vtep.family)
		return false;
	o->mtu_limit = tunnel ? tunnel_container_mtu(clear) : clear;
	if (o->mtu_limit == before)
		return false;
	for (const struct net *n = o->net; n < o->net + o->nnet; n++)
		if (n->ensured)
			net_uplink_mtu_set(o, n, NULL);
	return true;
}

/* A container cannot change its port, which so has the MTU that it was last given. */
int overlay_mtu_adjust(struct overlay *o, struct str network, const char *ifname, int netns,
                       struct err *e)
{
	auto_netlink inside = NETLINK_INIT;
	auto_netlink bridge = NETLINK_INIT;
	const struct net *n = net_get(o, network);
	int want = net_container_mtu(o, n);
	struct link_info l, port;
	char name[16];
	int found;

	if (netlink_open(&inside, netns, e) || (found = link_find(&inside, ifname, &l, e)) < 0)
		return -1;
	if (!n || !found || l.mtu == want)
		return 0;
	/* A container with NET_ADMIN may have given the name to a link of its own. */
	if (netlink_open(&bridge, n->netns, e))
		return -1;
	if (l.peer < OVERLAY_PORT_INDEX || !link_name(&bridge, l.peer, name))
		return 0;
	if ((found = link_find(&bridge, name, &port, e)) < 0)
		return -1;
	if (!found || port.peer != l.index || port.mtu != l.mtu)
		return 0;
	link_set_mtu(&bridge, port.index, want);
	link_set_mtu(&inside, l.index, want);
	return netlink_commit(&bridge, e) || netlink_commit(&inside, e) ? -1 : 0;
}

void mtu_bridge_rules(struct nft *t, const struct net *n)
{
	static const struct {
		uint16_t type, headers;
	} versions[] = { { ETH_P_IP, 40 }, { ETH_P_IPV6, 60 } };

	for (int out = 0; out < 2 && n->vxlan_room; out++) {
		const char *chain = out ? "mss_out" : "mss_in";

		nft_chain(t, chain, NFT_FILTER, out ? NFT_POSTROUTING : NFT_PREROUTING, BRIDGE_MSS,
		          NFT_ACCEPT);
		for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) {
			nft_rule(t, chain);
			(out ? nft_oif : nft_iif)(t, NFT_IS, OVERLAY_VXLAN);
			nft_ether_type(t, versions[i].type);
			nft_mss_limit(t, (uint16_t)(n->vxlan_room - versions[i].headers));
		}
	}
}
