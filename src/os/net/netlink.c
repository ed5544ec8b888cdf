/* rtnetlink(7): links, addresses, routes, neighbours. libnl's objects for them would be longer here: each takes its setters,
 * an address object for each address, and its kind registered by a constructor. */
#include "os/net/netlink.h"
#include "base/clock.h"
#include "os/net/nlmsg.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/if.h>
#include <linux/if_arp.h>
#include <linux/if_ether.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define OUR_PROTOCOL       116                        /* marks rules and proxy entries; unassigned in rtnetlink.h */
#define LOCAL_ROUTE_METRIC 2048                       /* after the kernel's own */

int netlink_open(struct netlink *nl, int netns, struct err *e)
{
	return netlink_open_protocol(nl, netns, NETLINK_ROUTE, e);
}

static int ip_size(struct ip a)
{
	return a.family == 6 ? 16 : 4;
}

static uint8_t ip_family(struct ip a)
{
	return a.family == 6 ? AF_INET6 : AF_INET;
}

static void put_ip(struct nl_msg *m, int type, struct ip a)
{
	if (a.family)
		nla_put(m, type, ip_size(a), a.b);
}

static void put_mac(struct nl_msg *m, int type, const struct mac *mac)
{
	if (mac)
		nla_put(m, type, sizeof mac->b, mac->b);
}

/* --- links -------------------------------------------------------------------------------------------- */

static struct nl_msg *add_link(struct netlink *nl, const char *kind, const char *name, int index, unsigned flags)
{
	struct ifinfomsg h = { .ifi_index = index, .ifi_flags = flags, .ifi_change = flags };
	struct nl_msg *m = netlink_request(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &h, sizeof h, "add %s %s", kind, name);

	nla_put_string(m, IFLA_IFNAME, name);
	return m;
}

/* What is particular to a kind of link goes between these two. */
struct kind { struct nlattr *info, *data; };

static struct kind kind_begin(struct nl_msg *m, const char *kind)
{
	struct kind k = { .info = nla_nest_start(m, IFLA_LINKINFO) };

	nla_put_string(m, IFLA_INFO_KIND, kind);
	k.data = nla_nest_start(m, IFLA_INFO_DATA);
	return k;
}

static void kind_end(struct nl_msg *m, struct kind k)
{
	nla_nest_end(m, k.data);
	nla_nest_end(m, k.info);
}

void link_add_bridge(struct netlink *nl, const char *name, int index, const struct mac *mac)
{
	struct nl_msg *m = add_link(nl, "bridge", name, index, IFF_UP);
	struct kind k;

	put_mac(m, IFLA_ADDRESS, mac);
	k = kind_begin(m, "bridge");
	nla_put_u32(m, IFLA_BR_FORWARD_DELAY, 0);
	nla_put_u8(m, IFLA_BR_MCAST_SNOOPING, 0);
	kind_end(m, k);
}

void link_add_veth(struct netlink *nl, const struct veth *v)
{
	struct nl_msg *m = add_link(nl, "veth", v->name, v->index, v->up ? IFF_UP : 0);
	struct ifinfomsg other = { .ifi_index = v->peer_index };
	struct nlattr *peer;
	struct kind k;

	put_mac(m, IFLA_ADDRESS, v->mac);
	if (v->mtu)
		nla_put_u32(m, IFLA_MTU, (uint32_t)v->mtu);
	if (v->master)
		nla_put_u32(m, IFLA_MASTER, (uint32_t)v->master);
	k = kind_begin(m, "veth");
	peer = nla_nest_start(m, VETH_INFO_PEER);
	nlmsg_append(m, &other, sizeof other, NLMSG_ALIGNTO);
	nla_put_string(m, IFLA_IFNAME, v->peer_name);
	put_mac(m, IFLA_ADDRESS, v->peer_mac);
	if (v->mtu)
		nla_put_u32(m, IFLA_MTU, (uint32_t)v->mtu);
	if (v->peer_netns >= 0)
		nla_put_u32(m, IFLA_NET_NS_FD, (uint32_t)v->peer_netns);
	nla_nest_end(m, peer);
	kind_end(m, k);
}

void link_add_vxlan(struct netlink *nl, const struct vxlan *v)
{
	struct nl_msg *m = add_link(nl, "vxlan", v->name, v->index, 0);
	struct kind k;

	put_mac(m, IFLA_ADDRESS, v->mac);
	if (v->netns >= 0)
		nla_put_u32(m, IFLA_NET_NS_FD, (uint32_t)v->netns);
	k = kind_begin(m, "vxlan");
	nla_put_u32(m, IFLA_VXLAN_ID, v->vni);
	nla_put_u16(m, IFLA_VXLAN_PORT, htons(v->port));
	nla_put_u8(m, IFLA_VXLAN_LEARNING, 0);
	put_ip(m, v->local.family == 6 ? IFLA_VXLAN_LOCAL6 : IFLA_VXLAN_LOCAL, v->local);
	kind_end(m, k);
}

void link_add_vlan(struct netlink *nl, const char *name, int parent, uint16_t id)
{
	struct nl_msg *m = add_link(nl, "vlan", name, 0, 0);
	struct kind k;

	nla_put_u32(m, IFLA_LINK, (uint32_t)parent);
	k = kind_begin(m, "vlan");
	nla_put_u16(m, IFLA_VLAN_ID, id);
	kind_end(m, k);
}

void link_add_wireguard(struct netlink *nl, const char *name)
{
	struct nl_msg *m = add_link(nl, "wireguard", name, 0, 0);
	struct nlattr *info = nla_nest_start(m, IFLA_LINKINFO);

	nla_put_string(m, IFLA_INFO_KIND, "wireguard");
	nla_nest_end(m, info);
}

static struct nl_msg *set_link(struct netlink *nl, int index, const char *what)
{
	return netlink_request(nl, RTM_NEWLINK, 0, &(struct ifinfomsg){ .ifi_index = index }, sizeof(struct ifinfomsg),
			       "%s link %d", what, index);
}

static void set_flag(struct netlink *nl, int index, unsigned flags, const char *what)
{
	struct ifinfomsg h = { .ifi_index = index, .ifi_flags = flags, .ifi_change = IFF_UP };

	netlink_request(nl, RTM_NEWLINK, 0, &h, sizeof h, "%s link %d", what, index);
}

void link_set_vxlan_local(struct netlink *nl, int index, struct ip local)
{
	struct nl_msg *m = set_link(nl, index, "set local address of");
	struct kind k = kind_begin(m, "vxlan");

	put_ip(m, local.family == 6 ? IFLA_VXLAN_LOCAL6 : IFLA_VXLAN_LOCAL, local);
	kind_end(m, k);
}

void link_set_up(struct netlink *nl, int index)
{
	set_flag(nl, index, IFF_UP, "bring up");
}

void link_set_down(struct netlink *nl, int index)
{
	set_flag(nl, index, 0, "take down");
}

void link_no_ipv6(struct netlink *nl, int index)
{
	struct nl_msg *m = set_link(nl, index, "set address mode of");
	struct nlattr *spec = nla_nest_start(m, IFLA_AF_SPEC), *ipv6 = nla_nest_start(m, AF_INET6);

	nla_put_u8(m, IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE);
	nla_nest_end(m, ipv6);
	nla_nest_end(m, spec);
	netlink_tolerate(nl, EAFNOSUPPORT);               /* a kernel without IPv6 */
}

void link_set_mtu(struct netlink *nl, int index, int mtu)
{
	nla_put_u32(set_link(nl, index, "set mtu of"), IFLA_MTU, (uint32_t)mtu);
}

void link_set_mac(struct netlink *nl, int index, const struct mac *mac)
{
	put_mac(set_link(nl, index, "set address of"), IFLA_ADDRESS, mac);
}

void link_set_master(struct netlink *nl, int index, int master)
{
	nla_put_u32(set_link(nl, index, "set master of"), IFLA_MASTER, (uint32_t)master);
}

void link_delete(struct netlink *nl, int index)
{
	netlink_request(nl, RTM_DELLINK, 0, &(struct ifinfomsg){ .ifi_index = index }, sizeof(struct ifinfomsg), "delete link %d", index);
}

void link_set_port(struct netlink *nl, int index, const struct bridge_port *p)
{
	struct nl_msg *m = set_link(nl, index, "set bridge port");
	struct nlattr *info = nla_nest_start(m, IFLA_LINKINFO), *data;

	nla_put_string(m, IFLA_INFO_SLAVE_KIND, "bridge");
	data = nla_nest_start(m, IFLA_INFO_SLAVE_DATA);
	nla_put_u8(m, IFLA_BRPORT_LEARNING, p->learning);
	nla_put_u8(m, IFLA_BRPORT_UNICAST_FLOOD, p->flood);
	nla_put_u8(m, IFLA_BRPORT_MCAST_FLOOD, p->mcast_flood);
	nla_put_u8(m, IFLA_BRPORT_BCAST_FLOOD, p->bcast_flood);
	nla_put_u8(m, IFLA_BRPORT_ISOLATED, p->isolated);
	nla_put_u8(m, IFLA_BRPORT_NEIGH_SUPPRESS, p->neigh_suppress);
	nla_put_u8(m, IFLA_BRPORT_MODE, p->hairpin);
	nla_nest_end(m, data);
	nla_nest_end(m, info);
}

/* --- addresses, routes, neighbours -------------------------------------------------------------------- */

void addr_add(struct netlink *nl, int index, struct cidr a)
{
	struct ifaddrmsg h = { .ifa_family = ip_family(a.ip), .ifa_prefixlen = a.bits, .ifa_index = (uint32_t)index,
		.ifa_flags = a.ip.family == 6 ? IFA_F_NODAD : 0 };
	char text[IP_TEXT_MAX + 4];
	struct nl_msg *m;

	cidr_format(a, text);
	m = netlink_request(nl, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, &h, sizeof h, "add address %s", text);
	put_ip(m, IFA_LOCAL, a.ip);
	put_ip(m, IFA_ADDRESS, a.ip);
	if (a.ip.family == 4 && a.bits < 31)
		put_ip(m, IFA_BROADCAST, ip_of_v4(ip_v4(a.ip) | (uint32_t)(0xffffffffull >> a.bits)));
}

void addr_del(struct netlink *nl, int index, struct cidr a)
{
	struct ifaddrmsg h = { .ifa_family = ip_family(a.ip), .ifa_prefixlen = a.bits, .ifa_index = (uint32_t)index };

	put_ip(netlink_request(nl, RTM_DELADDR, 0, &h, sizeof h, "delete an address"), IFA_LOCAL, a.ip);
	netlink_tolerate(nl, EADDRNOTAVAIL);
}

struct cidr host_prefix(struct ip ip)
{
	return (struct cidr){ ip, (uint8_t)(8 * ip_size(ip)) };
}

static void route(struct netlink *nl, bool add, const struct route *r)
{
	struct rtmsg h = { .rtm_family = ip_family(r->to.ip), .rtm_dst_len = r->to.bits, .rtm_protocol = RTPROT_STATIC, .rtm_type = RTN_UNICAST,
		.rtm_scope = !add ? RT_SCOPE_NOWHERE : r->via.family ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK };
	char text[IP_TEXT_MAX + 4];
	struct nl_msg *m;

	cidr_format(r->to, text);
	m = netlink_request(nl, add ? RTM_NEWROUTE : RTM_DELROUTE, add ? NLM_F_CREATE | NLM_F_REPLACE : 0, &h, sizeof h, "%s route %s",
			    add ? "add" : "delete", text);
	if (r->to.bits)
		put_ip(m, RTA_DST, r->to.ip);
	put_ip(m, RTA_GATEWAY, r->via);
	put_ip(m, RTA_PREFSRC, r->source);
	nla_put_u32(m, RTA_OIF, (uint32_t)r->index);
	nla_put_u32(m, RTA_TABLE, r->table ? r->table : RT_TABLE_MAIN);
}

void route_set(struct netlink *nl, const struct route *r)
{
	route(nl, true, r);
}

void route_del(struct netlink *nl, const struct route *r)
{
	route(nl, false, r);
	netlink_tolerate(nl, ESRCH);
}

void route_add(struct netlink *nl, int index, struct cidr to, struct ip via)
{
	route_set(nl, &(struct route){ .index = index, .to = to, .via = via });
}

void route_rule_add(struct netlink *nl, uint32_t priority, struct cidr from, uint32_t table, uint32_t min_bits)
{
	struct fib_rule_hdr h = { .family = ip_family(from.ip), .src_len = from.bits, .action = FR_ACT_TO_TBL };
	struct nl_msg *m = netlink_request(nl, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, &h, sizeof h, "add a routing rule");

	put_ip(m, FRA_SRC, from.ip);
	nla_put_u32(m, FRA_PRIORITY, priority);
	nla_put_u32(m, FRA_TABLE, table ? table : RT_TABLE_MAIN);
	nla_put_u8(m, FRA_PROTOCOL, OUR_PROTOCOL);
	if (min_bits)
		nla_put_u32(m, FRA_SUPPRESS_PREFIXLEN, min_bits - 1);
	netlink_tolerate(nl, EEXIST);
}

void route_rule_add_marked(struct netlink *nl, uint8_t family, uint32_t table)
{
	struct fib_rule_hdr h = { .family = family == 6 ? AF_INET6 : AF_INET, .action = FR_ACT_TO_TBL, .flags = FIB_RULE_INVERT };
	struct nl_msg *m = netlink_request(nl, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, &h, sizeof h, "add a routing rule");

	nla_put_u32(m, FRA_FWMARK, 0);
	nla_put_u32(m, FRA_FWMASK, UINT32_MAX);
	nla_put_u32(m, FRA_PRIORITY, table);
	nla_put_u32(m, FRA_TABLE, table);
	netlink_tolerate(nl, EEXIST);
}

void route_rules_flush(struct netlink *nl)
{
	struct err none_left;

	for (int v6 = 0; v6 < 2; v6++) {
		struct fib_rule_hdr h = { .family = v6 ? AF_INET6 : AF_INET };

		do
			nla_put_u8(netlink_request(nl, RTM_DELRULE, 0, &h, sizeof h, "delete a routing rule"), FRA_PROTOCOL, OUR_PROTOCOL);
		while (netlink_commit(nl, &none_left) == 0);
	}
}

void route_rule_add_ports(struct netlink *nl, uint32_t priority, const struct port_match *match, uint32_t table)
{
	struct fib_rule_hdr h = { .family = AF_INET, .action = FR_ACT_TO_TBL };
	struct nl_msg *m = netlink_request(nl, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, &h, sizeof h, "add a routing rule");

	nla_put_u8(m, FRA_PROTOCOL, RTPROT_KERNEL);       /* systemd-networkd deletes all other rules when it starts */
	nla_put_string(m, FRA_IIFNAME, "lo");
	nla_put_u8(m, FRA_IP_PROTO, (uint8_t)match->proto);
	if (match->from.first)
		nla_put(m, FRA_SPORT_RANGE, sizeof match->from, &match->from);
	if (match->to.first)
		nla_put(m, FRA_DPORT_RANGE, sizeof match->to, &match->to);
	nla_put_u32(m, FRA_PRIORITY, priority);
	nla_put_u32(m, FRA_TABLE, table);
	netlink_tolerate(nl, EEXIST);
}

void route_rules_flush_table(struct netlink *nl, uint32_t table)
{
	struct fib_rule_hdr h = { .family = AF_INET };
	struct err none_left;

	do
		nla_put_u32(netlink_request(nl, RTM_DELRULE, 0, &h, sizeof h, "delete a routing rule"), FRA_TABLE, table);
	while (netlink_commit(nl, &none_left) == 0);
}

void route_add_default(struct netlink *nl, int index, struct ip via)
{
	route_add(nl, index, (struct cidr){ { .family = via.family }, 0 }, via);
}

void route_add_local(struct netlink *nl, int index, struct ip ip)
{
	struct rtmsg h = { .rtm_family = ip_family(ip), .rtm_dst_len = (unsigned char)(8 * ip_size(ip)), .rtm_table = RT_TABLE_LOCAL,
		.rtm_protocol = RTPROT_STATIC, .rtm_scope = RT_SCOPE_HOST, .rtm_type = RTN_LOCAL };
	/* NLM_F_EXCL would take another link's route for this one. Without it, EEXIST means that this link has one. */
	struct nl_msg *m = netlink_request(nl, RTM_NEWROUTE, NLM_F_CREATE, &h, sizeof h, "take a local address from link %d", index);

	put_ip(m, RTA_DST, ip);
	nla_put_u32(m, RTA_OIF, (uint32_t)index);
	nla_put_u32(m, RTA_PRIORITY, LOCAL_ROUTE_METRIC);
	netlink_tolerate(nl, EEXIST);
}

void route_set_loopback_source(struct netlink *nl, struct ip to, struct ip source)
{
	struct rtmsg h = { .rtm_family = ip_family(to), .rtm_dst_len = (unsigned char)(8 * ip_size(to)), .rtm_table = RT_TABLE_LOCAL,
		.rtm_protocol = RTPROT_STATIC, .rtm_scope = RT_SCOPE_HOST, .rtm_type = RTN_LOCAL };
	struct nl_msg *m = netlink_request(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &h, sizeof h, "add a loopback route");

	put_ip(m, RTA_DST, to);
	put_ip(m, RTA_PREFSRC, source);
	nla_put_u32(m, RTA_OIF, 1);
}

static void neigh(struct netlink *nl, int type, int flags, int index, struct ip ip, const struct mac *mac)
{
	struct ndmsg h = { .ndm_family = ip_family(ip), .ndm_ifindex = index, .ndm_state = NUD_PERMANENT };
	char text[IP_TEXT_MAX];
	struct nl_msg *m;

	ip_format(ip, text);
	m = netlink_request(nl, type, flags, &h, sizeof h, "neighbour %s", text);
	put_ip(m, NDA_DST, ip);
	put_mac(m, NDA_LLADDR, mac);
}

void neigh_set(struct netlink *nl, int index, struct ip ip, struct mac mac)
{
	neigh(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, index, ip, &mac);
}

void neigh_del(struct netlink *nl, int index, struct ip ip)
{
	neigh(nl, RTM_DELNEIGH, 0, index, ip, NULL);
}

static void proxy(struct netlink *nl, int type, int flags, int index, struct ip ip)
{
	struct ndmsg h = { .ndm_family = ip_family(ip), .ndm_ifindex = index, .ndm_state = NUD_PERMANENT, .ndm_flags = NTF_PROXY };
	char text[IP_TEXT_MAX];
	struct nl_msg *m = netlink_request(nl, type, flags, &h, sizeof h, "proxy entry %s", ip_format(ip, text).p);

	put_ip(m, NDA_DST, ip);
	nla_put_u8(m, NDA_PROTOCOL, OUR_PROTOCOL);
}

void neigh_proxy_add(struct netlink *nl, int index, struct ip ip)
{
	proxy(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, index, ip);
}

void neigh_proxy_del(struct netlink *nl, int index, struct ip ip)
{
	proxy(nl, RTM_DELNEIGH, 0, index, ip);
	netlink_tolerate(nl, ENOENT);
}

/* NTF_MASTER: the bridge's table; NTF_SELF: the VXLAN device's own. NUD_NOARP is what "static" is called here. */
static void fdb(struct netlink *nl, int type, int flags, int index, struct mac mac, struct ip node)
{
	struct ndmsg h = { .ndm_family = AF_BRIDGE, .ndm_ifindex = index, .ndm_flags = node.family ? NTF_SELF : NTF_MASTER,
		.ndm_state = node.family ? NUD_PERMANENT | NUD_NOARP : NUD_NOARP };
	char text[MAC_TEXT_MAX];
	struct nl_msg *m;

	mac_format(mac, text);
	m = netlink_request(nl, type, flags, &h, sizeof h, "forwarding entry %s", text);
	put_mac(m, NDA_LLADDR, &mac);
	put_ip(m, NDA_DST, node);
}

void fdb_set_port(struct netlink *nl, int index, struct mac mac)
{
	fdb(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, index, mac, (struct ip){ 0 });
}

void fdb_set_remote(struct netlink *nl, int index, struct mac mac, struct ip node)
{
	fdb(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, index, mac, node);
}

void fdb_add_flood(struct netlink *nl, int index, struct ip node)
{
	fdb(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_APPEND, index, (struct mac){ 0 }, node);
}

void fdb_del_port(struct netlink *nl, int index, struct mac mac)
{
	fdb(nl, RTM_DELNEIGH, 0, index, mac, (struct ip){ 0 });
}

void fdb_del_remote(struct netlink *nl, int index, struct mac mac, struct ip node)
{
	fdb(nl, RTM_DELNEIGH, 0, index, mac, node);
}

/* --- asking ------------------------------------------------------------------------------------------- */

struct listing {                                      /* any of the lists below: they look alike */
	struct arena *a;
	char  *v;
	size_t n, size;
};

static void *listing_add(struct listing *l)
{
	l->v = arena_more(l->a, l->v, l->n, l->size);
	return l->v + l->size * l->n++;
}

static int list(struct netlink *nl, int type, const void *header, size_t n, netlink_fn *fn, struct listing *l, const char *what,
		struct err *e)
{
	struct err mine = { .code = EINTR };
	int i, failed = -1;

	for (i = 0; failed && mine.code == EINTR && i < NETLINK_TRIES; i++) {
		l->n = 0;
		netlink_request(nl, type, NLM_F_DUMP, header, n, "list %s", what);
		failed = netlink_ask(nl, fn, l, &mine);
	}
	return failed ? err_set(e, mine.code, "%s", mine.msg) : 0;
}

static void get_ip(const struct nlattr *a, struct ip *out)
{
	*out = (struct ip){ 0 };
	if (!a || (nla_len(a) != 4 && nla_len(a) != 16))
		return;
	out->family = nla_len(a) == 4 ? 4 : 6;
	memcpy(out->b, nla_data(a), (size_t)nla_len(a));
}

static void get_mac(const struct nlattr *a, struct mac *out)
{
	if (a && nla_len(a) == sizeof out->b)
		memcpy(out->b, nla_data(a), sizeof out->b);
}

static void link_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[IFLA_LINKINFO + 1] = { 0 }, *kind;
	const struct ifinfomsg *m = NLMSG_DATA(h);
	struct link_info *l;

	if (h->nlmsg_type != RTM_NEWLINK || nlmsg_parse(h, sizeof *m, tb, IFLA_LINKINFO, NULL))
		return;
	l = listing_add(ctx);
	l->index = m->ifi_index;
	l->up = m->ifi_flags & IFF_UP;
	l->works = tb[IFLA_OPERSTATE] && nla_len(tb[IFLA_OPERSTATE]) && *(const uint8_t *)nla_data(tb[IFLA_OPERSTATE]) == IF_OPER_UP;
	l->master = (int)netlink_u32(tb[IFLA_MASTER]);
	l->mtu = (int)netlink_u32(tb[IFLA_MTU]);
	l->peer = (int)netlink_u32(tb[IFLA_LINK]);
	if (tb[IFLA_IFNAME])
		snprintf(l->name, sizeof l->name, "%.*s", nla_len(tb[IFLA_IFNAME]),
			 (const char *)nla_data(tb[IFLA_IFNAME]));
	get_mac(tb[IFLA_ADDRESS], &l->mac);
	l->ethernet = m->ifi_type == ARPHRD_ETHER;
	kind = tb[IFLA_LINKINFO] ? nla_find(nla_data(tb[IFLA_LINKINFO]), nla_len(tb[IFLA_LINKINFO]), IFLA_INFO_KIND) : NULL;
	if (kind)
		nla_strlcpy(l->kind, kind, sizeof l->kind);
}

int link_list(struct netlink *nl, struct arena *a, struct link_infos *out, struct err *e)
{
	struct listing l = { .a = a, .size = sizeof *out->v };

	if (list(nl, RTM_GETLINK, &(struct ifinfomsg){ 0 }, sizeof(struct ifinfomsg), link_one, &l, "links", e))
		return -1;
	*out = (struct link_infos){ (void *)l.v, l.n };
	return 0;
}

int link_find(struct netlink *nl, const char *name, struct link_info *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct listing l = { .a = &a, .size = sizeof *out };
	struct ifinfomsg h = { 0 };
	struct err mine = { 0 };

	nla_put_string(netlink_request(nl, RTM_GETLINK, 0, &h, sizeof h, "find link %s", name), IFLA_IFNAME, name);
	if (netlink_ask(nl, link_one, &l, &mine)) {
		if (mine.code == ENODEV)
			return 0;
		return err_set(e, mine.code, "%s", mine.msg);
	}
	if (l.n != 1)
		return 0;
	memcpy(out, l.v, sizeof *out);
	return 1;
}

int link_wait(struct netlink *nl, int index, int timeout_ms, struct err *e)
{
	int64_t until = clock_mono_ms() + timeout_ms;

	for (;;) {
		auto_arena a = ARENA_INIT;
		struct listing l = { .a = &a, .size = sizeof(struct link_info) };
		struct ifinfomsg h = { .ifi_index = index };

		netlink_request(nl, RTM_GETLINK, 0, &h, sizeof h, "wait for link %d", index);
		if (netlink_ask(nl, link_one, &l, e))
			return -1;
		if (l.n == 1 && ((struct link_info *)l.v)->works)
			return 1;
		if (clock_mono_ms() >= until)
			return 0;
		usleep(200);
	}
}

int link_index(const struct netlink *nl, const char *name)
{
	struct ifreq r = { 0 };

	snprintf(r.ifr_name, sizeof r.ifr_name, "%s", name);
	return ioctl(netlink_fd(nl), SIOCGIFINDEX, &r) ? 0 : r.ifr_ifindex;
}

bool link_name(const struct netlink *nl, int index, char out[16])
{
	struct ifreq r = { .ifr_ifindex = index };

	if (ioctl(netlink_fd(nl), SIOCGIFNAME, &r))
		return false;
	memcpy(out, r.ifr_name, 16);
	return true;
}

static void addr_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[IFA_LABEL + 1] = { 0 };
	const struct ifaddrmsg *m = NLMSG_DATA(h);
	struct addr_info *i;

	if (h->nlmsg_type != RTM_NEWADDR || nlmsg_parse(h, sizeof *m, tb, IFA_LABEL, NULL))
		return;
	i = listing_add(ctx);
	i->index = (int)m->ifa_index;
	i->cidr.bits = m->ifa_prefixlen;
	get_ip(tb[IFA_LOCAL] ? tb[IFA_LOCAL] : tb[IFA_ADDRESS], &i->cidr.ip);
	if (tb[IFA_LABEL])
		snprintf(i->label, sizeof i->label, "%.*s", nla_len(tb[IFA_LABEL]), (const char *)nla_data(tb[IFA_LABEL]));
}

int addr_list(struct netlink *nl, struct arena *a, struct addr_infos *out, struct err *e)
{
	struct listing l = { .a = a, .size = sizeof *out->v };

	if (list(nl, RTM_GETADDR, &(struct ifaddrmsg){ 0 }, sizeof(struct ifaddrmsg), addr_one, &l, "addresses", e))
		return -1;
	*out = (struct addr_infos){ (void *)l.v, l.n };
	return 0;
}

struct group { int index; struct ip ip; bool joined; };

static void group_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[IFA_MULTICAST + 1] = { 0 };
	const struct ifaddrmsg *m = NLMSG_DATA(h);
	struct group *g = ctx;
	struct ip ip;

	if (nlmsg_parse(h, sizeof *m, tb, IFA_MULTICAST, NULL) || (int)m->ifa_index != g->index)
		return;
	get_ip(tb[IFA_MULTICAST], &ip);
	g->joined |= ip_eq(ip, g->ip);
}

int addr_wait(struct netlink *nl, int index, struct ip ip, int timeout_ms, struct err *e)
{
	struct group g = { index, { .family = 6, .b = { 0xff, 2, [11] = 1, 0xff, ip.b[13], ip.b[14], ip.b[15] } }, false };
	int64_t until = clock_mono_ms() + timeout_ms;
	struct ifaddrmsg h = { .ifa_family = AF_INET6 };
	struct err mine = { 0 };

	for (;;) {
		netlink_request(nl, RTM_GETMULTICAST, NLM_F_DUMP, &h, sizeof h, "list groups");
		if (netlink_ask(nl, group_one, &g, &mine) && mine.code != EINTR)
			return err_set(e, mine.code, "%s", mine.msg);
		if (g.joined || clock_mono_ms() >= until)
			return g.joined;
		usleep(200);
	}
}

static void fdb_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[NDA_MASTER + 1] = { 0 };
	const struct ndmsg *m = NLMSG_DATA(h);
	struct fdb_info *i;

	if (h->nlmsg_type != RTM_NEWNEIGH || nlmsg_parse(h, sizeof *m, tb, NDA_MASTER, NULL) || m->ndm_family != AF_BRIDGE)
		return;
	i = listing_add(ctx);
	i->index = m->ndm_ifindex;
	i->permanent = m->ndm_state & (NUD_PERMANENT | NUD_NOARP);
	get_mac(tb[NDA_LLADDR], &i->mac);
	get_ip(tb[NDA_DST], &i->node);
}

int fdb_list(struct netlink *nl, struct arena *a, struct fdb_infos *out, struct err *e)
{
	struct listing l = { .a = a, .size = sizeof *out->v };
	struct ndmsg h = { .ndm_family = AF_BRIDGE };

	if (list(nl, RTM_GETNEIGH, &h, sizeof h, fdb_one, &l, "forwarding entries", e))
		return -1;
	*out = (struct fdb_infos){ (void *)l.v, l.n };
	return 0;
}

int fdb_find_port(struct netlink *nl, int bridge, struct mac mac, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct listing l = { .a = &a, .size = sizeof(struct fdb_info) };
	struct ndmsg h = { .ndm_family = AF_BRIDGE };
	struct nl_msg *m = netlink_request(nl, RTM_GETNEIGH, 0, &h, sizeof h, "find a forwarding entry");
	struct err mine = { 0 };

	nla_put(m, NDA_LLADDR, sizeof mac.b, mac.b);
	nla_put_u32(m, NDA_MASTER, (uint32_t)bridge);
	if (netlink_ask(nl, fdb_one, &l, &mine) && mine.code != ENOENT)
		return err_set(e, mine.code, "%s", mine.msg);
	return l.n ? ((const struct fdb_info *)(void *)l.v)->index : 0;
}

static void neigh_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[NDA_LLADDR + 1] = { 0 };
	const struct ndmsg *m = NLMSG_DATA(h);
	struct neigh_info *i;

	if (h->nlmsg_type != RTM_NEWNEIGH || nlmsg_parse(h, sizeof *m, tb, NDA_LLADDR, NULL) ||
	    (m->ndm_family != AF_INET && m->ndm_family != AF_INET6))
		return;
	i = listing_add(ctx);
	i->index = m->ndm_ifindex;
	i->permanent = m->ndm_state & NUD_PERMANENT;
	get_mac(tb[NDA_LLADDR], &i->mac);
	get_ip(tb[NDA_DST], &i->ip);
}

int neigh_list(struct netlink *nl, struct arena *a, struct neigh_infos *out, struct err *e)
{
	struct listing l = { .a = a, .size = sizeof *out->v };

	if (list(nl, RTM_GETNEIGH, &(struct ndmsg){ 0 }, sizeof(struct ndmsg), neigh_one, &l, "neighbours", e))
		return -1;
	*out = (struct neigh_infos){ (void *)l.v, l.n };
	return 0;
}

static void proxy_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[NDA_PROTOCOL + 1] = { 0 };

	if (nlmsg_parse(h, sizeof(struct ndmsg), tb, NDA_PROTOCOL, NULL) == 0 && tb[NDA_PROTOCOL] &&
	    *(const uint8_t *)nla_data(tb[NDA_PROTOCOL]) == OUR_PROTOCOL)
		neigh_one(ctx, h);
}

int neigh_proxy_list(struct netlink *nl, struct arena *a, struct neigh_infos *out, struct err *e)
{
	struct listing l = { .a = a, .size = sizeof *out->v };

	if (list(nl, RTM_GETNEIGH, &(struct ndmsg){ .ndm_flags = NTF_PROXY }, sizeof(struct ndmsg), proxy_one, &l, "proxy entries", e))
		return -1;
	*out = (struct neigh_infos){ (void *)l.v, l.n };
	return 0;
}
