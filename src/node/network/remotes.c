/* What a node does about containers and ports on other nodes, and whose turn it is: that, and the making of networks, are shared out among accounts
 * (docs/limits.md, "Fair shares"). */
#include "node/network/group_networks.h"
#include "node/network/remotes.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/crypto/sha256.h"
#include "image/address.h"
#include "node/network/door.h"
#include "node/network/net.h"
#include "node/network/port_blocks.h"
#include "node/network/sync.h"
#include "node/report.h"
#include "store/service/routes.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

#define NEWS_COST 2                                   /* in a share, of each ms for what other nodes have: so a quarter of the time at most */

/* --- what is to be looked at ---------------------------------------------------------------------------- */

/* An account may have thousands of containers and a thousand networks, and change them all the time: it has a share of this process for each. */
struct turns {
	struct share making, telling;                 /* of networks; of where its containers are */
	struct map   changed;                         /* ids of containers to tell of */
	bool         untold, failed;                  /* untold: all of them are */
};

static struct turns *turns_of(struct node_role *n, struct str account)
{
	struct turns *turns = map_get(&n->turns, account);

	if (!turns && !(turns = calloc(1, sizeof *turns)))
		abort();
	map_put(&n->turns, account, turns);
	return turns;
}

/* False: not yet, and the scan comes again in time. */
static bool turn_has_come(struct node_role *n, const struct share *s)
{
	int64_t wait = share_next_ms(s) - clock_mono_ms();

	if (wait > 0)
		scan_within(n, wait);
	return wait <= 0;
}

/* `publisher`: a container, or an account for all of its. */
static void ports_changed(struct node_role *n, struct str publisher)
{
	if (!n->alone)
		map_put(&n->far_changed, publisher, n);
}

void net_changed(struct node_role *n, struct str account)
{
	if (n->alone)                                 /* nobody tells anything then */
		n->remotes_dirty = true;
	else
		turns_of(n, account)->untold = true;
}

static void container_changed(struct node_role *n, struct str account, struct str id)
{
	if (n->alone)
		n->remotes_dirty = true;
	else
		map_put(&turns_of(n, account)->changed, id, n);
}

static bool has_news(const struct turns *turns)
{
	return turns->untold || turns->changed.n;
}

bool net_is_behind(struct node_role *n, struct str account)
{
	struct str login;
	void *each;

	for (size_t at = 0; map_next(&n->turns, &at, &login, &each);)
		if ((!account.n || str_eq(login, account)) && has_news(each) && !((struct turns *)each)->failed)
			return true;
	return n->far_changed.n && (!account.n || map_get(&n->turns, account));
}

void net_event(struct node_role *n, const struct event *ev)
{
	struct str account = ev->account.n ? ev->account : ev->from; /* without: a node is on a network from now on; older builds do not say whose */
	const struct str *container = pairs_get(&ev->attributes, STR("container"));

	if (str_is(ev->type, "node") && !str_eq(ev->id, n->id)) {
		n->nodes_dirty |= !str_is(ev->action, "lost") && !str_is(ev->action, "up"); /* containers that move have their own events */
	} else if (!account.n || str_is(ev->type, "node")) {
		n->remotes_dirty = true;
	} else if (str_is(ev->type, "network")) {
		if (str_is(ev->action, "destroy"))
			net_gone(n, ev->id);
		if (container)
			container_changed(n, account, *container);
		else
			net_changed(n, account);
		ports_changed(n, container ? *container : account);
	} else if (str_is(ev->type, "container")) {
		bool placed = str_is(ev->action, "create") || str_is(ev->action, "start") || str_is(ev->action, "destroy");

		if (placed || (!n->alone && !str_starts(ev->action, STR("exec_"))))
			container_changed(n, account, ev->id);
		if (placed || str_is(ev->action, "die"))
			ports_changed(n, ev->id);
	}
}

/* Some 4 ms each. What goes wrong is found out by who needs the network. False: not yet. */
static bool made_in_turn(struct node_role *n, struct view_txn *t, struct str account, struct str id)
{
	struct share *share;
	struct err ignored;
	bool found, self;
	int64_t began;

	if (overlay_network_has(n->overlay, id))
		return true;
	share = &turns_of(n, account)->making;
	if (!turn_has_come(n, share))
		return false;
	began = clock_cpu_ms();
	net_ensure(n, t, account, id, &found, &self, &ignored);
	share_take(share, clock_cpu_ms() - began, clock_mono_ms());
	return true;
}

bool net_later(struct node_role *n, struct view_txn *t, const struct container *c)
{
	for (size_t i = 0; i < c->endpoints.n; i++)
		if (!made_in_turn(n, t, c->account, c->endpoints.v[i].network_id))
			return true;
	return firewall_later(n, t, c->account) || port_blocks_later(n, t, c);
}

/* --- containers on other nodes --------------------------------------------------------------------------- */

struct remotes { struct overlay_remote *v; size_t n; };

static int node_cmp(const void *a, const void *b)
{
	return str_cmp(((const struct node *)a)->id, ((const struct node *)b)->id);
}

static struct ip node_ip(const struct nodes *all, struct str id)
{
	struct node want = { .id = id }, *hit = all->n ? bsearch(&want, all->v, all->n, sizeof(want), node_cmp) : NULL;
	struct ip ip = { 0 };

	if (hit)
		address_ip(hit->address, &ip);
	return ip;
}

static void remotes_push(struct arena *a, struct remotes *r, struct str owner, struct overlay_remote one)
{
	memcpy(one.owner, owner.p, str_head(owner, sizeof one.owner).n);
	r->v = arena_more(a, r->v, r->n, sizeof one);
	r->v[r->n++] = one;
}

static void remotes_add(struct arena *a, struct remotes *r, struct str owner, const struct endpoint_settings *ep, struct ip node)
{
	struct overlay_remote one = { .node = node };

	if (!ip_parse(ep->ip, &one.ip) || !mac_parse(ep->mac, &one.mac))
		return;
	remotes_push(a, r, owner, one);
	for (size_t i = 0; i < ep->link_local.n; i++)
		remotes_add(a, r, owner, &(struct endpoint_settings){ .ip = ep->link_local.v[i], .mac = ep->mac }, node);
	if (ep->ip6.n) {                              /* the same place by its other address */
		struct endpoint_settings v6 = { .ip = ep->ip6, .mac = ep->mac };

		remotes_add(a, r, owner, &v6, node);
	}
}

/* Nodes have addresses of their own where they pass on published ports. */
static int nodes_of(struct node_role *n, struct view_txn *t, struct arena *a, const struct network *net, const struct nodes *nodes,
                    struct remotes *r, struct err *e)
{
	auto_records s = view_keys(t, key_prefix(a, "Z", net->id, STR_NONE), e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct endpoint_settings ep = { 0 };
		char text[MAC_TEXT_MAX];
		size_t first = r->n;
		struct str id = s.name, own = s.val;
		struct ip ip, node = node_ip(nodes, id);

		if (!str_cut(own, ' ', &ep.ip, &ep.ip6))
			ep.ip = own;
		if (str_eq(id, n->id) || !node.family || !ip_parse(ep.ip, &ip))
			continue;
		ep.mac = mac_format(mac_of_ip(ip), text);
		remotes_add(a, r, id, &ep, node);
		for (; first < r->n; first++)
			r->v[first].relay = true;
	}
	return 0;
}

/* Of each container no more than this: there may be thousands. */
struct placed { struct str id, node; struct endpoints_settings endpoints; };
struct places { struct placed *v; size_t n; };

static const struct field placed_fields[] = {         /* of container_fields */
	FIELD(1, placed, id, "id", 0),
	FIELD(4, placed, node, "node", 0),
	FIELD_LIST(13, placed, endpoints, "endpoints", 0, endpoint_settings_fields, struct endpoint_settings),
	FIELD_END
};

static void placed_add(struct arena *a, struct remotes *r, const struct placed *c, struct str network, struct ip node)
{
	for (size_t k = 0; k < c->endpoints.n; k++)
		if (str_eq(c->endpoints.v[k].network_id, network))
			remotes_add(a, r, c->id, &c->endpoints.v[k], node);
}

/* Of one network that is here: every container of its account (`all`) that has an address there and is on another node. */
static int remotes_of(struct node_role *n, struct view_txn *t, struct arena *a, const struct network *net, const struct places *all,
                      const struct nodes *nodes, struct err *e)
{
	struct remotes r = { 0 };

	for (size_t i = 0; i < all->n; i++) {
		struct ip node = node_ip(nodes, all->v[i].node);

		if (node.family && !str_eq(all->v[i].node, n->id))
			placed_add(a, &r, &all->v[i], net->id, node);
	}
	return nodes_of(n, t, a, net, nodes, &r, e) || overlay_remotes_set(n->overlay, net->id, r.v, r.n, e) ? -1 : 0;
}

static void self_done(void *ctx, const struct err *e, struct str payload)
{
	struct node_role *n = ctx;

	(void)payload;
	if (!e)
		return;                               /* its address comes with an event */
	log_failed("this node got no address in a network", e);
	n->far_again = true;
}

struct claim { struct ip on, to; uint16_t proto, port; }; /* without a gap: its bytes are a key */

static struct claim claim_of(const struct overlay_port *p)
{
	return (struct claim){ p->host_ip.family ? p->host_ip : (struct ip){ .family = p->ip.family }, p->ip, p->proto, p->host_port };
}

/* What a program of this machine listens on is its own: nobody takes it by publishing that port on another node, where it is free. */
static bool port_is_free(struct node_role *n, const struct claim *c)
{
	struct err e = { 0 };

	if (overlay_port_probe((uint8_t)c->proto, c->on, c->port, &e) == 0 || e.code == EADDRNOTAVAIL) /* then it waits for that address */
		return true;
	n->far_again = true;
	return false;
}

/* The ports that were passed on before. There may be thousands: whether they are still free is asked only when `anew`. */
struct had { struct map claims; bool anew; };

/* A connection that comes before its network knows where the container is would hang: new ports wait for their account's turn. */
static bool port_may_open(struct node_role *n, const struct had *had, struct str account, const struct overlay_port *p)
{
	const struct turns *turns = map_get(&n->turns, account);
	struct claim c = claim_of(p);

	if (map_get(&had->claims, str_make(&c, sizeof c)))
		return !had->anew || port_is_free(n, &c);
	if (!turns || !has_news(turns) || turn_has_come(n, &turns->telling))
		return port_is_free(n, &c);
	ports_changed(n, account);
	return false;
}

int net_reach(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e)
{
	const struct endpoint_settings *gw[] = { container_gateway(c), container_gateway6(c) };
	bool found, self;

	for (int i = 0; i < 2; i++) {
		if (!gw[i] || (i && gw[1] == gw[0]))
			continue;
		if (!made_in_turn(n, t, c->account, gw[i]->network_id)) {
			ports_changed(n, c->account);
			return 0;
		}
		if (net_ensure(n, t, c->account, gw[i]->network_id, &found, &self, e) || !found)
			return e->code ? -1 : 0;
		if (!self) {
			node_command(n, c->account, CMD_NETWORK_SELF, by_id_fields, &(struct by_id){ gw[i]->network_id }, self_done, n);
			return 0;
		}
	}
	if (firewall_prepare(n, t, c, e)) {
		n->far_again = true;
		return -1;
	}
	return 1;
}

/* A container elsewhere publishes ports: this node answers on them, too, from an address of its own in that network. */
static int far_container(struct node_role *n, struct view_txn *t, const struct had *had, const struct container *c, struct err *e)
{
	int reached = net_reach(n, t, c, e);

	if (reached <= 0)
		return reached;
	for (size_t i = 0; i < c->ports.n; i++) {
		struct overlay_port of_one[2];
		size_t count = net_ports_of(c, of_one, i);

		for (size_t k = 0; k < count; k++)
			if (port_may_open(n, had, c->account, &of_one[k])) {
				of_one[k].network = arena_str(&n->far_arena, of_one[k].network);
				n->far_ports = arena_more(&n->far_arena, n->far_ports, n->far_n, sizeof *n->far_ports);
				n->far_ports[n->far_n++] = of_one[k];
			}
	}
	return 0;
}

/* Who publishes is found by the ports in use. */
static void far_ports(struct node_role *n, struct view_txn *t, bool anew)
{
	struct had had = { .anew = anew };
	struct map seen = { 0 };
	auto_records s = view_keys(t, STR("P/"), NULL);
	struct str account;
	struct err e;

	if (s.failed)
		return;
	for (size_t i = 0; i < n->far_n; i++) {
		struct claim c = claim_of(&n->far_ports[i]);

		map_put(&had.claims, str_make(&c, sizeof c), n);
	}
	arena_release(&n->far_arena);
	n->far_ports = NULL;
	n->far_n = 0;
	n->far_again = false;
	n->ports_dirty = true;
	while (view_keys_next(&s)) {
		struct str id = s.val;
		auto_arena a = ARENA_INIT;
		struct container c = { 0 };

		if (map_get(&seen, id))
			continue;
		map_put(&seen, id, n);
		e.code = 0;
		if (view_get_raw(t, &a, key_make(&a, "C", id, STR_NONE, STR_NONE), &account, &e) != 1 ||
		    view_get(t, &a, key_make(&a, "c", account, id, STR_NONE), container_published_fields, &c, &e) != 1 || str_eq(c.node, n->id))
			continue;
		if (c.suspended)                      /* its ports are only kept for it */
			continue;
		if (far_container(n, t, &had, &c, &e))
			log_failed("a port that is published elsewhere does not answer here", &e, L("id", id));
	}
	map_release(&seen);
	map_release(&had.claims);
}

/* Have published ports come or gone, or has one changed that has some? The others' are where they were. */
static bool ports_concerned(struct node_role *n, struct view_txn *t)
{
	unsigned char now[32];
	auto_arena a = ARENA_INIT;
	auto_records s = view_keys(t, STR("P/"), NULL);
	struct str account, last = STR_NONE;
	struct map seen = { 0 };
	struct sha256 all;
	struct err e;
	bool concerned;

	if (s.failed)
		return true;
	sha256_init(&all);
	for (concerned = false; view_keys_next(&s);) {
		struct str id = s.val;

		sha256_add(&all, s.key.p, s.key.n);
		if (str_eq(id, last))                 /* a range of ports has one holder */
			continue;
		last = id;
		sha256_add(&all, id.p, id.n);
		if (!concerned && !map_put(&seen, id, n))
			concerned = map_get(&n->far_changed, id) ||
				    (view_get_raw(t, &a, key_make(&a, "C", id, STR_NONE, STR_NONE), &account, &e) == 1 && map_get(&n->far_changed, account));
	}
	map_release(&seen);
	sha256_end(&all, now);
	concerned = concerned || memcmp(now, n->far_seen, sizeof now);
	memcpy(n->far_seen, now, sizeof now);
	return concerned;
}

/* The account's networks that are here. One that fails keeps no other from being told. */
static int networks_tell(struct node_role *n, struct view_txn *t, struct str account, const struct nodes *nodes, struct err *e)
{
	struct { struct network *v; size_t n; } all = { 0 };
	struct places places = { 0 };
	auto_arena a = ARENA_INIT;
	bool read = false;
	int rc = 0;

	if (view_list(t, &a, key_prefix(&a, "N", account, STR_NONE), network_brief_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		auto_arena work = ARENA_INIT;

		if (!all.v[i].vni || !overlay_network_ensured(n->overlay, all.v[i].id))
			continue;
		if (!read && view_list(t, &a, key_prefix(&a, "c", account, STR_NONE), placed_fields, sizeof(*places.v), &places, e))
			return -1;
		read = true;
		rc |= remotes_of(n, t, &work, &all.v[i], &places, nodes, e);
	}
	return rc;
}

/* A container that has changed, and its node's address: none when it is here, or gone. */
struct change { struct placed c; struct ip node; };

static int change_read(struct node_role *n, struct view_txn *t, struct arena *a, struct str account, struct str id, struct change *out,
                       struct err *e)
{
	struct node host = { 0 };

	if (view_get(t, a, key_make(a, "c", account, id, STR_NONE), placed_fields, &out->c, e) < 0)
		return -1;
	out->c.id = id;
	if (!out->c.node.n || str_eq(out->c.node, n->id))
		return 0;
	if (view_get(t, a, key_make(a, "d", out->c.node, STR_NONE, STR_NONE), node_fields, &host, e) < 0)
		return -1;
	address_ip(host.address, &out->node);
	return 0;
}

/* Only of the containers that have changed. False: a network needs them all. */
static bool changes_tell(struct node_role *n, struct view_txn *t, struct str account, const struct map *changed)
{
	struct { struct network *v; size_t n; } all = { 0 };
	auto_arena a = ARENA_INIT;
	struct change *changes = arena_new_n(&a, struct change, changed->n);
	size_t count = 0;
	struct err e;
	struct str id;
	void *ignored;

	if (view_list(t, &a, key_prefix(&a, "N", account, STR_NONE), network_brief_fields, sizeof(*all.v), &all, &e))
		return false;
	for (size_t i = 0; i < all.n; i++) {
		auto_arena work = ARENA_INIT;
		struct remotes r = { 0 };

		if (!all.v[i].vni || !overlay_network_ensured(n->overlay, all.v[i].id))
			continue;
		for (size_t at = 0; count < changed->n && map_next(changed, &at, &id, &ignored);)
			if (change_read(n, t, &a, account, id, &changes[count++], &e))
				return false;
		for (const struct change *k = changes; k < changes + count; k++) {
			remotes_push(&work, &r, k->c.id, (struct overlay_remote){ 0 });
			placed_add(&work, &r, &k->c, all.v[i].id, k->node);
		}
		if (overlay_remotes_change(n->overlay, all.v[i].id, r.v, r.n, &e))
			return false;
	}
	return true;
}

struct node_ips { struct overlay_node_ip *v; size_t n; struct strs texts; struct str own; bool doors; struct group_networks groups; }; /* texts: of the other nodes */

static void node_ips_add(struct arena *a, struct node_ips *all, const struct node *of, struct str text, bool peer)
{
	struct bound store = listeners_find(&of->listeners, "manta");
	bool own = str_eq(of->id, all->own);
	struct ip ip;

	if (!ip_parse(text, &ip))
		return;
	ARENA_APPEND(a, all, (struct overlay_node_ip){ ip, peer, bound_covers(store, ip) ? store.port : 0, all->doors && !of->worker, own,
		peer ? group_number(&all->groups, of) : 0 });
	if (!own)
		strs_add(a, &all->texts, text);
}

/* Networks need all their entries anew only if a node has left or has another address, not for one that joins. */
static void addresses_compare(struct node_role *n, struct arena *a, const struct nodes *nodes)
{
	struct map now = { 0 };
	size_t kept = 0;

	for (size_t i = 0; i < nodes->n; i++) {
		struct str pair = arena_printf(a, "%.*s %.*s", STR_ARG(nodes->v[i].id), STR_ARG(nodes->v[i].address));

		map_put(&now, pair, n);
		kept += map_get(&n->node_addresses, pair) != NULL;
	}
	n->remotes_dirty |= kept < n->node_addresses.n;
	map_release(&n->node_addresses);
	n->node_addresses = now;
}

/* The firewall, and what goes out for accounts, hear of them whenever they are read: none has a container here before it may send. */
static bool nodes_read(struct node_role *n, struct view_txn *t, struct arena *a, struct nodes *nodes)
{
	struct node_ips all = { .own = n->id, .doors = door_is_on_managers(t) };
	struct node self = { 0 };
	struct ip floating;
	struct err e;

	if (view_list(t, a, STR("d/"), node_fields, sizeof(*nodes->v), nodes, &e) || group_networks_read(t, a, nodes, &all.groups, &e) ||
	    view_get(t, a, key_make(a, KEY_NODE, n->id), node_fields, &self, &e) < 0)
		return false;
	addresses_compare(n, a, nodes);
	for (size_t i = 0; i < nodes->n; i++) {
		const struct node *other = &nodes->v[i];
		struct strs ips = node_believed_ips(a, &self, other);
		struct str host, port;

		if (host_port_cut(other->address, &host, &port))
			node_ips_add(a, &all, other, host, true);
		for (size_t k = 0; k < ips.n; k++)
			node_ips_add(a, &all, other, ips.v[k], false);
	}
	if (door_floating_address(t, &floating))
		ARENA_APPEND(a, &all, (struct overlay_node_ip){ .ip = floating, .door = true, .own = true });
	address_nodes_set(all.texts);
	if (overlay_nodes_set(n->overlay, all.v, all.n, all.groups.vnis.v, all.groups.vnis.n, &e))
		log_failed("the firewall does not know the other nodes", &e);
	return true;
}

/* What fails is tried again with each look at the state, and logged once. `nodes`, in `a`, are read when first needed. */
static void account_tell(struct node_role *n, struct view_txn *t, struct str account, struct turns *turns, struct arena *a,
                         struct nodes *nodes)
{
	int64_t began = clock_cpu_ms();
	struct err e;

	turns->untold = turns->untold || !changes_tell(n, t, account, &turns->changed);
	map_release(&turns->changed);
	if (turns->untold && (nodes->n || nodes_read(n, t, a, nodes))) {
		turns->untold = networks_tell(n, t, account, nodes, &e);
		if (turns->untold && !turns->failed)
			log_failed("containers on other nodes cannot be reached", &e, L("account", account));
		turns->failed = turns->untold;
	}
	share_take(&turns->telling, NEWS_COST * (clock_cpu_ms() - began), clock_mono_ms());
}

/* Those whose turn it is. Returns the processor time of that, in ms. */
static int64_t accounts_tell(struct node_role *n, struct view_txn *t)
{
	int64_t began = clock_cpu_ms();
	auto_arena a = ARENA_INIT;
	struct nodes nodes = { 0 };
	struct str account;
	void *each;

	for (size_t at = 0; map_next(&n->turns, &at, &account, &each);) {
		struct turns *turns = each;

		if (has_news(turns) && turn_has_come(n, &turns->telling))
			account_tell(n, t, account, turns, &a, &nodes);
		if (!has_news(turns) && turns->telling.due_ms <= clock_mono_ms() && turns->making.due_ms <= clock_mono_ms())
			free(map_del(&n->turns, account));
	}
	return clock_cpu_ms() - began;
}

static int all_changed(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct pairs owners;

	if (net_owners(n, t, &a, &owners))
		return -1;
	for (size_t i = 0; i < owners.n; i++)
		net_changed(n, owners.v[i].val);
	return 0;
}

/* The ports of all accounts are one list, and have one share. */
void net_remotes(struct node_role *n, struct view_txn *t)
{
	bool every = n->remotes_dirty || n->nodes_dirty, concerned;
	auto_arena a = ARENA_INIT;
	int64_t began, others;

	if (every && n->overlay)                      /* also when it is alone: it may not always have been */
		nodes_read(n, t, &a, &(struct nodes){ 0 });
	if ((!every && !n->turns.n && !n->far_changed.n) || n->alone || !n->overlay || (n->remotes_dirty && all_changed(n, t)))
		return;
	n->remotes_dirty = n->nodes_dirty = false;
	if (!every && (!n->far_changed.n || !turn_has_come(n, &n->far_share))) {
		accounts_tell(n, t);
		return;
	}
	began = clock_cpu_ms();
	concerned = ports_concerned(n, t);
	map_release(&n->far_changed);
	if (concerned || every)
		far_ports(n, t, every);               /* first: it makes networks */
	others = accounts_tell(n, t);
	life_ports(n);
	share_take(&n->far_share, NEWS_COST * (clock_cpu_ms() - began - others), clock_mono_ms());
}

bool address_ip(struct str address, struct ip *ip)
{
	struct str host, port;

	return host_port_cut(address, &host, &port) && ip_parse(host, ip);
}
