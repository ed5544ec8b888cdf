#include "overlay/lan.h"

#include "base/map_values.h"
#include "os/net/netns.h"
#include "overlay/state.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define VLAN_PREFIX   "tvl"
#define RULE_PRIORITY 7400

enum { NEIGHBOUR_SOLICIT = 135, NEIGHBOUR_ADVERT };

/* --- finding the link --- */

int link_with_address(const struct addr_infos *addrs, struct ip ip)
{
	for (size_t i = 0; i < addrs->n; i++)
		if (ip_eq(addrs->v[i].cidr.ip, ip))
			return addrs->v[i].index;
	return 0;
}

static int link_in_subnet(const struct addr_infos *addrs, struct cidr subnet)
{
	for (size_t i = 0; i < addrs->n; i++)
		if (addrs->v[i].index != 1 && cidr_overlaps(subnet, cidr_network(addrs->v[i].cidr)))
			return addrs->v[i].index;
	return 0;
}

bool link_has_ipv4(const struct addr_infos *addrs, int link)
{
	for (size_t i = 0; i < addrs->n; i++)
		if (addrs->v[i].index == link && addrs->v[i].cidr.ip.family == 4)
			return true;
	return false;
}

static bool link_has_subnet(const struct addr_infos *addrs, int link, struct cidr subnet)
{
	for (size_t i = 0; i < addrs->n; i++)
		if (addrs->v[i].index == link && addrs->v[i].cidr.bits == subnet.bits &&
		    cidr_has(subnet, addrs->v[i].cidr.ip))
			return true;
	return false;
}

/* A new one stays down until its guard is in place. */
static int ensure_vlan(struct netlink *nl, int parent, uint16_t id, struct err *e)
{
	char name[32];

	snprintf(name, sizeof name, VLAN_PREFIX "%d.%u", parent, id);
	if (link_index(nl, name))
		return link_index(nl, name);
	link_set_up(nl, parent);
	link_add_vlan(nl, name, parent, id);
	if (netlink_commit(nl, e) == 0)
		return link_index(nl, name);
	if (e->code == EEXIST)
		return err_set(e, EEXIST, "VLAN %u has a link already; name that with --interface",
		               id);
	if (e->code == EOPNOTSUPP)
		return err_set(e, EOPNOTSUPP, "its kernel has no VLAN support (module 8021q)");
	return -1;
}

static int choose_link(struct netlink *nl, const struct pool *p, int in_subnet, struct err *e)
{
	char name[16];
	int index;

	if (p->local && in_subnet)
		return err_set(e, EBUSY,
		               "%.*s overlaps one of its networks; choose an unused subnet",
		               STR_ARG(p->subnet));
	if (p->local)
		return 1; /* lo */
	if (!p->interface.n && !in_subnet)
		return err_set(e, ENODEV, "it has no address in %.*s; use --interface, or --local",
		               STR_ARG(p->subnet));
	if (!p->interface.n)
		return in_subnet;
	snprintf(name, sizeof name, "%.*s", STR_ARG(p->interface));
	index = link_index(nl, name);
	if (index <= 1 || plan_is_uplink(name))
		return err_set(e, ENODEV, "it has no LAN interface %s", name);
	return p->vlan ? ensure_vlan(nl, index, (uint16_t)p->vlan, e) : index;
}

static bool has_ipv6(void)
{
	return access("/proc/sys/net/ipv6", F_OK) == 0;
}

int lan_find(const struct overlay *o, const struct pool *p, const struct addr_infos *addrs,
             struct lan *out, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	char name[16];
	int index;

	*out = (struct lan){ .local = p->local };
	if (pool_parse(p, out->range, e) || netlink_open(&nl, -1, e))
		return -1;
	if (out->range[1].size && !has_ipv6())
		return err_set(e, EAFNOSUPPORT, "its kernel has no IPv6");
	index = choose_link(&nl, p, link_in_subnet(addrs, out->range[0].subnet), e);
	if (index < 0)
		return -1;
	if (!link_name(&nl, index, name) || link_find(&nl, name, &out->link, e) != 1)
		return err_set(e, ENODEV, "its interface has disappeared");
	if (out->link.master)
		return err_set(e, EINVAL, "%s is part of a bridge or bond; name that instead",
		               name);
	/* A link that still waits for the node's own address must not be closed. */
	out->bare = !p->local && !link_has_ipv4(addrs, index) &&
	            (!o->vtep.family ||
	             (o->vtep.family == 4 && link_with_address(addrs, o->vtep)) || p->vlan);
	for (int f = 0; f < 2; f++)
		if (link_with_address(addrs, out->range[f].gateway))
			out->range[f].gateway = (struct ip){ 0 };
	/* Every packet of the node pays for routing rules. A gateway needs them even if it is that
	 * of the default route, which can change at any time. */
	out->routed = !out->range[0].gateway.family &&
	              link_has_subnet(addrs, index, out->range[0].subnet) &&
	              link_in_subnet(addrs, out->range[0].subnet) == index;
	return 0;
}

/* --- nftables --- */

static const char *table_name(const struct overlay *o, char out[OVERLAY_TABLE_MAX])
{
	snprintf(out, OVERLAY_TABLE_MAX, "%.27s.lan", o->table);
	return out;
}

/* Nobody could answer an address of a local pool from outside, so its packets leave by NAT. */
static void confine_local(struct nft *t, const char *uplinks, struct cidr block)
{
	nft_rule(t, "forward");
	nft_iif(t, NFT_NOT, uplinks);
	nft_daddr(t, NFT_IS, block);
	nft_verdict(t, NFT_DROP);
	nft_rule(t, "postrouting");
	nft_oif(t, NFT_NOT, uplinks);
	nft_saddr(t, NFT_IS, block);
	nft_masquerade(t);
}

static void close_link(struct nft *t, const char *link, bool v6)
{
	for (uint8_t type = NEIGHBOUR_SOLICIT; v6 && type <= NEIGHBOUR_ADVERT; type++) {
		nft_rule(t, "input");
		nft_iif(t, NFT_IS, link);
		nft_icmp_type(t, type);
		nft_verdict(t, NFT_ACCEPT);
	}
	for (int i = 0; i < 2; i++) {
		nft_rule(t, i ? "forward" : "input");
		nft_iif(t, NFT_IS, link);
		nft_verdict(t, NFT_DROP);
	}
}

static void ip_rules(struct overlay *o, const struct lan *v, size_t n, size_t f)
{
	struct cidr blocks[POOL_BLOCKS_MAX];
	struct nft *t = &o->nft;

	nft_chain(t, "input", NFT_FILTER, NFT_INPUT, 0, NFT_ACCEPT);
	nft_chain(t, "forward", NFT_FILTER, NFT_FORWARD, 0, NFT_ACCEPT);
	nft_chain(t, "postrouting", NFT_NAT, NFT_POSTROUTING, 100, NFT_ACCEPT);
	for (int i = 0; i < 2; i++) {
		nft_rule(t, i ? "forward" : "input");
		nft_ct_established(t);
		nft_verdict(t, NFT_ACCEPT);
	}
	for (size_t i = 0; i < n; i++)
		for (size_t k = pool_range_blocks(&v[i].range[f], blocks); k-- > 0;)
			if (v[i].local) {
				confine_local(t, o->uplinks, blocks[k]);
			} else if (v[i].bare) {
				nft_rule(t, "forward");
				nft_daddr(t, NFT_IS, blocks[k]);
				nft_oif(t, NFT_IS, o->uplinks);
				nft_verdict(t, NFT_ACCEPT);
			}
	for (size_t i = 0; i < n; i++)
		if (v[i].bare)
			close_link(t, v[i].link.name, f == 1);
}

/* On a bare link the kernel asks with the address of another link, which strict routers ignore.
 * They do answer a probe. Other nodes do not, so requests for the pool stay as they are. */
static void arp_rules(struct nft *t, const struct lan *v, size_t n)
{
	struct cidr blocks[POOL_BLOCKS_MAX];

	nft_chain(t, "output", NFT_FILTER, NFT_ARP_OUTPUT, 0, NFT_ACCEPT);
	for (size_t i = 0; i < n; i++)
		for (size_t k = pool_range_blocks(v[i].range, blocks); k-- > 0;) {
			nft_rule(t, "output");
			nft_arp_request_for(t, blocks[k]);
			nft_verdict(t, NFT_ACCEPT);
		}
	for (size_t i = 0; i < n; i++)
		if (v[i].bare) {
			nft_rule(t, "output");
			nft_oif(t, NFT_IS, v[i].link.name);
			nft_arp_request_for(t, v[i].range[0].subnet);
			nft_arp_clear_sender(t);
		}
}

static int set_tables(struct overlay *o, const struct lan *v, size_t n, struct err *e)
{
	char name[OVERLAY_TABLE_MAX];
	bool bare = false, local = false;

	for (size_t i = 0; i < n; i++) {
		bare |= v[i].bare;
		local |= v[i].local;
	}
	if (nft_again(&o->nft, o->netns, e))
		return -1;
	if (nft_table_exists(&o->nft, NFT_ARP, table_name(o, name), e) == 1)
		nft_table_delete(&o->nft, NFT_ARP, name);
	if (bare) {
		nft_table_replace(&o->nft, NFT_ARP, name);
		arp_rules(&o->nft, v, n);
	}
	for (size_t f = 0; f < (has_ipv6() ? 2 : 1); f++) {
		(n ? nft_table_replace : nft_table_delete)(&o->nft, families[f].nft, name);
		if (bare || local) /* every packet pays for a chain; lans_present() needs none */
			ip_rules(o, v, n, f);
	}
	return nft_commit(&o->nft, e);
}

bool lans_present(struct overlay *o)
{
	char name[OVERLAY_TABLE_MAX];
	struct err e;

	return nft_again(&o->nft, o->netns, &e) == 0 &&
	       nft_table_exists(&o->nft, NFT_IPV4, table_name(o, name), &e) == 1;
}

/* --- sysctls and routes --- */

static int set_sysctls(const struct lan *lan, struct err *e)
{
	bool v6 = lan->range[1].size > 0;
	const struct {
		bool wanted;
		const char *dir, *link, *name, *value;
	} all[] = {
		/* By default a proxied reply waits for up to 0.8 s. */
		{ true, "ipv4/neigh", lan->link.name, "proxy_delay", "0" },
		{ true, "ipv4/conf", lan->link.name, "forwarding", "1" },
		{ lan->bare, "ipv4/conf", lan->link.name, "arp_ignore", "1" },
		{ v6, "ipv6/neigh", lan->link.name, "proxy_delay", "0" },
		{ v6, "ipv6/conf", lan->link.name, "proxy_ndp", "1" },
		{ v6, "ipv6/conf", "all", "proxy_ndp", "1" }, /* for unicast solicitations */
	};
	char path[80];

	for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
		snprintf(path, sizeof path, "%s/%s/%s", all[i].dir, all[i].link, all[i].name);
		if (all[i].wanted && netns_sysctl(path, all[i].value, false, e))
			return -1;
	}
	return 0;
}

/* Packets from the pool leave by its link and gateway, whatever the node's default route is. Only
 * routes to uplinks and own addresses come first. The table's number is the pool's first address.
 */
static void add_source_routes(struct netlink *nl, const struct lan *lan, const struct pool_range *r)
{
	struct route route = { .index = lan->link.index,
		               .to = r->subnet,
		               .table = ip_v4(lan->range[0].first) };
	struct cidr blocks[POOL_BLOCKS_MAX];

	route_set(nl, &route);
	route.to = (struct cidr){ .ip.family = r->first.family };
	route.via = r->gateway;
	(r->gateway.family ? route_set : route_del)(nl, &route);
	for (size_t k = pool_range_blocks(r, blocks); k-- > 0;) {
		route_rule_add(nl, RULE_PRIORITY, blocks[k], 0, r->first.family == 6 ? 127 : 31);
		route_rule_add(nl, RULE_PRIORITY + 1, blocks[k], route.table, 0);
	}
}

static int delete_unused_vlans(struct netlink *nl, const struct lan *v, size_t n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct link_infos links;

	if (link_list(nl, &a, &links, e))
		return -1;
	for (size_t k = 0; k < links.n; k++) {
		bool unused = str_glob(STR(VLAN_PREFIX "*.*"), str_of(links.v[k].name));

		for (size_t i = 0; i < n; i++)
			unused &= v[i].link.index != links.v[k].index;
		if (unused)
			link_delete(nl, links.v[k].index);
	}
	return netlink_commit(nl, e);
}

int lans_set(struct overlay *o, const struct lan *v, size_t n, bool changed, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	int rc = 0;

	if (netlink_open(&nl, -1, e))
		return -1;
	if (changed || (n && !lans_present(o))) {
		if (delete_unused_vlans(&nl, v, n, e) || set_tables(o, v, n, e))
			return -1;
		route_rules_flush(&nl);
	}
	for (size_t i = 0; i < n; i++) {
		if (v[i].local || (!v[i].link.up && !v[i].bare))
			continue;
		rc |= set_sysctls(&v[i], e);
		if (!v[i].link.up)
			link_set_up(&nl, v[i].link.index);
		for (size_t f = v[i].routed; f < 2 && v[i].range[f].size; f++)
			add_source_routes(&nl, &v[i], &v[i].range[f]);
	}
	return netlink_commit(&nl, e) | rc;
}

/* --- proxy entries --- */

static struct str key_of(const struct neigh_info *entry)
{
	return str_make(&entry->ip, sizeof entry->ip);
}

int lan_proxies_set(const struct neigh_infos *want, bool restore, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	auto_map missing = { 0 };
	struct neigh_infos have;

	if (netlink_open(&nl, -1, e) || neigh_proxy_list(&nl, &a, &have, e))
		return -1;
	for (size_t i = 0; i < want->n; i++)
		map_count_set(&missing, key_of(&want->v[i]), (size_t)want->v[i].index);
	for (size_t i = 0; i < have.n; i++)
		if (map_count(&missing, key_of(&have.v[i])) == (size_t)have.v[i].index)
			map_del(&missing, key_of(&have.v[i]));
		else
			neigh_proxy_del(&nl, have.v[i].index, have.v[i].ip);
	for (size_t i = 0; i < want->n; i++)
		if (restore && map_count(&missing, key_of(&want->v[i])))
			neigh_proxy_add(&nl, want->v[i].index, want->v[i].ip);
	return netlink_commit(&nl, e) ? -1 : (int)missing.n;
}
