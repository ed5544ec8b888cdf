#include "overlay/transit.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/map_values.h"
#include "os/net/conntrack.h"
#include "os/net/conntrack_add.h"
#include "os/path.h"
#include "overlay/fast_path.h"
#include "overlay/mtu.h"
#include "overlay/state.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#define MAP_FILE      ".transit" /* in <run dir>/netns: the number of the BPF map */
#define HANDED_OVER_S 7440       /* RFC 5382, REQ-5 */
#define CLOSED_MAX    30000      /* closed connections that are handed over, in about a second */

/* net_transit.ports holds a struct static_nat for each port, by its inner address and number. A
 * published one has elements in the network's sets. Either kind is in the BPF map while its `link`
 * is set. */

static bool is_published(const struct static_nat *m)
{
	return !ip_eq(m->outer, m->inner);
}

static struct static_nat *port_get(const struct net *n, struct ip inner, uint16_t port)
{
	struct nft_tuple key = rules_target(inner, port);

	return map_get(&n->transit.ports, str_make(key.b, key.n));
}

static void port_put(struct net *n, const struct static_nat *m)
{
	struct nft_tuple key = rules_target(m->inner, m->inner_port);
	struct static_nat *copy = or_die(malloc(sizeof *copy));

	*copy = *m;
	free(map_put(&n->transit.ports, str_make(key.b, key.n), copy));
}

static struct static_nat_zone zone_of(const struct overlay *o, const struct net *n)
{
	return (struct static_nat_zone){ .map = o->transit_map,
		                         .id = ip_v4(n->uplink_net),
		                         .uplink = OVERLAY_UPLINK_INDEX,
		                         .subnet = n->want.subnet,
		                         .inner_queue = !fast_path_counts_direct_packets() };
}

static void unmap(const struct overlay *o, const struct net *n, struct static_nat *m)
{
	struct static_nat_zone zone = zone_of(o, n);

	if (m->link)
		static_nat_remove(&zone, m);
	m->link = 0;
}

/* --- the network's sets --- */

static void elements_queue(struct net *n, const struct static_nat *m, bool add)
{
	const struct nft_tuple in = rules_port(IPPROTO_TCP, m->outer, m->outer_port),
			       out = rules_port(IPPROTO_TCP, m->inner, m->inner_port),
			       inner = rules_target(m->inner, m->inner_port),
			       outer = rules_target(m->outer, m->outer_port),
			       address = rules_address(m->outer);

	nft_elem(&n->nft, RULES_TRANSIT, &address, NULL);
	nft_elem(&n->nft, RULES_TRANSIT_IN, &in, &inner); /* so that deleting cannot fail */
	nft_elem(&n->nft, RULES_TRANSIT_OUT, &out, &outer);
	if (add)
		return;
	nft_elem_del(&n->nft, RULES_TRANSIT_IN, &in);
	nft_elem_del(&n->nft, RULES_TRANSIT_OUT, &out);
}

void transit_put(struct net *n)
{
	const struct static_nat *m;

	for (size_t at = 0; (m = map_next_value(&n->transit.ports, &at));)
		if (is_published(m))
			elements_queue(n, m, true);
}

static int table_use(struct net *n, struct err *e)
{
	if (nft_again(&n->nft, n->netns, e))
		return -1;
	nft_table_use(&n->nft, NFT_IPV4, OVERLAY_NET_TABLE);
	return 0;
}

/* The mappings end even if the sets cannot be changed. */
static int ports_remove(struct overlay *o, struct net *n,
                        bool (*goes)(const struct static_nat *m, const void *ctx), const void *ctx,
                        struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs gone = { 0 };
	bool published = false;

	for (struct map_entry it = { 0 }; map_next_entry(&n->transit.ports, &it);) {
		if (!goes(it.val, ctx))
			continue;
		unmap(o, n, it.val);
		strs_add(&a, &gone, arena_str(&a, it.key));
		published |= is_published(it.val);
	}
	if (published && table_use(n, e))
		return -1;
	for (size_t i = 0; i < gone.n; i++)
		if (is_published(map_get(&n->transit.ports, gone.v[i])))
			elements_queue(n, map_get(&n->transit.ports, gone.v[i]), false);
	if (published && nft_commit(&n->nft, e))
		return -1;
	for (size_t i = 0; i < gone.n; i++)
		free(map_del(&n->transit.ports, gone.v[i]));
	n->transit.changes += published;
	return 0;
}

/* --- a container's start --- */

static bool may_cross(const struct overlay *o, const struct net *n)
{
	return n->fast && !n->want.internal && !n->want.offline &&
	       plan_transit(o->pool, n->uplink_net).family;
}

static bool is_own_port(const struct overlay_transit *t, const struct transit_port *p)
{
	return t->own.family && ip_eq(p->host_ip, t->own);
}

struct successor {
	const struct overlay_transit *t;
	struct plan_ports planned;
};

/* Two containers can publish one number on different addresses of the node. On the same address,
 * the leader has given it to the newer one. */
static bool is_still_published(const struct plan_ports *planned, const struct static_nat *m,
                               struct ip but_on)
{
	for (const struct plan_port *p = planned->v; p < planned->v + planned->n; p++)
		if (p->p.is_direct && p->p.proto == IPPROTO_TCP &&
		    p->p.host_port == m->outer_port && ip_eq(p->p.ip, m->inner) &&
		    !ip_eq(p->p.host_ip, but_on))
			return true;
	return false;
}

static bool is_succeeded(const struct static_nat *m, const void *successor)
{
	const struct successor *s = successor;

	for (const struct transit_port *p = s->t->ports; p < s->t->ports + s->t->nports; p++)
		if (is_published(m) && !is_own_port(s->t, p) && p->outside == m->outer_port &&
		    !is_still_published(&s->planned, m, p->host_ip))
			return true;
	return ip_eq(m->inner, s->t->ip) || ip_eq(m->inner, s->t->own);
}

static bool is_number_taken(const struct net *n, uint16_t number)
{
	const struct static_nat *m;

	for (size_t at = 0; (m = map_next_value(&n->transit.ports, &at));)
		if (is_published(m) && m->outer_port == number)
			return true;
	return false;
}

static int route_add_transit(struct overlay *o, struct net *n, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	char name[16];

	if (netlink_open(&nl, o->netns, e))
		return -1;
	route_add(&nl, link_index(&nl, plan_uplink_name(o->instance, (uint32_t)n->slot, name)),
	          host_prefix(plan_transit(o->pool, n->uplink_net)), n->uplink_net);
	return netlink_commit(&nl, e);
}

static int publish(struct overlay *o, struct net *n, const struct overlay_transit *t, struct err *e)
{
	bool any = false;

	for (const struct transit_port *p = t->ports; p < t->ports + t->nports; p++) {
		const struct static_nat m = { .outer = plan_transit(o->pool, n->uplink_net),
			                      .inner = t->ip,
			                      .outer_port = p->outside,
			                      .inner_port = p->inside };

		if (is_own_port(t, p) || port_get(n, t->ip, p->inside) ||
		    is_number_taken(n, p->outside))
			continue;
		if (!any && (route_add_transit(o, n, e) || table_use(n, e)))
			return -1;
		any = true;
		port_put(n, &m);
		elements_queue(n, &m, true);
	}
	if (!any)
		return 0;
	n->transit.changes++;
	if (n->relays.by_key.n) /* a relay may have sent a SYN already: transit_strands() */
		n->published.udp_change = ++o->udp_changes;
	if (nft_commit(&n->nft, e) == 0)
		return 0;
	for (const struct transit_port *p = t->ports; p < t->ports + t->nports; p++) {
		struct nft_tuple key = rules_target(t->ip, p->inside);

		free(map_del(&n->transit.ports, str_make(key.b, key.n)));
	}
	return -1;
}

int overlay_transit_prepare(struct overlay *o, const struct overlay_transit *t, struct err *e)
{
	struct net *n = net_get(o, t->network);
	struct successor s = { t, plan_ports_of(&o->planned, t->network) };

	if (!n)
		return 0;
	if (ports_remove(o, n, is_succeeded, &s, e))
		return -1;
	return may_cross(o, n) ? publish(o, n, t, e) : 0;
}

static bool has_own_route(const struct net *n, struct ip own)
{
	struct nft_tuple key = rules_address(own);

	return nft_elems_get(&n->own.routes, &key);
}

/* The reply of a port that another one is redirected to must pass conntrack. */
static bool is_plain_own_port(const struct net *n, const struct overlay_transit *t,
                              const struct transit_port *p)
{
	return p->outside == p->inside && has_own_route(n, t->own) &&
	       !net_own_remaps_to(n, t->own, p->inside);
}

int overlay_transit_enable(struct overlay *o, const struct overlay_transit *t, struct err *e)
{
	struct net *n = net_get(o, t->network);
	auto_netlink nl = NETLINK_INIT;
	struct static_nat_zone zone;
	struct link_info uplink;
	int link, found;

	if (!n || !t->nports || !may_cross(o, n))
		return 0;
	if (transit_follow_own(o, n, e) || netlink_open(&nl, n->netns, e) ||
	    (link = fdb_find_port(&nl, OVERLAY_BRIDGE_INDEX, t->mac, e)) < 0)
		return -1;
	if (link < OVERLAY_PORT_INDEX) /* it is on a leaf */
		return 0;
	found = link_find(&nl, OVERLAY_UPLINK, &uplink, e);
	if (found <= 0)
		return found ? -1 : err_set(e, ENODEV, "the uplink of network %s is gone", n->id);
	zone = zone_of(o, n);
	for (const struct transit_port *p = t->ports; p < t->ports + t->nports; p++) {
		const struct static_nat *known = port_get(n, t->ip, p->inside);
		struct static_nat m = { .outer = t->own,
			                .inner = t->own,
			                .outer_port = p->outside,
			                .inner_port = p->inside };

		if (is_own_port(t, p) ? !is_plain_own_port(n, t, p) : !known || known->link)
			continue;
		if (!is_own_port(t, p)) {
			m = *known;
			m.first_peer_port = TRANSIT_FIRST_PORT;
		}
		m.outer_mtu = (uint16_t)o->mtu;
		m.inner_mtu = (uint16_t)net_container_mtu(o, n);
		m.link = link;
		m.mac = t->mac;
		m.gateway = mac_of_ip(n->want.self.family ? n->want.self : n->want.gateway);
		m.uplink = uplink.mac;
		m.router = mac_of_ip(n->uplink_node);
		if (static_nat_add(&zone, &m, e))
			return -1;
		port_put(n, &m);
	}
	return 0;
}

/* The mapping of an ended container may have the address and port of its successor on another node.
 */
bool transit_serves(const struct net *n, const struct overlay_port *p)
{
	const struct static_nat *m =
		p->is_direct && p->proto == IPPROTO_TCP ? port_get(n, p->ip, p->port) : NULL;

	return m && is_published(m) && m->outer_port == p->host_port;
}

bool transit_strands(const struct net *n, const struct conntrack_flow *f)
{
	const struct static_nat *m = f->tcp ? port_get(n, f->answerer, f->answerer_port) : NULL;

	return m && is_published(m) && !ip_eq(f->dst, m->outer) &&
	       f->nat_port >= TRANSIT_FIRST_PORT && !cidr_has(n->want.subnet, f->nat_ip) &&
	       !has_own_route(n, f->nat_ip);
}

/* --- pool addresses --- */

static bool lost_its_address(const struct static_nat *m, const void *net)
{
	return !is_published(m) && !has_own_route(net, m->inner);
}

static struct ip ip_of_key(struct str key)
{
	struct ip ip = { .family = 4 };

	memcpy(ip.b, key.p, 4);
	return ip;
}

/* The pool addresses of a network's own containers are peers that conntrack sees. */
static int exempt_own(const struct overlay *o, struct net *n, struct err *e)
{
	const struct static_nat_zone zone = zone_of(o, n);
	auto_arena a = ARENA_INIT;
	struct strs gone = { 0 };

	for (struct map_entry it = { 0 }; map_next_entry(&n->transit.exempt, &it);)
		if (!map_get(&n->own.routes.by_key, it.key))
			strs_add(&a, &gone, arena_str(&a, it.key));
	for (size_t i = 0; i < gone.n; i++)
		if (static_nat_exempt(&zone, ip_of_key(gone.v[i]), false, NULL) == 0)
			map_del(&n->transit.exempt, gone.v[i]);
	for (struct map_entry it = { 0 }; map_next_entry(&n->own.routes.by_key, &it);) {
		if (it.key.n != 4 || map_get(&n->transit.exempt, it.key))
			continue;
		if (static_nat_exempt(&zone, ip_of_key(it.key), true, e))
			return -1;
		map_count_set(&n->transit.exempt, it.key, 1);
	}
	return 0;
}

int transit_follow_own(struct overlay *o, struct net *n, struct err *e)
{
	if (o->transit_map < 0)
		return 0;
	return ports_remove(o, n, lost_its_address, n, e) || exempt_own(o, n, e) ? -1 : 0;
}

/* --- guarding --- */

enum phase { UNTOLD, OPEN, CLOSING };

struct hand_over {
	struct conntrack_batch batch;
	struct map by_outer; /* struct static_nat */
	struct map told;     /* enum phase, by the peer and the outer end */
	bool corrects;       /* in the second pass */
	size_t closed;
	struct err failed;
};

static const struct static_nat *mapping_at(const struct hand_over *h, struct ip ip, uint16_t port)
{
	struct nft_tuple key = rules_target(ip, port);

	return map_get(&h->by_outer, str_make(key.b, key.n));
}

static bool is_news(struct hand_over *h, const struct conntrack_flow *f, struct conntrack_end peer,
                    const struct static_nat *m)
{
	enum phase now = conntrack_is_closing(f->tcp_state) ? CLOSING : OPEN, told;
	struct nft_tuple key = rules_target(peer.ip, peer.port);

	nft_add_ip(&key, m->outer);
	nft_add_port(&key, m->outer_port);
	told = (enum phase)map_count(&h->told, str_make(key.b, key.n));
	if (h->corrects)
		return told != UNTOLD && told != now;
	if (f->closed && ++h->closed > CLOSED_MAX)
		return false;
	map_count_set(&h->told, str_make(key.b, key.n), now);
	return true;
}

/* Conntrack need not know which end has opened an established connection. It must know of closed
 * ones too, for a FIN may come again. Unknown, that would be dropped, or its ACK would pass for a
 * connection from the container, which would keep that client's port out for hours. */
static bool track_in_network(void *hand_over, const struct conntrack_flow *f)
{
	struct hand_over *h = hand_over;
	const struct static_nat *m = mapping_at(h, f->answerer, f->answerer_port);
	struct conntrack_end peer = { f->nat_ip, f->nat_port };
	bool is_closing = conntrack_is_closing(f->tcp_state);

	if (!m) {
		m = mapping_at(h, f->src, f->sport);
		peer = (struct conntrack_end){ f->dst, f->dport };
	}
	if (!m || !f->tcp || !f->assured || (is_published(m) && peer.port < TRANSIT_FIRST_PORT))
		return false;
	if (!is_news(h, f, peer, m))
		return false;
	conntrack_batch_add(&h->batch,
	                    &(struct conntrack_tcp){
				    .client = peer,
				    .entrance = { m->outer, m->outer_port },
				    .server = { m->inner, m->inner_port },
				    .state = is_closing ? f->tcp_state : TCP_CONNTRACK_ESTABLISHED,
				    .timeout_s = is_closing ? f->timeout_s + 1 : HANDED_OVER_S },
	                    &h->failed);
	return false;
}

static bool is_among(struct range_set set, struct ip ip)
{
	const struct wide_range one = range_of_ip(ip);

	for (const struct wide_range *r = set.v; r < set.v + set.n; r++)
		if (memcmp(r->first, one.first, RANGE_BYTES) <= 0 &&
		    memcmp(one.first, r->last, RANGE_BYTES) <= 0)
			return true;
	return false;
}

static void hand_over_pass(struct overlay *o, struct net *n, struct hand_over *h)
{
	if (conntrack_batch_begin(&h->batch, n->netns, &h->failed))
		return;
	conntrack_forget(o->netns, track_in_network, h, &h->failed);
	conntrack_batch_end(&h->batch, &h->failed);
}

/* The mappings end first, so that no connection begins unseen while the table is read. One may end
 * between its reading and its writing, and a second pass corrects that. */
void transit_guard(struct overlay *o, struct net *n, struct range_set guarded)
{
	struct hand_over h = { 0 };
	struct static_nat *m;

	for (size_t at = 0; (m = map_next_value(&n->transit.ports, &at));) {
		struct nft_tuple key = rules_target(m->outer, m->outer_port);

		if (!m->link || !is_among(guarded, m->inner))
			continue;
		unmap(o, n, m);
		map_put(&h.by_outer, str_make(key.b, key.n), m);
	}
	if (h.by_outer.n)
		hand_over_pass(o, n, &h);
	h.corrects = true;
	if (h.told.n)
		hand_over_pass(o, n, &h);
	if (h.failed.code)
		log_failed("open connections of a guarded container may be cut", &h.failed);
	map_release(&h.by_outer);
	map_release(&h.told);
}

/* --- repairs, and the end --- */

struct census {
	struct map links; /* a sender's struct ip, followed by its link's index */
	struct plan_ports planned;
};

static struct str sender_key(struct nft_tuple *key, struct ip ip, int link)
{
	*key = rules_address(ip);
	nft_add_number(key, (uint32_t)link);
	return str_make(key->b, key->n);
}

/* A container that is starting has its ports planned before it has a link. */
static bool is_gone(const struct static_nat *m, const void *census)
{
	const struct census *c = census;
	struct nft_tuple key;

	if (map_get(&c->links, sender_key(&key, m->inner, m->link)))
		return false;
	return m->link || !is_still_published(&c->planned, m, m->outer);
}

int transit_sweep(struct overlay *o, struct net *n, const struct nft_pairs *senders, struct err *e)
{
	struct census c = { .planned = plan_ports_of(&o->planned, n->want.id) };
	int rc;

	if (!n->transit.ports.n || !o->ports_given)
		return 0;
	for (size_t i = 0; i < senders->n; i++) {
		struct nft_tuple key;
		struct ip ip;
		int link = rules_sender_read(&senders->v[i].key, &ip);

		map_count_set(&c.links, sender_key(&key, ip, link), 1);
		map_count_set(&c.links, sender_key(&key, ip, 0), 1);
	}
	rc = ports_remove(o, n, is_gone, &c, e);
	map_release(&c.links);
	return rc || (n->transit.ports.n && route_add_transit(o, n, e)) ? -1 : 0;
}

void transit_withdraw(struct overlay *o, struct net *n)
{
	const struct static_nat_zone zone = zone_of(o, n);
	struct static_nat *m;

	for (size_t at = 0; (m = map_next_value(&n->transit.ports, &at));)
		unmap(o, n, m);
	for (struct map_entry it = { 0 }; map_next_entry(&n->transit.exempt, &it);)
		static_nat_exempt(&zone, ip_of_key(it.key), false, NULL);
	map_release(&n->transit.exempt);
}

static bool always(const struct static_nat *m, const void *ctx)
{
	(void)m;
	(void)ctx;
	return true;
}

int transit_reset(struct overlay *o, struct net *n, struct err *e)
{
	transit_withdraw(o, n);
	return ports_remove(o, n, always, NULL, e);
}

void transit_release(struct net *n)
{
	for (struct map_entry it = { 0 }; map_next_entry(&n->transit.ports, &it);)
		free(it.val);
	map_release(&n->transit.ports);
	map_release(&n->transit.exempt);
}

/* --- the map, and what an earlier process has left --- */

static int map_open(struct overlay *o, uint32_t id, struct err *e)
{
	auto_fd map = static_nat_open(&id, e);

	if (map < 0 || path_write(o->dir, MAP_FILE, str_make(&id, sizeof id), 0600, false, e))
		return -1;
	o->transit_map = fd_take(&map);
	return 0;
}

int transit_zone(struct overlay *o, const struct net *n, struct static_nat_zone *out, struct err *e)
{
	if (o->transit_map < 0 && map_open(o, 0, e))
		return -1;
	*out = zone_of(o, n);
	return 0;
}

int transit_remove(struct overlay *o, struct err *e)
{
	fd_close(&o->transit_map);
	if (unlinkat(o->dir, MAP_FILE, 0) && errno != ENOENT)
		return err_sys(e, "remove netns/" MAP_FILE);
	return 0;
}

static int elements_recall(struct net *n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct nft_pairs found;

	if (table_use(n, e) || nft_list(&n->nft, &a, RULES_TRANSIT_OUT, &found, e))
		return -1;
	for (const struct nft_pair *p = found.v; p < found.v + found.n; p++) {
		struct static_nat m = { 0 };

		rules_target_read(p->key.b + sizeof(uint32_t), &m.inner, &m.inner_port);
		rules_target_read(p->data.b, &m.outer, &m.outer_port);
		port_put(n, &m);
	}
	return 0;
}

static bool mapping_recall(void *overlay, uint32_t zone, const struct static_nat *m)
{
	struct overlay *o = overlay;

	for (struct net *n = o->net; n < o->net + o->nnet; n++) {
		if (!n->present || zone_of(o, n).id != zone)
			continue;
		if (m->link)
			port_put(n, m);
		else
			map_count_set(&n->transit.exempt, str_make(m->inner.b, 4), 1);
		return true;
	}
	return false;
}

/* Without a network the file may be of an earlier boot, and its number that of another's map. */
int transit_take_over(struct overlay *o, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str found;
	uint32_t id;

	if (!o->nnet || path_read(&a, o->dir, MAP_FILE, sizeof id, &found, NULL) ||
	    found.n != sizeof id)
		return 0;
	for (struct net *n = o->net; n < o->net + o->nnet; n++)
		if (n->present && elements_recall(n, e))
			return -1;
	memcpy(&id, found.p, sizeof id);
	if (map_open(o, id, NULL) == 0)
		static_nat_each(o->transit_map, OVERLAY_UPLINK_INDEX, mapping_recall, o);
	return 0;
}
