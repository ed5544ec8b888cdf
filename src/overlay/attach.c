/* The path of a container's start: one send makes the veth pair in both namespaces, its port flags and its forwarding
 * entry, one adds the sender's element, one sets up the container's side. */
#include "overlay/attach.h"
#include "base/fd.h"
#include "base/rand.h"
#include "os/net/netns.h"
#include "overlay/fast_path.h"
#include "overlay/leaf.h"
#include "overlay/mtu.h"
#include "overlay/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define CARRIER_MS 100

static int namespace_open(int at, const char *netns_dir, struct str id, struct err *e)
{
	auto_fd dir = openat(at, netns_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	char name[128];

	if (dir < 0)
		return err_sys(e, "open %s", netns_dir);
	snprintf(name, sizeof name, "%.*s", STR_ARG(id));
	return netns_open(dir, name, e);
}

int net_open(const struct overlay *o, struct str id, struct err *e)
{
	char path[512];

	snprintf(path, sizeof path, "%s/netns", o->run_dir);
	return namespace_open(AT_FDCWD, path, id, e);
}

struct overlay_link overlay_link_plan(struct overlay *o, struct str network)
{
	const struct net *known = net_get(o, network);

	return (struct overlay_link){ .leaf = known ? known->leaf : 0, .mtu = net_container_mtu(o, known),
		.isolated = known && known->want.isolated, .fast = known && known->fast };
}

static int network_side(const struct overlay_link *link, const struct overlay_endpoint *ep, int network, int netns, struct netlink *nl,
                        int *port_index, struct err *e)
{
	int leaf = link->leaf, mtu = link->mtu;
	const struct bridge_port port = { .mcast_flood = true, .bcast_flood = true, .isolated = leaf || link->isolated,
		.hairpin = ep->hairpin };
	/* Chosen here, so that the messages after the first can name it: above what the kernel gives out by itself. */
	int index = (int)(OVERLAY_PORT_INDEX + rand_u64() % 0x7fe00000);
	auto_nft n = NFT_INIT;
	struct nft_tuple key;
	struct ip extra;
	char name[16];

	snprintf(name, sizeof name, "%c%08x", leaf ? *LEAF_PORT_PREFIX : OVERLAY_PORT_PREFIX, (unsigned)index);
	*port_index = index;
	if (netlink_open(nl, network, e))
		return -1;
	link_add_veth(nl, &(struct veth){ .name = name, .index = index, .master = leaf ? LEAF_INDEX(leaf) : OVERLAY_BRIDGE_INDEX, .mtu = mtu, .up = true,
		.peer_name = ep->ifname, .peer_netns = netns, .peer_mac = &ep->mac });
	link_set_port(nl, index, &port);
	fdb_set_port(nl, index, ep->mac);
	if (leaf) {                                       /* the bridge forgets where else it has been */
		fdb_set_port(nl, TRUNK_INDEX(leaf), ep->mac);
		fdb_del_port(nl, TRUNK_INDEX(leaf), ep->mac);
	}
	if (netlink_commit(nl, e) || nft_open(&n, network, e))
		return e->code != EXFULL ? -1 : err_set(e, ENOSPC, "a bridge has no more ports on this node; try again, or use another network or node");
	if (link->fast)
		fast_path_add_port(nl, index);
	nft_table_use(&n, NFT_BRIDGE, OVERLAY_NET_TABLE); /* after the link: overlay_sync removes elements without one */
	rules_sender(&key, name, ep->mac, ep->ip.ip);
	nft_elem(&n, RULES_SENDERS, &key, NULL);
	for (size_t i = 0; ep->ip6.ip.family && i < 2; i++) {
		rules_sender(&key, name, ep->mac, i ? ip_link_local(ep->mac) : ep->ip6.ip);
		nft_elem(&n, RULES_SENDERS6, &key, NULL);
	}
	for (size_t i = 0; i < ep->link_local.n && ip_parse(ep->link_local.v[i], &extra); i++) {
		rules_sender(&key, name, ep->mac, extra);
		nft_elem(&n, extra.family == 6 ? RULES_SENDERS6 : RULES_SENDERS, &key, NULL);
	}
	for (size_t i = 0; i < 2 && ep->own[i].family; i++) {
		rules_sender(&key, name, ep->mac, ep->own[i]);
		nft_elem(&n, i ? RULES_SENDERS6 : RULES_SENDERS, &key, NULL);
	}
	return nft_commit(&n, e);
}

/* Also where the machine has IPv6 off by default. */
static int enable_ipv6(const char *ifname, int netns, struct err *e)
{
	int back = netns_enter(netns, e), failed;
	char path[64];

	if (back < 0)
		return -1;
	snprintf(path, sizeof path, "ipv6/conf/%s/disable_ipv6", ifname);
	failed = netns_sysctl(path, "0", false, e);
	netns_leave(back);
	return failed;
}

static void way_out(struct netlink *nl, int index, struct ip gateway, struct ip own)
{
	if (own.family)
		addr_add(nl, index, host_prefix(own));
	route_set(nl, &(struct route){ .index = index, .to.ip.family = gateway.family, .via = gateway, .source = own });
}

/* The link is up. Its link-local address is for asking neighbours. */
static void container_ipv6(struct netlink *nl, const struct overlay_endpoint *ep, int index)
{
	addr_add(nl, index, ep->ip6);
	addr_add(nl, index, (struct cidr){ ip_link_local(ep->mac), 64 });
	if (ep->default_route6 && ep->gateway6.family)
		way_out(nl, index, ep->gateway6, ep->own[1]);
}

static int container_side(const struct overlay_endpoint *ep, int netns, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	struct ip extra;
	int index;

	if (netlink_open(&nl, netns, e))
		return -1;
	index = link_index(&nl, ep->ifname);
	if (!index)
		return err_set(e, ENODEV, "the new link %s is gone", ep->ifname);
	if (ep->ip6.ip.family && enable_ipv6(ep->ifname, netns, e))
		return -1;
	link_set_up(&nl, 1);
	link_no_ipv6(&nl, index);
	addr_add(&nl, index, ep->ip);
	link_set_up(&nl, index);
	if (ep->default_route && ep->gateway.family)
		way_out(&nl, index, ep->gateway, ep->own[0]);
	if (ep->ip6.ip.family)
		container_ipv6(&nl, ep, index);
	for (size_t i = 0; i < ep->link_local.n && ip_parse(ep->link_local.v[i], &extra); i++)
		addr_add(&nl, index, (struct cidr){ extra, extra.family == 6 ? 64 : 16 });
	if (netlink_commit(&nl, e) || link_wait(&nl, index, CARRIER_MS, e) < 0)
		return -1;
	return ep->ip6.ip.family && addr_wait(&nl, index, ep->ip6.ip, CARRIER_MS, e) < 0 ? -1 : 0;
}

int overlay_link_make(int run_dir, const struct overlay_link *link, const struct overlay_endpoint *ep, int netns, struct err *e)
{
	auto_fd network = namespace_open(run_dir, "netns", ep->network, e);
	auto_netlink nl = NETLINK_INIT;
	int port;

	if (network < 0 || network_side(link, ep, network, netns, &nl, &port, e) || container_side(ep, netns, e) ||
	    link_wait(&nl, port, CARRIER_MS, e) < 0 ||
	    link_wait(&nl, OVERLAY_BRIDGE_INDEX, CARRIER_MS, e) < 0)  /* without ports a bridge has no carrier, either */
		return err_wrap(e, "connect to network %.12s", ep->network.n ? ep->network.p : "");
	return 0;
}

int overlay_attach(struct overlay *o, const struct overlay_endpoint *ep, int netns, struct err *e)
{
	struct overlay_link link = overlay_link_plan(o, ep->network);
	auto_fd run_dir = open(o->run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	return run_dir < 0 ? err_sys(e, "open %s", o->run_dir) : overlay_link_make(run_dir, &link, ep, netns, e);
}

int overlay_loopback(int netns, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;

	if (netlink_open(&nl, netns, e))
		return -1;
	link_set_up(&nl, 1);
	return netlink_commit(&nl, e);
}

int overlay_attached(const char *ifname, struct mac mac, int netns, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	struct link_info l;
	int found;

	if (netlink_open(&nl, netns, e))
		return -1;
	found = link_find(&nl, ifname, &l, e);
	if (found <= 0)
		return found;
	return !mac_eq(l.mac, mac) ? 0 : l.up ? ATTACHED_UP : ATTACHED_DOWN;
}

int overlay_default_route(const char *ifname, struct ip gateway, struct ip own, int netns, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	int index;

	if (netlink_open(&nl, netns, e))
		return -1;
	index = link_index(&nl, ifname);
	if (!index)
		return err_set(e, ENODEV, "the link %s is gone", ifname);
	way_out(&nl, index, gateway, own);
	return netlink_commit(&nl, e);
}

int overlay_detach(const char *ifname, int netns, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	int index;

	if (netlink_open(&nl, netns, e))
		return -1;
	index = link_index(&nl, ifname);
	if (!index)
		return 0;
	link_delete(&nl, index);
	netlink_tolerate(&nl, ENODEV);
	return netlink_commit(&nl, e);
}
