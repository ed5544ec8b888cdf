/* UDP flows that published ports have left behind. The table of connections is everybody's: a flow that goes where it should is never touched, since
 * an answer that is on its way would not find back. */
#include "base/fd.h"
#include "os/net/conntrack.h"
#include "os/machine.h"
#include "os/net/netns.h"
#include "overlay/balance.h"
#include "overlay/state.h"
#include "overlay/transit.h"

#include <errno.h>
#include <netinet/in.h>

/* Where a new one would go; NULL: it would not be redirected. */
static const struct nft_tuple *target(const struct published *p, const struct conntrack_flow *f)
{
	struct nft_tuple on_ip = rules_port(IPPROTO_UDP, f->dst, f->dport), any = rules_port(IPPROTO_UDP, (struct ip){ 0 }, f->dport);
	const struct nft_tuple *to = nft_elems_get(&p->on_ip[f->dst.family == 6], &on_ip);

	return to ? to : nft_elems_get(&p->any[f->dst.family == 6], &any);
}

static bool goes_astray(const struct published *p, const struct conntrack_flow *f)
{
	struct nft_tuple goes = rules_target(f->answerer, f->answerer_port);

	return !nft_tuple_eq(&goes, target(p, f));
}

static bool stale_in_network(void *ctx, const struct conntrack_flow *f)
{
	const struct net *n = ctx;
	int of_service = net_balance_is_stale(n, f);

	if (transit_strands(n, f))
		return true;
	if (of_service >= 0)
		return of_service;
	if (ip_eq(f->dst, n->want.gateway) || ip_eq(f->dst, n->want.gateway6) || ip_eq(f->dst, ip_of_v4(OVERLAY_DOCKER0))) /* host-gateway: the node's table decides */
		return false;
	return f->udp && f->redirected && goes_astray(&n->published, f);
}

struct on_node { const struct overlay *o; struct addr_infos own; };

static bool is_own(const struct on_node *n, struct ip ip)
{
	for (size_t i = 0; i < n->own.n; i++)
		if (ip_eq(n->own.v[i].cidr.ip, ip))
			return true;
	return ip.family == 4 && ip.b[0] == 127;
}

static bool stale_on_node(void *ctx, const struct conntrack_flow *f)
{
	const struct on_node *n = ctx;
	const struct overlay *o = n->o;

	if (!f->udp)
		return false;
	if (!f->redirected)                           /* it came before its port was published */
		return target(&o->published, f) && is_own(n, f->dst);
	return (cidr_has(o->pool, f->answerer) || cidr_has(plan_uplinks6(o->pool), f->answerer)) && goes_astray(&o->published, f);
}

/* A dump walks the table of the whole machine. */
static bool has_flows(int netns)
{
	int back = netns_enter(netns, NULL);
	bool any = back < 0 || machine_flows() != 0;

	if (back >= 0)
		netns_leave(back);
	return any;
}

static int network_forget(const struct overlay *o, const struct net *n, struct err *e)
{
	auto_fd netns = net_open(o, str_of(n->id), e);

	if (netns < 0)
		return e->code == ENOENT || e->code == EINVAL ? 0 : -1; /* it was removed meanwhile */
	return has_flows(netns) && conntrack_forget(netns, stale_in_network, (void *)n, e) < 0 ? err_wrap(e, "network %.12s", n->id) : 0;
}

static int node_forget(const struct overlay *o, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct on_node n = { .o = o };

	return netlink_open(&nl, -1, e) || addr_list(&nl, &a, &n.own, e) || conntrack_forget(-1, stale_on_node, &n, e) < 0 ? -1 : 0;
}

int64_t overlay_udp_changes(const struct overlay *o)
{
	return o->udp_changes;
}

int overlay_udp_forget(const struct overlay *o, int64_t since, struct err *e)
{
	for (size_t i = 0; i < o->nnet; i++)
		if (o->net[i].published.udp_change > since && network_forget(o, &o->net[i], e))
			return -1;
	return o->published.udp_change > since ? node_forget(o, e) : 0;
}
