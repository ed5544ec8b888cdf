/* The own addresses of this node's containers. A start probes for the address and routes it at
 * once; it is announced only after no other machine has replied. While the leader is out of reach
 * nothing is restored or announced here: the watchdog takes over (role/watchdog_addresses.h). */
#include "node/network/sync.h"

#include "base/backoff.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/map_values.h"
#include "node/network/lans.h"
#include "os/net/events.h"
#include "overlay/arp_reader.h"
#include "overlay/own.h"
#include "sched/watch.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#define TICK_MS         1000
#define SURVEY_TICK_MS  50
#define REPAIR_MS       20000
#define ANNOUNCE_MAX_MS 30000
#define START_WAIT_NS   500000 /* a round trip on a wired LAN */
#define RECHECK_WAIT_NS 50000000

enum claim_state {
	PROBING,
	HELD,
	TAKEN, /* by another machine; the leader does not know yet */
	GIVEN_UP,
};

struct claim {
	char container[65], pool[65]; /* no container: a service's */
	struct ip ip[2];
	int64_t epoch;
	enum claim_state state;
	struct mac taken_by;
	int64_t announce_ms, interval_ms;
};

static struct {
	struct node_role *n;
	struct lans lans;
	struct arp_reader reader;
	struct map claims; /* struct ip (IPv4) -> struct claim */
	struct loop_timer timer;
	int64_t repair_ms;
	struct loop_watch rules; /* while there are pools */
	const struct floating *floating;
	size_t nfloating;
	size_t proxies; /* wanted at the last update */
} self;

static struct str key_of(const struct ip *ip)
{
	return str_make(ip, sizeof *ip);
}

static struct served_pool *pool_of(const struct claim *c)
{
	struct served_pool *p = map_get(&self.lans.pools, str_of(c->pool));

	return p && !p->problem.code ? p : NULL;
}

static bool runs_here(const struct local *l)
{
	return l && (l->phase == STARTING || l->phase == RUNNING) && str_eq(l->rec.node, l->n->id);
}

static bool leader_in_reach(const struct node_role *n)
{
	return n->alone || clock_boot_ms() < n->lease.until_ms - LEASE_MS + HEARTBEAT_AFTER_MS;
}

static void tick_within(int64_t ms)
{
	if (!self.timer.slot || clock_mono_ms() + ms < self.timer.at_ms)
		loop_after(&self.n->loop, &self.timer, ms);
}

static struct claim *claim_add(struct str container, const struct own_address *own,
                               enum claim_state state)
{
	struct claim *c = or_die(calloc(1, sizeof *c));

	snprintf(c->container, sizeof c->container, "%.*s", STR_ARG(container));
	snprintf(c->pool, sizeof c->pool, "%.*s", STR_ARG(own->pool));
	ip_parse(own->ip, &c->ip[0]);
	if (own->ip6.n)
		ip_parse(own->ip6, &c->ip[1]);
	c->epoch = own->epoch;
	c->state = state;
	c->announce_ms = clock_mono_ms() + PROBE_WAIT_MS;
	c->interval_ms = TICK_MS;
	free(map_put(&self.claims, key_of(c->ip), c));
	tick_within(PROBE_WAIT_MS);
	return c;
}

/* --- the kernel --- */

static struct overlay_own route_of(struct arena *a, const struct container *c,
                                   const struct endpoint_settings *gateway, struct ip ip)
{
	struct overlay_own own = { .network = gateway->network_id, .ip = ip };

	ip_parse(ip.family == 6 ? gateway->ip6 : gateway->ip, &own.via);
	own.all_open = c->is_system;
	own.ports = arena_new_n(a, struct own_port, c->ports.n);
	for (const struct published_port *p = c->ports.v; p < c->ports.v + c->ports.n; p++) {
		if (p->own && (ip.family == 6 ? !p->v4_only : !p->host_ip.n))
			own.ports[own.nports++] = (struct own_port){
				.proto = str_is(p->proto, "udp") ? IPPROTO_UDP : IPPROTO_TCP,
				.outside = (uint16_t)p->host_port,
				.inside = (uint16_t)p->container_port,
			};
	}
	return own;
}

struct plan {
	struct overlay_own *routes;
	size_t nroutes;
	struct neigh_infos proxies;
};

static void plan_claim(struct arena *a, struct plan *plan, const struct claim *c,
                       const struct container *rec)
{
	const struct endpoint_settings *gateway[] = { container_gateway(rec),
		                                      container_gateway6(rec) };
	const struct served_pool *p = pool_of(c);

	for (int f = 0; f < 2; f++) {
		if (!gateway[f] || !c->ip[f].family)
			continue;
		plan->routes[plan->nroutes++] = route_of(a, rec, gateway[f], c->ip[f]);
		if (p && !p->lan.local)
			plan->proxies.v[plan->proxies.n++] =
				(struct neigh_info){ .index = p->lan.link.index, .ip = c->ip[f] };
	}
}

/* NULL: the claim is not, or no longer, a service's. */
static const struct floating *floating_of(const struct claim *c)
{
	struct ip ip;

	for (size_t i = 0; !c->container[0] && !self.n->stopping && i < self.nfloating; i++)
		if (ip_parse(self.floating[i].own.ip, &ip) && ip_eq(ip, c->ip[0]))
			return &self.floating[i];
	return NULL;
}

static bool announces_floating(const struct claim *c)
{
	const struct floating *f = floating_of(c);

	return f && !f->moved_ms;
}

/* No port is open: those of the service are redirected before that is asked. */
static void plan_floating(struct plan *plan, const struct claim *c)
{
	const struct served_pool *p = pool_of(c);

	plan->routes[plan->nroutes++] =
		(struct overlay_own){ .network = floating_of(c)->network, .ip = c->ip[0] };
	if (p && !p->lan.local && announces_floating(c))
		plan->proxies.v[plan->proxies.n++] =
			(struct neigh_info){ .index = p->lan.link.index, .ip = c->ip[0] };
}

/* Also that of the last run of `restarting`, which may have had another address. */
static void drop_ended(const struct local *restarting)
{
	struct claim *c;

	for (size_t at = 0; (c = map_next_value(&self.claims, &at));) {
		const struct local *l = map_get(&self.n->locals, str_of(c->container));

		if (!floating_of(c) && (l == restarting || !runs_here(l)))
			free(map_del(&self.claims, key_of(c->ip)));
	}
}

static struct plan plan_all(struct arena *a)
{
	struct plan plan = {
		.routes = arena_new_n(a, struct overlay_own, 2 * self.claims.n),
		.proxies.v = arena_new_n(a, struct neigh_info, 2 * self.claims.n),
	};
	const struct claim *c;

	drop_ended(NULL);
	for (size_t at = 0; (c = map_next_value(&self.claims, &at));) {
		const struct local *l = map_get(&self.n->locals, str_of(c->container));

		if (c->state != PROBING && c->state != HELD)
			continue;
		if (l)
			plan_claim(a, &plan, c, &l->rec);
		else
			plan_floating(&plan, c);
	}
	return plan;
}

static int set_routes(bool repair, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct plan plan = plan_all(&a);

	if (plan.proxies.n < self.proxies && lan_proxies_set(&plan.proxies, false, e) < 0)
		return -1;
	self.proxies = plan.proxies.n;
	return overlay_own_set(self.n->overlay, plan.routes, plan.nroutes, repair, e);
}

/* Returns how many were missing, or -1. */
static int set_proxies(struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct plan plan = plan_all(&a);

	return lan_proxies_set(&plan.proxies, true, e);
}

/* --- the LAN --- */

/* An address that a node has for itself is marked as foreign by that node, and stays so. */
static bool is_conflict(struct view_txn *t, const struct served_pool *p, const struct arp_event *ev)
{
	return !lan_is_of_node(t, p, ev->mac) || lan_is_foreign(t, p, ev->ip);
}

static void listen_to_lan(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct arp_events heard = arp_reader_read(&self.reader, &a, self.lans.arp);

	for (size_t i = 0; i < heard.n; i++) {
		struct arp_event ev = heard.v[i];
		struct claim *c = map_get(&self.claims, key_of(&ev.ip));
		const struct served_pool *p = c ? pool_of(c) : NULL;

		if (ev.kind == ARP_TAKEN)
			lans_heard(&self.lans, &ev);
		if (!p || ev.link != p->lan.link.index)
			continue;
		if (ev.kind == ARP_TAKEN && c->state == PROBING && is_conflict(t, p, &ev)) {
			c->state = TAKEN;
			c->taken_by = ev.mac;
		} else if (ev.kind == ARP_CLAIM && c->state == HELD && ev.epoch < c->epoch) {
			c->announce_ms = 0; /* a stale node, or a machine that wants the address */
			c->interval_ms = TICK_MS;
		}
	}
}

static void announce(struct claim *c, const struct local *l, const struct lan *lan)
{
	for (int f = 0; f < 2 && !lan->local; f++)
		if (l ? container_own_ip(&l->rec, f).n : c->ip[f].family)
			arp_announce(self.lans.arp, &lan->link, c->ip[f], c->epoch);
	c->state = HELD;
	c->announce_ms = clock_mono_ms() + c->interval_ms;
	c->interval_ms = backoff(c->interval_ms, 1, ANNOUNCE_MAX_MS);
}

static void advance_claims(bool announce_all)
{
	struct claim *c;

	for (size_t at = 0; (c = map_next_value(&self.claims, &at));) {
		const struct local *l = map_get(&self.n->locals, str_of(c->container));
		const struct served_pool *p = pool_of(c);
		int64_t wait =
			announce_all && c->state == HELD ? 0 : c->announce_ms - clock_mono_ms();

		if (!p || (!l && !announces_floating(c)) || c->state == GIVEN_UP ||
		    (c->state == TAKEN && l && l->phase != RUNNING))
			continue;
		if (c->state == TAKEN) {
			lan_report_foreign(self.n, &self.lans, p, c->ip[0], &c->taken_by);
			c->state = GIVEN_UP;
		} else if (wait <= 0) {
			announce(c, l, &p->lan);
		} else if (c->state == PROBING) {
			tick_within(wait);
		}
	}
}

/* --- keeping it so --- */

static void repair_now(void)
{
	self.repair_ms = 0;
	tick_within(0);
}

/* systemd-networkd deletes foreign rules and routes whenever it configures a link. */
static void on_rule_events(struct loop_watch *w, uint32_t events)
{
	(void)events;
	if (net_events_read(w->fd) & NET_RULE_DELETED)
		repair_now();
}

static int watch_rules(struct err *e)
{
	if (self.rules.added && !self.lans.pools.n) {
		loop_remove(&self.n->loop, &self.rules);
		close(self.rules.fd);
	}
	if (self.rules.added || !self.lans.pools.n)
		return 0;
	auto_fd fd = net_events_routing_rules(e);

	self.rules = (struct loop_watch){ .fd = fd, .ready = on_rule_events };
	if (fd < 0 || loop_add(&self.n->loop, &self.rules, EPOLLIN, e))
		return -1;
	fd_take(&fd);
	return 0;
}

void addresses_repair_tables(void)
{
	if (self.lans.pools.n && !lans_present(self.n->overlay))
		repair_now();
}

/* The kernel drops a link's proxy entries when it loses its carrier. */
static int maintain(struct view_txn *t, struct err *e)
{
	bool repair = clock_mono_ms() >= self.repair_ms;
	int missing;

	if (repair)
		self.repair_ms = clock_mono_ms() + REPAIR_MS;
	if (self.lans.pools.n)
		listen_to_lan(t);
	else
		arp_reader_stop(&self.reader);
	if (lans_update(self.n, &self.lans, t, repair, e) || watch_rules(e))
		return -1;
	if (self.lans.surveying)
		tick_within(SURVEY_TICK_MS);
	if (!leader_in_reach(self.n) && self.claims.n)
		return set_routes(false, e);
	missing = set_proxies(e);
	advance_claims(missing > 0);
	return set_routes(repair || missing > 0, e) || missing < 0 ? -1 : 0;
}

static void tick(struct loop_timer *timer)
{
	auto_view t = { 0 };
	struct err e;

	(void)timer;
	if (self.lans.pools.n)
		tick_within(TICK_MS);
	if (view_begin(self.n->view, &t, &e) || maintain(&t, &e))
		log_failed("own addresses could not be maintained", &e);
}

/* The node that had the address before may have answered for it a moment ago, so there is no probe.
 */
static void claim_floating(void)
{
	for (size_t i = 0; !self.n->stopping && i < self.nfloating; i++) {
		const struct own_address *own = &self.floating[i].own;
		struct ip ip = { 0 };
		struct claim *c =
			ip_parse(own->ip, &ip) ? map_get(&self.claims, key_of(&ip)) : NULL;

		if (self.floating[i].moved_ms || (c && c->epoch >= own->epoch))
			continue;
		claim_add(STR(""), own, HELD)->announce_ms = 0;
		tick_within(0);
	}
}

/* The containers that ran before this process began. */
static void adopt(struct view_txn *t)
{
	const struct local *l;

	for (size_t at = 0; (l = map_next_value(&self.n->locals, &at));) {
		const struct served_pool *p = map_get(&self.lans.pools, l->rec.own.pool);
		struct claim *c = p && runs_here(l) ? claim_add(l->id, &l->rec.own, HELD) : NULL;

		if (c && lan_is_foreign(t, p, c->ip[0]))
			c->state = GIVEN_UP;
	}
}

static int follow_pools(struct node_role *n, struct view_txn *t, struct err *e)
{
	if (lans_load(n, &self.lans, n->stopping && !self.claims.n ? NULL : t, e))
		return -1;
	if (!self.n) {
		self.n = n;
		self.timer.fire = tick;
		self.lans.arp = -1;
		self.reader = (struct arp_reader){ .uid = n->sender_uid, .timeout_ms = TICK_MS };
		self.lans.changed |= lans_present(n->overlay);
		adopt(t);
		claim_floating();
	}
	if (!self.lans.changed)
		return 0;
	tick_within(TICK_MS);
	return maintain(t, e);
}

/* --- services --- */

void addresses_float(struct node_role *n, const struct floating *v, size_t count)
{
	n->watchdog.dirty |= count || self.nfloating;
	self.floating = v;
	self.nfloating = count;
}

size_t addresses_floating(const struct floating **out)
{
	*out = self.floating;
	return self.nfloating;
}

void addresses_sync(struct node_role *n)
{
	auto_view t = { 0 };
	struct err e;

	if (!n->settled)
		return;
	if (self.n)
		claim_floating();
	if (self.claims.n && set_routes(false, &e))
		log_failed("own addresses could not be routed", &e);
	if (view_begin(n->view, &t, &e) || follow_pools(n, &t, &e))
		log_failed("address pools could not be read", &e);
}

/* --- a start --- */

static void await_reply(struct view_txn *t, const struct claim *c, int64_t deadline_ns)
{
	struct pollfd readable = { .fd = self.lans.arp, .events = POLLIN };
	int64_t left;

	do {
		listen_to_lan(t);
		left = deadline_ns - clock_mono_ns();
	} while (c->state == PROBING && left > 0 &&
	         ppoll(&readable, 1, &(struct timespec){ .tv_nsec = left }, NULL) > 0);
}

static int refuse_taken(struct claim *c, const struct served_pool *p, const struct own_address *own,
                        struct err *e)
{
	char mac[MAC_TEXT_MAX];

	lan_report_foreign(self.n, &self.lans, p, c->ip[0], &c->taken_by);
	c->state = GIVEN_UP;
	return err_set(e, EADDRINUSE,
	               "address %.*s is in use by another machine on the LAN (%s); %s",
	               STR_ARG(own->ip), mac_format(c->taken_by, mac).p,
	               own->named ? "choose another one" : "try again to get another one");
}

static int answer_for(const struct claim *c, const struct container *rec, int link, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;

	if (netlink_open(&nl, -1, e))
		return -1;
	for (int f = 0; f < 2; f++)
		if (container_own_ip(rec, f).n)
			neigh_proxy_add(&nl, link, c->ip[f]);
	return netlink_commit(&nl, e);
}

int address_claim(struct local *l, struct view_txn *t, struct err *e)
{
	const struct served_pool *p;
	int64_t deadline_ns;
	struct claim *c;
	bool foreign;

	if (!l->rec.own.pool.n)
		return 0;
	if (follow_pools(l->n, t, e))
		return -1;
	p = map_get(&self.lans.pools, l->rec.own.pool);
	if (!p)
		return err_set(e, ENOENT, "this node does not serve address pool %.*s",
		               STR_ARG(l->rec.own.pool));
	l->n->watchdog.dirty = true;
	drop_ended(l);
	listen_to_lan(t);
	c = claim_add(l->id, &l->rec.own, PROBING);
	/* After a boot the link may still be coming up. The address answers when it has. */
	if (p->problem.code || p->lan.local)
		return set_routes(false, e);
	foreign = lan_is_foreign(t, p, c->ip[0]);
	deadline_ns = clock_mono_ns() + (foreign ? RECHECK_WAIT_NS : START_WAIT_NS);
	arp_probe(self.lans.arp, &p->lan.link, c->ip[0], c->epoch);
	if (set_routes(false, e))
		return -1;
	await_reply(t, c, deadline_ns);
	if (c->state == TAKEN)
		return refuse_taken(c, p, &l->rec.own, e);
	if (foreign)
		lan_report_foreign(l->n, &self.lans, p, c->ip[0], NULL);
	return answer_for(c, &l->rec, p->lan.link.index, e);
}
