#include "overlay/tunnel_plan.h"

#include "codec/hex.h"
#include "model/volume/drbd_ports.h"
#include "overlay/plan.h"

#include <netinet/in.h>
#include <stdlib.h>

static int by_address_then_claim(const void *left, const void *right)
{
	const struct tunnel_peer *l = left, *r = right;
	const struct node *x = l->node, *y = r->node;
	int order = memcmp(l->wireguard.ip.b, r->wireguard.ip.b, 4);

	if (!order)
		order = encryption_waits_for(y) - encryption_waits_for(x);
	if (!order)
		order = x->worker - y->worker;
	if (!order)
		order = (x->seen.ns < y->seen.ns) - (x->seen.ns > y->seen.ns);
	return order ? order : str_cmp(x->id, y->id);
}

static bool peer_of(const struct node *n, struct tunnel_peer *out)
{
	struct wireguard_peer *w = &out->wireguard;

	*out = (struct tunnel_peer){ .node = n };
	if (!n->server || !tunnel_address(n->address, &w->ip, &out->peer_port))
		return false;
	w->port = tunnel_port(out->peer_port);
	out->has_key = w->port && hex_read(w->key, sizeof w->key, n->tunnel.key);
	return true;
}

static bool is_local(const struct tunnel_plan *p, struct ip ip)
{
	return ip.b[0] == 127 || ip.b[0] == 0 || ip_eq(ip, p->ip);
}

struct tunnel_plan tunnel_plan(struct arena *a, int64_t stage, struct str self, struct str address,
                               const struct nodes *all)
{
	struct tunnel_plan p = { .stage = stage,
		                 .peers = arena_new_n(a, struct tunnel_peer, all->n + 1) };
	size_t found = 0;

	if (!tunnel_address(address, &p.ip, &p.peer_port))
		p.ip = (struct ip){ 0 };
	p.port = tunnel_port(p.peer_port);
	for (const struct node *n = all->v; n < all->v + all->n; n++)
		found += !str_eq(n->id, self) && peer_of(n, &p.peers[found]) &&
		         !is_local(&p, p.peers[found].wireguard.ip);
	qsort(p.peers, found, sizeof *p.peers, by_address_then_claim);
	for (size_t i = 0; i < found; i++)
		if (!p.n || !ip_eq(p.peers[p.n - 1].wireguard.ip, p.peers[i].wireguard.ip))
			p.peers[p.n++] = p.peers[i];
	return p;
}

static void flows_add(struct arena *a, struct tunnel_flows *all, struct port_match m)
{
	for (size_t i = 0; i < all->n; i++)
		if (memcmp(&all->v[i], &m, sizeof m) == 0)
			return;
	ARENA_APPEND(a, all, m);
}

/* One node's port for heartbeats may be another's for WireGuard, whose own packets must stay out of
 * the tunnel. They are told by their source port. */
static void heartbeats_add(struct arena *a, struct tunnel_flows *all, uint16_t own, uint16_t to)
{
	struct port_match m = { IPPROTO_UDP, { 1, (uint16_t)(own - 1) }, { to, to } };

	if (own)
		flows_add(a, all, m);
	m.from = (struct port_range){ (uint16_t)(own + 1), PORT_MATCH_LAST };
	flows_add(a, all, m);
}

struct tunnel_flows tunnel_flows(struct arena *a, const struct tunnel_plan *p)
{
	const struct port_range drbd = { DRBD_PORT_FIRST, DRBD_PORT_LAST };
	const struct port_range vxlan = { VXLAN_PORT, VXLAN_PORT };
	const struct port_range peer = { p->peer_port, p->peer_port };
	struct tunnel_flows all = { 0 };

	flows_add(a, &all, (struct port_match){ .proto = IPPROTO_UDP, .to = vxlan });
	flows_add(a, &all, (struct port_match){ .proto = IPPROTO_TCP, .to = drbd });
	flows_add(a, &all, (struct port_match){ .proto = IPPROTO_TCP, .from = drbd });
	if (p->peer_port && p->peer_port <= PORT_MATCH_LAST) /* the answers to heartbeats */
		flows_add(a, &all, (struct port_match){ .proto = IPPROTO_UDP, .from = peer });
	for (size_t i = 0; i < p->n; i++)
		if (p->peers[i].peer_port <= PORT_MATCH_LAST)
			heartbeats_add(a, &all, p->port, p->peers[i].peer_port);
	return all;
}

int tunnel_container_mtu(int clear_mtu)
{
	return plan_mtu(clear_mtu + VXLAN_BYTES - WIREGUARD_OVERHEAD);
}

int tunnel_link_mtu(int clear_mtu)
{
	return tunnel_container_mtu(clear_mtu) + VXLAN_BYTES;
}

/* --- handshakes --- */

struct handshake_age {
	int64_t handshake, since_ms;
	bool expired;
};

void handshake_ages_update(struct handshake_ages *h, const struct wireguard_peers *all,
                           int64_t now_ms)
{
	struct handshake_ages next = { .arena = ARENA_INIT };

	for (size_t i = 0; i < all->n; i++) {
		struct str key = str_make(all->v[i].key, WIREGUARD_KEY_BYTES);
		const struct handshake_age *old = map_get(&h->by_key, key);
		struct handshake_age *age = arena_new(&next.arena, struct handshake_age);

		age->handshake = all->v[i].handshake;
		age->since_ms = now_ms;
		if (old && !old->expired && old->handshake == age->handshake)
			age->since_ms = old->since_ms;
		age->expired = now_ms - age->since_ms >= HANDSHAKE_AGE_MAX_MS;
		map_put(&next.by_key, key, age);
	}
	handshake_ages_release(h);
	*h = next;
}

bool handshake_has_expired(const struct handshake_ages *h, const struct wireguard_peer *p)
{
	const struct handshake_age *age = map_get(&h->by_key, str_make(p->key, sizeof p->key));

	return age && age->expired;
}

void handshake_ages_release(struct handshake_ages *h)
{
	map_release(&h->by_key);
	arena_release(&h->arena);
}
