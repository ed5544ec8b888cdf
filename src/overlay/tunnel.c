#include "overlay/tunnel.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/volume/drbd_ports.h"
#include "os/net/netns.h"
#include "os/net/tc.h"
#include "overlay/state.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>

#define RULE_PRIORITY 74 /* before those of VPNs, which may carry the --peer network */
#define FIRST_TABLE   0x74770000u
#define NODES         "nodes" /* in nftables: all addresses that other nodes have had */

/* The reverse path filter drops all that comes in by a link without an address. */
static const struct cidr link_address = { { .family = 4, .b = { 127, 116, 119, 1 } }, 32 };

struct names {
	char link[16], nft[OVERLAY_TABLE_MAX];
	uint32_t routes;
};

static struct names names_of(const struct overlay *o)
{
	unsigned hash = plan_instance_hash(o->instance);
	struct names n = { "triton-wg", "triton-wg", FIRST_TABLE + hash };

	if (*o->instance) {
		snprintf(n.link, sizeof n.link, "triton-wg%04x", hash & 0xffff);
		snprintf(n.nft, sizeof n.nft, "triton-wg-%.20s", o->instance);
	}
	return n;
}

int tunnel_probe(struct str address, struct err *e)
{
	auto_wireguard w = { 0 };
	uint16_t peer_port;
	struct ip ip;

	if (address.n && !tunnel_address(address, &ip, &peer_port))
		return err_set(e, ENOTSUP, "its --peer address is not IPv4; give it one that is");
	if (address.n && !tunnel_port(peer_port))
		return err_set(
			e, ENOTSUP,
			"WireGuard cannot use the port after its --peer port; choose another");
	return wireguard_open(&w, e);
}

/* --- nftables --- */

static void match_ports(struct nft *n, enum nft_field field, struct port_range ports)
{
	struct wide_range range = range_of_ports(ports.first, ports.last);

	if (ports.first)
		nft_field_range(n, field, NFT_IS, &range);
}

static void rule(struct nft *n, const char *chain, struct port_match m)
{
	nft_rule(n, chain);
	nft_l4proto(n, (uint8_t)m.proto);
	match_ports(n, NFT_SPORT, m.from);
	match_ports(n, NFT_DPORT, m.to);
}

static struct port_match udp_to(uint16_t port)
{
	return (struct port_match){ .proto = IPPROTO_UDP, .to = { port, port } };
}

static void drop(struct nft *n)
{
	nft_counter(n);
	nft_verdict(n, NFT_DROP);
}

static void guard_chain(struct nft *n, const char *chain, enum nft_hook hook, const char *link)
{
	nft_chain(n, chain, NFT_FILTER, hook, 0, NFT_ACCEPT);
	for (int lo = 0; lo < 2; lo++) {
		nft_rule(n, chain);
		(hook == NFT_INPUT ? nft_iif : nft_oif)(n, NFT_IS, lo ? "lo" : link);
		nft_verdict(n, NFT_ACCEPT);
	}
	rule(n, chain, udp_to(VXLAN_PORT));
	drop(n);
}

static void guard_rules(struct nft *n, const struct tunnel_plan *p, struct tunnel_flows flows,
                        const char *link)
{
	guard_chain(n, "input", NFT_INPUT, link);
	if (p->peer_port) {
		rule(n, "input", udp_to(p->peer_port));
		drop(n);
	}
	rule(n, "input",
	     (struct port_match){ .proto = IPPROTO_TCP,
	                          .to = { DRBD_PORT_FIRST, DRBD_PORT_LAST } });
	nft_saddr_in(n, NFT_IS, NODES);
	drop(n);

	guard_chain(n, "output", NFT_OUTPUT, link);
	for (size_t i = 0; i < flows.n; i++) {
		rule(n, "output", flows.v[i]);
		nft_daddr_in(n, NFT_IS, NODES);
		drop(n);
	}
}

/* NAT skips untracked packets, so a container that publishes this port does not get them. */
static void untrack_port(struct nft *n, uint16_t port)
{
	nft_chain(n, "untracked", NFT_FILTER, NFT_PREROUTING, -300, NFT_ACCEPT);
	rule(n, "untracked", udp_to(port));
	nft_saddr_in(n, NFT_IS, NODES);
	nft_notrack(n);
}

static uint64_t flows_digest(struct tunnel_flows flows)
{
	return overlay_digest(DIGEST_START, flows.v, flows.n * sizeof *flows.v);
}

int tunnel_guard(struct overlay *o, const struct tunnel_plan *p, struct err *e)
{
	static const enum nft_key address[] = { NFT_KEY_IP, NFT_KEY_END };
	auto_arena a = ARENA_INIT;
	struct names names = names_of(o);
	struct tunnel_flows flows = tunnel_flows(&a, p);
	uint64_t digest = overlay_digest(flows_digest(flows), &p->stage, sizeof p->stage);
	struct kept former = { .set = NODES };
	struct nft *n = &o->nft;
	int there;

	for (size_t i = 0; i < p->n; i++)
		digest = overlay_digest(digest, p->peers[i].wireguard.ip.b, 4);
	if (nft_again(n, o->netns, e) || (there = nft_table_exists(n, NFT_IPV4, names.nft, e)) < 0)
		return -1;
	if (there && digest == o->tunnel.guard_seen)
		return 0;
	nft_table_use(n, NFT_IPV4, names.nft);
	if (kept_list(n, &a, &former, 1, e))
		return -1;
	nft_table_replace(n, NFT_IPV4, names.nft);
	nft_set(n, NODES, address, NULL);
	kept_put(n, &former, 1);
	for (size_t i = 0; i < p->n; i++) {
		struct nft_tuple key = rules_address(p->peers[i].wireguard.ip);

		nft_elem(n, NODES, &key, NULL);
	}
	if (p->port)
		untrack_port(n, p->port);
	if (p->stage == ENCRYPTION_ENFORCED)
		guard_rules(n, p, flows, names.link);
	if (nft_commit(n, e))
		return -1;
	o->tunnel.guard_seen = digest;
	return 0;
}

/* --- the link --- */

/* Returns its index. It is still down if it is new. */
static int link_ensure(struct overlay *o, struct netlink *nl, const char *name, struct err *e)
{
	struct link_info l = { 0 };
	int found = link_find(nl, name, &l, e);
	struct err unshared;
	char path[64];

	if (found == 0) {
		link_add_wireguard(nl, name);
		found = netlink_commit(nl, e) ? -1 : link_find(nl, name, &l, e);
	}
	if (found <= 0)
		return found ? -1 : err_set(e, ENODEV, "the link %s is gone", name);
	if (o->tunnel.link_seen != l.index && tc_classes_keep(nl, l.index, &unshared))
		log_failed("encrypted traffic is not divided among containers", &unshared);
	o->tunnel.link_seen = l.index;
	if (l.mtu != tunnel_link_mtu(o->mtu))
		link_set_mtu(nl, l.index, tunnel_link_mtu(o->mtu));
	if (!l.up)
		addr_add(nl, l.index, link_address);
	/* Loose: the ordinary route to a peer is not this link. The larger setting counts. */
	snprintf(path, sizeof path, "ipv4/conf/%s/rp_filter", name);
	return netlink_commit(nl, e) || netns_sysctl(path, "2", false, e) ? -1 : l.index;
}

static int listen_on(struct wireguard *w, struct netlink *nl, int index,
                     const struct wireguard_link *has, uint16_t port, struct err *e)
{
	if (has->port != port)
		wireguard_set_port(w, index, port);
	link_set_up(nl, index);
	if (netlink_commit(&w->nl, e) || netlink_commit(nl, e))
		return err_wrap(e, "WireGuard cannot use UDP port %u", port);
	return 0;
}

static struct str key_of(const struct wireguard_peer *p)
{
	return str_make(p->key, sizeof p->key);
}

/* The kernel refuses a handshake whose time is not later than the peer's last one. A peer that is
 * added again has none, so that also mends a clock that was set back. */
static bool must_restart(const struct tunnel_plan *p, const struct handshake_ages *ages,
                         const struct wireguard_peer *peer)
{
	if (handshake_has_expired(ages, peer))
		return true;
	return !peer->handshake && p->restart_handshakes && memcmp(p->ip.b, peer->ip.b, 4) < 0;
}

/* A peer that is right is left alone, and so keeps its session. */
static int peers_ensure(struct wireguard *w, int index, const struct wireguard_peers *has,
                        const struct handshake_ages *ages, struct tunnel_plan *p, struct err *e)
{
	auto_map surplus = { 0 };

	for (size_t i = 0; i < has->n; i++)
		map_put(&surplus, key_of(&has->v[i]), &has->v[i]);
	for (size_t i = 0; i < p->n; i++) {
		struct wireguard_peer *want = &p->peers[i].wireguard;
		const struct wireguard_peer *old;

		if (!p->peers[i].has_key)
			continue;
		old = map_del(&surplus, key_of(want));
		if (old && must_restart(p, ages, old)) {
			wireguard_peer_remove(w, index, old);
			old = NULL;
		}
		if (old && ip_eq(old->ip, want->ip))
			want->handshake = old->handshake;
		else
			wireguard_peer_set(w, index, want);
	}
	for (struct map_entry it = { 0 }; map_next_entry(&surplus, &it);)
		wireguard_peer_remove(w, index, it.val);
	return netlink_commit(&w->nl, e);
}

static int routes_ensure(struct overlay *o, struct netlink *nl, int index,
                         const struct tunnel_plan *p, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct tunnel_flows flows = tunnel_flows(&a, p);
	uint32_t table = names_of(o).routes;
	uint64_t digest = flows_digest(flows);

	if (p->stage < ENCRYPTION_ROUTED ||
	    (o->tunnel.rules_seen && o->tunnel.rules_seen != digest))
		route_rules_flush_table(nl, table);
	o->tunnel.rules_seen = digest;
	for (size_t i = 0; i < p->n; i++)
		route_set(nl, &(struct route){ .index = index,
		                               .to = host_prefix(p->peers[i].wireguard.ip),
		                               .source = p->ip,
		                               .table = table });
	for (size_t i = 0; i < flows.n && p->stage >= ENCRYPTION_ROUTED; i++)
		route_rule_add_ports(nl, RULE_PRIORITY, &flows.v[i], table);
	return netlink_commit(nl, e);
}

int tunnel_ensure(struct overlay *o, struct tunnel_plan *p, struct handshake_ages *ages,
                  uint8_t key[WIREGUARD_KEY_BYTES], struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_wireguard w = { 0 };
	auto_arena a = ARENA_INIT;
	struct wireguard_link has;
	int index;

	if (!p->port)
		return err_set(e, EINVAL,
		               "its --peer gives no IPv4 address and port for WireGuard");
	if (wireguard_open(&w, e) || netlink_open(&nl, -1, e))
		return -1;
	index = link_ensure(o, &nl, names_of(o).link, e);
	if (index < 0 || wireguard_read(&w, &a, index, &has, e))
		return -1;
	if (!has.has_key &&
	    (wireguard_new_key(&w, index, e) || wireguard_read(&w, &a, index, &has, e)))
		return -1;
	memcpy(key, has.key, sizeof has.key);
	handshake_ages_update(ages, &has.peers, clock_mono_ms());
	if (listen_on(&w, &nl, index, &has, p->port, e) ||
	    peers_ensure(&w, index, &has.peers, ages, p, e))
		return -1;
	return routes_ensure(o, &nl, index, p, e);
}

bool tunnel_exists(struct overlay *o)
{
	auto_netlink nl = NETLINK_INIT;
	struct names names = names_of(o);

	return netlink_open(&nl, -1, NULL) || link_index(&nl, names.link) ||
	       nft_again(&o->nft, o->netns, NULL) ||
	       nft_table_exists(&o->nft, NFT_IPV4, names.nft, NULL);
}

int tunnel_remove(struct overlay *o, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	struct names names = names_of(o);
	int index;

	if (netlink_open(&nl, -1, e) || nft_again(&o->nft, o->netns, e))
		return -1;
	route_rules_flush_table(&nl, names.routes);
	index = link_index(&nl, names.link);
	if (index)
		link_delete(&nl, index);
	if (netlink_commit(&nl, e))
		return -1;
	nft_table_delete(&o->nft, NFT_IPV4, names.nft);
	return nft_commit(&o->nft, e);
}
