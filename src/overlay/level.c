/* Lists that are given whole each time: published ports, the other nodes; and the broom. */
#include "base/map_values.h"
#include "os/net/netns.h"
#include "overlay/door_source.h"
#include "overlay/fast_path.h"
#include "overlay/port_list.h"
#include "overlay/state.h"
#include "overlay/transit.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>

/* --- published ports ---------------------------------------------------------------------------------- */

uint64_t overlay_digest(uint64_t h, const void *p, size_t n)   /* FNV-1a: tells lists apart, needs no more */
{
	const uint8_t *b = p;

	for (; n; n--)
		h = (h ^ *b++) * 1099511628211u;
	return h;
}

static uint64_t digest_port(uint64_t h, const struct plan_port *p)
{
	h = overlay_digest(h, &p->p.proto, sizeof p->p.proto);
	h = overlay_digest(h, &p->p.host_ip, sizeof p->p.host_ip);
	h = overlay_digest(h, &p->p.host_port, sizeof p->p.host_port);
	h = overlay_digest(h, &p->p.ip, sizeof p->p.ip);
	h = overlay_digest(h, &p->p.port, sizeof p->p.port);
	h = overlay_digest(h, &p->p.is_direct, sizeof p->p.is_direct);
	return overlay_digest(h, &p->uplink_port, sizeof p->uplink_port);
}

void published_release(struct published *p)
{
	for (size_t f = 0; f < 2; f++) {
		nft_elems_release(&p->any[f]);
		nft_elems_release(&p->on_ip[f]);
	}
}

static void udp_now(struct overlay *o, struct published *p, uint64_t udp)
{
	if (udp != p->udp_seen)
		p->udp_change = ++o->udp_changes;
	p->udp_seen = udp;
}

/* `l`: its own. */
static int net_table_ports(struct net *n, const struct plan_ports *l, bool known, struct err *e)
{
	if (nft_again(&n->nft, n->netns, e))
		return -1;
	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		struct nft_elems want = { 0 };

		for (const struct plan_port *p = l->v; p < l->v + l->n; p++) {
			struct nft_tuple key = rules_port(p->p.proto, (struct ip){ 0 }, p->uplink_port), to = rules_target(p->p.ip, p->p.port);

			if (p->p.ip.family == families[f].ip)
				nft_elems_add(&want, &key, &to);
		}
		nft_table_use(&n->nft, families[f].nft, OVERLAY_NET_TABLE);
		nft_set_become(&n->nft, RULES_NET_PORTS, &n->published.any[f], known, &want);
	}
	return nft_commit(&n->nft, e);
}

static int net_ports(struct overlay *o, struct net *n, const struct plan_ports *all, struct err *e)
{
	uint64_t h = DIGEST_START, udp = DIGEST_START, before = n->published.seen;
	struct plan_ports l = plan_ports_of(all, n->want.id);

	for (const struct plan_port *p = l.v; p < l.v + l.n; p++) {
		h = digest_port(h, p);
		if (p->p.proto == IPPROTO_UDP)
			udp = digest_port(udp, p);
	}
	n->published.seen = 0;
	if (h != before && (net_table_ports(n, &l, before, e) || flow_cache_flush(&o->cache, e)))
		return err_wrap(e, "published ports of network %.12s", n->id);
	n->published.seen = h;
	udp_now(o, &n->published, udp);
	return 0;
}

/* Those of a network that is here and has a way in. */
static struct plan_ports ports_into(const struct net *n, const struct plan_ports *all)
{
	return n->present && !n->want.internal ? plan_ports_of(all, n->want.id) : (struct plan_ports){ all->v, 0, 0 };
}

static int node_table_ports(struct overlay *o, const struct plan_ports *all, bool known, struct err *e)
{
	if (nft_again(&o->nft, o->netns, e))
		return -1;
	for (size_t f = 0; f < (o->v6 ? 2 : 1); f++) {
		struct nft_elems any = { 0 }, on_ip = { 0 };

		for (size_t i = 0; i < o->nnet; i++) {
			const struct net *n = &o->net[i];
			struct ip uplink = f ? plan_uplink6(n->uplink_net) : n->uplink_net;
			struct plan_ports l = ports_into(n, all);

			for (const struct plan_port *p = l.v; p < l.v + l.n && (!f || n->v6); p++) {
				struct nft_tuple key = rules_port(p->p.proto, p->p.host_ip, p->p.host_port), to = rules_target(uplink, p->uplink_port);

				if (transit_serves(n, &p->p))
					to = rules_target(plan_transit(o->pool, n->uplink_net), p->p.host_port);
				if (p->p.ip.family == families[f].ip)
					nft_elems_add(p->p.host_ip.family ? &on_ip : &any, &key, &to);
			}
		}
		nft_table_use(&o->nft, families[f].nft, o->table);
		nft_set_become(&o->nft, RULES_PORTS_ANY, &o->published.any[f], known, &any);
		nft_set_become(&o->nft, RULES_PORTS_IP, &o->published.on_ip[f], known, &on_ip);
		if (!f)
			door_source_owners_put(o, known);
	}
	return nft_commit(&o->nft, e);
}

static int node_ports(struct overlay *o, const struct plan_ports *all, struct err *e)
{
	uint64_t h = DIGEST_START, udp = DIGEST_START, before = o->published.seen;

	for (size_t i = 0; i < o->nnet; i++) {
		const struct net *n = &o->net[i];
		struct plan_ports l = ports_into(n, all);

		if (n->ensured && *n->want.owner)
			h = overlay_digest(overlay_digest(h, n->want.owner, sizeof n->want.owner), &n->slot, sizeof n->slot);
		if (l.n) {                            /* net_ports() has just made its digest */
			h = overlay_digest(overlay_digest(h, n->want.id.p, n->want.id.n), &n->published.seen, sizeof n->published.seen);
			h = overlay_digest(overlay_digest(h, &n->slot, sizeof n->slot), &n->v6, sizeof n->v6);
			h = overlay_digest(h, &n->transit.changes, sizeof n->transit.changes);
		}
		for (const struct plan_port *p = l.v; p < l.v + l.n; p++)
			if (p->p.proto == IPPROTO_UDP && (p->p.ip.family != 6 || n->v6))
				udp = overlay_digest(overlay_digest(digest_port(udp, p), n->want.id.p, n->want.id.n), &n->slot, sizeof n->slot);
	}
	o->published.seen = 0;
	if (h != before && node_table_ports(o, all, before, e))
		return err_wrap(e, "published ports");
	o->published.seen = h;
	udp_now(o, &o->published, udp);
	return 0;
}

/* First the networks, then the node: what the node sends on finds its way. */
int ports_apply(struct overlay *o, struct err *e)
{
	if (!o->ports_given)
		return 0;
	for (size_t i = 0; i < o->nnet; i++)
		if (o->net[i].present && net_ports(o, &o->net[i], &o->planned, e))
			return -1;
	return node_ports(o, &o->planned, e);
}

/* Sorting thousands of ports takes milliseconds, so the plan is kept until the list changes. */
static int ports_plan(struct overlay *o, const struct overlay_port *v, size_t n, struct err *e)
{
	struct arena a = ARENA_INIT;
	struct overlay_port *copy = arena_new_n(&a, struct overlay_port, n + 1);
	auto_map ids = { 0 };                         /* of networks: the first port that has it */

	for (size_t i = 0; i < n; i++) {
		const struct overlay_port *first = i && str_eq(v[i].network, v[i - 1].network) ? &copy[i - 1] : map_get(&ids, v[i].network);

		copy[i] = v[i];
		copy[i].network = first ? first->network : arena_str(&a, v[i].network);
		if (!first)
			map_put(&ids, v[i].network, &copy[i]);
	}
	if (plan_ports(&a, copy, n, &o->planned, e)) {
		arena_release(&a);
		return -1;
	}
	arena_release(&o->ports_arena);
	o->ports_arena = a;
	o->ports = copy;
	o->nports = n;
	o->ports_given = true;
	return 0;
}

int overlay_ports_set(struct overlay *o, const struct overlay_port *v, size_t n, struct err *e)
{
	if (!(o->ports_given && port_lists_eq(v, n, o->ports, o->nports)) && ports_plan(o, v, n, e))
		return -1;
	return ports_apply(o, e) ? -1 : (int)o->planned.left_out;
}

/* --- the other nodes ---------------------------------------------------------------------------------- */

static void nodes_become(struct overlay *o, uint8_t family, bool only_peers, struct nft_elems *has, bool known)
{
	struct nft_elems want = { 0 };

	for (size_t i = 0; i < o->nnodes; i++) {
		struct nft_tuple key = rules_address(o->nodes[i].ip);

		if (o->nodes[i].ip.family == family && !o->nodes[i].own && (o->nodes[i].peer || !only_peers))
			nft_elems_add(&want, &key, NULL);
	}
	nft_table_use(&o->nft, families[family == 6].nft, o->table);
	nft_set_become(&o->nft, only_peers ? RULES_PEERS : RULES_NODES, has, known, &want);
}

/* In the table that the peers have just been put into. Two workers may claim one address. */
static void groups_become(struct overlay *o, uint8_t family, bool known)
{
	struct nft_elems senders = { 0 }, vnis = { 0 };
	struct map seen = { 0 };

	for (const struct overlay_node_ip *at = o->nodes; at < o->nodes + o->nnodes; at++) {
		struct nft_tuple key = rules_address(at->ip), group = { 0 };

		nft_add_number(&group, at->group);
		if (at->group && at->ip.family == family && !map_put(&seen, str_make(key.b, key.n), o))
			nft_elems_add(&senders, &key, &group);
	}
	for (const struct overlay_group_vni *at = o->vnis; at < o->vnis + o->nvnis; at++) {
		struct nft_tuple key = { 0 };

		nft_add_number(&key, at->group);
		nft_add_number(&key, htonl(at->vni << 8));
		nft_elems_add(&vnis, &key, NULL);
	}
	map_release(&seen);
	nft_set_become(&o->nft, RULES_GROUPED, &o->grouped, known, &senders);
	nft_set_become(&o->nft, RULES_GROUP_VNIS, &o->group_vnis, known, &vnis);
}

static void stores_become(struct overlay *o, size_t f, bool known)
{
	struct nft_elems want = { 0 };

	for (const struct overlay_node_ip *at = o->nodes; at < o->nodes + o->nnodes; at++) {
		const uint16_t ports[] = { at->own ? 0 : at->store_port, at->door ? 80 : 0, at->door ? 443 : 0 };

		for (size_t i = 0; i < sizeof ports / sizeof *ports && at->ip.family == families[f].ip; i++) {
			struct nft_tuple key = rules_port(IPPROTO_TCP, at->ip, ports[i]);

			if (ports[i])
				nft_elems_add(&want, &key, NULL);
		}
	}
	nft_table_use(&o->nft, families[f].nft, o->table);
	nft_set_become(&o->nft, RULES_STORES, &o->stores[f], known, &want);
}

int nodes_apply(struct overlay *o, struct err *e)
{
	bool known = o->nodes_known;

	if (!o->nodes)
		return 0;
	o->nodes_known = false;
	if (nft_again(&o->nft, o->netns, e))
		return -1;
	nodes_become(o, o->vtep.family ?: 4, true, &o->peers, known);
	groups_become(o, o->vtep.family ?: 4, known);
	for (size_t f = 0; f < (o->v6 ? 2 : 1); f++) {
		nodes_become(o, families[f].ip, false, &o->node_ips[f], known);
		stores_become(o, f, known);
	}
	if (nft_commit(&o->nft, e))
		return err_wrap(e, "the addresses of the other nodes");
	o->nodes_known = true;
	return 0;
}

int overlay_nodes_set(struct overlay *o, const struct overlay_node_ip *v, size_t n, const struct overlay_group_vni *vnis, size_t nvnis, struct err *e)
{
	if (o->nodes_known && n == o->nnodes && (!n || memcmp(v, o->nodes, n * sizeof *v) == 0) &&
	    nvnis == o->nvnis && (!nvnis || memcmp(vnis, o->vnis, nvnis * sizeof *vnis) == 0))
		return 0;
	o->vnis = or_die(reallocarray(o->vnis, nvnis + 1, sizeof *vnis));
	for (o->nvnis = 0; o->nvnis < nvnis; o->nvnis++)
		o->vnis[o->nvnis] = vnis[o->nvnis];
	o->nodes = reallocarray(o->nodes, n + 1, sizeof *v);
	if (!o->nodes)
		abort();
	for (o->nnodes = 0; o->nnodes < n; o->nnodes++)
		o->nodes[o->nnodes] = v[o->nnodes];
	return nodes_apply(o, e);
}

/* --- the broom ---------------------------------------------------------------------------------------- */

#define LINKS_PER_SYNC     50                         /* with more uplinks, the node's links are not listed each time */
#define CHECKS_AFTER_TOUCH 2                          /* at the first, the link of a container that has ended may still be there */

/* 1, 0 or -1. Its name has its index (attach.c), and asking by that takes no lock. */
static int port_exists(struct netlink *nl, const char *name, struct err *e)
{
	struct link_info found;
	char at_index[16];

	if (link_name(nl, (int)strtoul(name + 1, NULL, 16), at_index) && strcmp(at_index, name) == 0)
		return 1;
	return link_find(nl, name, &found, e);
}

static int sweep_senders(struct net *n, const char *set, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct nft_pairs have;

	if (nft_again(&n->nft, n->netns, e) || netlink_open(&nl, n->netns, e))
		return -1;
	nft_table_use(&n->nft, NFT_BRIDGE, OVERLAY_NET_TABLE);
	/* In this order: a container that is being attached has its link before its element. A list of all links would take the kernel
	 * a time that grows with the square of their number. */
	if (nft_list(&n->nft, &a, set, &have, e))
		return -1;
	for (size_t i = 0; i < have.n; i++) {
		char name[16] = "";
		int there;

		memcpy(name, have.v[i].key.b, sizeof name - 1);
		there = port_exists(&nl, name, e);
		if (there < 0)
			return -1;
		if (!there)
			nft_elem_del(&n->nft, set, &have.v[i].key);
	}
	return nft_commit(&n->nft, e);
}

static int sweep_transit(struct overlay *o, struct net *n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct nft_pairs senders;

	if (!n->transit.ports.n)
		return 0;
	nft_table_use(&n->nft, NFT_BRIDGE, OVERLAY_NET_TABLE);
	return nft_list(&n->nft, &a, RULES_SENDERS, &senders, e) ? -1 : transit_sweep(o, n, &senders, e);
}

static int tables_repair(struct net *n, struct err *e)
{
	int all = 1;

	if (nft_again(&n->nft, n->netns, e))
		return -1;
	for (size_t i = 0; all > 0 && i < (n->v6 ? 3 : 2); i++)
		all = nft_table_exists(&n->nft, (enum nft_family[]){ NFT_BRIDGE, NFT_IPV4, NFT_IPV6 }[i], OVERLAY_NET_TABLE, e);
	if (all)
		return all < 0 ? -1 : 0;
	n->published.seen = n->published.udp_seen = n->remotes_seen = 0;
	return net_tables(n, e);
}

int overlay_sync_tables(struct overlay *o, struct err *e)
{
	/* The blocks first: without them, the node's table would let connections leave from any port. */
	if (nft_again(&o->nft, o->netns, e) || port_blocks_repair(o, e) || netns_sysctl("ipv4/ip_forward", "1", false, e) ||
	    (o->v6 && netns_sysctl("ipv6/conf/all/forwarding", "1", false, e)))
		return -1;
	for (size_t i = 0; i < (o->v6 ? 2 : 1); i++) {
		int found = nft_table_exists(&o->nft, families[i].nft, o->table, e);

		if (found < 0 || (!found && node_table(o, families[i].nft, e)))
			return -1;
		if (!found) {
			o->published.udp_seen = 0;
			o->nodes_known = false;
		}
	}
	if (!o->nodes_known && nodes_apply(o, e))
		return -1;
	return o->published.seen ? 0 : ports_apply(o, e);
}

/* The node's ends of the uplinks are all that the host's programs see of the networks, and so all that they are likely to change. */
static int uplinks_check(struct overlay *o, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	auto_map addressed = { 0 };
	struct addr_infos addrs;
	struct link_infos links;
	auto_map up = { 0 };

	if (netlink_open(&nl, o->netns, e) || link_list(&nl, &a, &links, e) || addr_list(&nl, &a, &addrs, e))
		return -1;
	for (size_t i = 0; i < links.n; i++)
		if (links.v[i].up)
			map_put(&up, str_make(&links.v[i].index, sizeof links.v[i].index), o);
	for (size_t i = 0; i < addrs.n; i++)
		if (map_get(&up, str_make(&addrs.v[i].index, sizeof addrs.v[i].index)))
			map_put(&addressed, str_make(&addrs.v[i].cidr.ip, sizeof(struct ip)), o);
	for (struct net *n = o->net; n < o->net + o->nnet; n++)
		if (n->ensured && !n->checks_due && !map_get(&addressed, str_make(&n->uplink_node, sizeof(struct ip))))
			n->checks_due = 1;
	return 0;
}

int overlay_sync_node(struct overlay *o, struct err *e)
{
	if (overlay_sync_tables(o, e))
		return -1;
	o->links_credit += LINKS_PER_SYNC;
	if (o->links_credit < o->nnet)
		return 0;
	o->links_credit = 0;
	fast_path_repair(o);
	return uplinks_check(o, e);
}

static int net_sync(struct overlay *o, struct net *n, struct err *e)
{
	uint64_t transit_changes = n->transit.changes;
	int64_t slot = n->slot;

	n->remotes.unchecked = true;
	if (!n->ensured)
		return 0;
	if (tables_repair(n, e) || net_build(o, n, e) || sweep_senders(n, RULES_SENDERS, e) || (n->v6 && sweep_senders(n, RULES_SENDERS6, e)) ||
	    sweep_transit(o, n, e))
		return err_wrap(e, "network %.12s", n->id);
	return n->published.seen && n->transit.changes == transit_changes && n->slot == slot ? 0 : ports_apply(o, e);
}

int overlay_sync(struct overlay *o, struct err *e)
{
	if (overlay_sync_node(o, e))
		return -1;
	for (size_t i = 0; i < o->nnet; i++)
		if (net_sync(o, &o->net[i], e))
			return -1;
	return 0;
}

int overlay_sync_next(struct overlay *o, struct err *e)
{
	o->next = o->next + 1 < o->nnet ? o->next + 1 : 0;
	return o->nnet && net_sync(o, &o->net[o->next], e) ? -1 : (int)o->nnet;
}

bool overlay_uplinks_moved(struct overlay *o)
{
	bool moved = o->uplinks_moved;

	o->uplinks_moved = false;
	return moved;
}

void overlay_network_touch(struct overlay *o, struct str id)
{
	struct net *n = net_get(o, id);

	if (n)
		n->checks_due = CHECKS_AFTER_TOUCH;
}

int overlay_sync_touched(struct overlay *o, struct err *e)
{
	size_t first = 0;
	struct net *n;
	int due = 0;

	for (size_t i = o->nnet; i-- > 0;)
		if (o->net[i].checks_due) {
			first = i;
			due++;
		}
	while (o->next_touched < o->nnet && !o->net[o->next_touched].checks_due)
		o->next_touched++;
	if (o->next_touched >= o->nnet || !o->touched) {
		o->next_touched = first;
		o->touched = due;
	} else if (due > o->touched) {
		o->touched = due;
	}
	if (!o->touched)
		return 0;
	n = &o->net[o->next_touched++];
	n->checks_due--;
	return net_sync(o, n, e) ? -1 : o->touched;
}
