/* Keeps this node's kernel as the endpoints of all services say (model/service/service_endpoint.h):
 * their addresses in the networks that are here, their published ports, and the pool addresses that
 * this node answers for. */
#include "node/network/sync.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/log.h"
#include "codec/rec.h"
#include "model/service/service_endpoint.h"
#include "node/network/connectivity.h"
#include "node/network/net.h"
#include "node/network/remotes.h"
#include "node/report.h"
#include "node/watchdog.h"
#include "overlay/balance.h"
#include "overlay/port_list.h"
#include "store/view_records.h"

#include <errno.h>
#include <netinet/in.h>

#define RETRY_MS    1000
#define HANDOVER_MS 60000 /* at least; the next sweep ends it */

/* What the endpoints mean for this node. */
struct plan {
	struct arena arena;
	struct map networks; /* id -> struct balanced_list */
	struct map owners;   /* network id -> struct str, the account */
	struct map open;     /* protocol and number of `ports` */
	struct overlay_port *ports;
	size_t nports;
	struct taken_ports taken;
	struct floating *floating;
	size_t nfloating;
};

static struct {
	struct plan plan;
	struct map failed; /* accounts with a network that could not be set */
	struct map asked;  /* networks in which this node has asked for an address */
	int64_t changed;   /* KEY_ENDPOINTS_CHANGED, as of `plan` */
	bool begun, behind, dirty, repair;
	struct share share;
} self;

struct planning {
	struct node_role *n;
	struct view_txn *t;
	struct plan *plan;
	struct arena *a; /* the plan's */
	const struct service_endpoint *s;
	struct arena scratch;     /* while `s` is planned */
	struct backends backends; /* of `s`; see backends_of() */
	bool backends_read;
	bool *usable;     /* by backend; NULL: not asked yet */
	struct err error; /* code 0: none */
};

/* They point into the transaction. */
static int backends_read(struct planning *p)
{
	const struct service_endpoint *s = p->s;
	struct str prefix = key_prefix(&p->scratch, KEY_TASK_SERVING, s->account, s->service);
	auto_records all = view_keys(p->t, prefix, &p->error);

	while (view_keys_next(&all)) {
		struct backend b = { 0 };

		if (rec_decode(&p->scratch, all.val, backend_fields, &b, &p->error))
			return -1;
		backend_relate(&b, s, s->template);
		ARENA_APPEND(&p->scratch, &p->backends, b);
	}
	return all.failed ? -1 : 0;
}

/* Read on first use, since most nodes lead to few of the services. */
static const struct backends *backends_of(struct planning *p)
{
	if (!p->backends_read && p->s->service.n && backends_read(p))
		p->backends.n = 0;
	p->backends_read = true;
	return &p->backends;
}

/* --- networks --- */

static void self_answered(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	if (e)
		log_failed("this node got no address in a network", e);
	self.dirty = true;
	scan_within(ctx, e ? RETRY_MS : 0);
}

/* False: it is not here yet, or this node lacks its own address there, which relaying needs. */
static bool network_ready(struct planning *p, struct str id)
{
	struct endpoint_settings ep = { .network_id = id };
	struct container user = { .account = p->s->account, .endpoints = { &ep, 1 } };
	bool found, has_self = false;
	struct err e;

	if (!overlay_network_has(p->n->overlay, id) && net_later(p->n, p->t, &user)) {
		self.dirty = true;
		return false;
	}
	if (net_ensure(p->n, p->t, p->s->account, id, &found, &has_self, &e)) {
		log_failed("a service's network could not be made", &e, L("network", id));
		return false;
	}
	if (!found || has_self)
		return found;
	if (!map_put(&self.asked, id, p->n))
		node_command(p->n, p->s->account, CMD_NETWORK_SELF, by_id_fields,
		             &(struct by_id){ id }, self_answered, p->n);
	self.dirty = true;
	return false;
}

/* Once the service's networks are here. This node filters what it sends to a guarded task, wherever
 * that runs. */
static void usable_find(struct planning *p)
{
	const struct backends *all = backends_of(p);
	bool filtered = firewall_is_in_use(p->t, p->s->account);

	p->usable = arena_new_n(&p->scratch, bool, all->n);
	for (size_t i = 0; i < all->n; i++) {
		const struct backend *b = &all->v[i];
		const struct container task = { .id = b->container,
			                        .account = p->s->account,
			                        .endpoints = b->endpoints };

		p->usable[i] = !filtered || firewall_prepare(p->n, p->t, &task, NULL) == 0;
	}
}

/* `port` NULL: the whole address. */
static void targets_list(struct planning *p, struct str network, const struct endpoint_port *port,
                         struct balanced *out)
{
	const struct backends *all = backends_of(p);

	if (!p->usable)
		usable_find(p);
	out->targets = arena_new_n(p->a, struct balance_target, all->n);
	for (size_t i = 0; i < all->n; i++) {
		const struct backend *b = &all->v[i];
		const struct endpoint_settings *ep = container_endpoint(
			&(struct container){ .endpoints = b->endpoints }, network);
		struct balance_target *to = &out->targets[out->n];

		if (!ep || (port && !b->enters) ||
		    (port && !port_is_ingress(&port->asked) && !str_eq(b->node, p->n->id)))
			continue;
		if (port)
			to->port = (uint16_t)(b->former ? port->former_target : port->asked.target);
		out->n += ip_parse(out->family == 6 ? ep->ip6 : ep->ip, &to->ip) && p->usable[i];
	}
}

static void balanced_add(struct planning *p, struct str network, struct balanced b)
{
	struct balanced_list *all = map_get(&p->plan->networks, network);

	if (!all) {
		all = arena_new(p->a, struct balanced_list);
		map_put(&p->plan->networks, network, all);
		map_put(&p->plan->owners, network, (void *)&p->s->account);
	}
	ARENA_APPEND(p->a, all, b);
}

static void plan_address(struct planning *p, struct str network, struct str address)
{
	struct balanced b = { .holds = p->s->holds };

	if (!ip_parse(address, &b.ip))
		return;
	b.family = b.ip.family;
	targets_list(p, network, NULL, &b);
	balanced_add(p, network, b);
}

/* --- published ports --- */

static bool taken_port_eq(const struct taken_port *a, const struct taken_port *b)
{
	return str_eq(a->service, b->service) && a->number == b->number && a->udp == b->udp;
}

/* Once for both IP families, which follow each other. */
static void taken_add(struct planning *p, const struct balanced *b)
{
	struct taken_port it = { p->s->account, p->s->service, b->port, b->proto == IPPROTO_UDP };
	struct taken_ports *all = &p->plan->taken;

	if (it.service.n && all->n < NODE_TAKEN_PORTS_MAX &&
	    !(all->n && taken_port_eq(&all->v[all->n - 1], &it)))
		ARENA_APPEND(p->a, all, it);
}

/* What a program of this machine listens on stays its own. */
static bool port_opens(struct planning *p, const struct balanced *b)
{
	const uint16_t id[] = { b->family, b->proto, b->port };
	struct str key = str_make(id, sizeof id);
	struct err e;

	if ((self.repair || !map_get(&self.plan.open, key)) &&
	    overlay_port_probe(b->proto, (struct ip){ .family = b->family }, b->port, &e) &&
	    e.code == EADDRINUSE) {
		if (!self.repair)
			log_failed("a service's port does not answer on this node", &e,
			           L("service", p->s->name));
		taken_add(p, b);
		return false;
	}
	map_put(&p->plan->open, key, p);
	return true;
}

/* The node sends the port into the network. Without a task it goes on to the gateway, which refuses
 * it. */
static void plan_port(struct planning *p, const struct endpoint_port *port, struct str gateway)
{
	struct plan *plan = p->plan;
	struct overlay_port on_node = {
		.network = p->s->entry.network_id,
		.proto = str_is(port->asked.protocol, "udp") ? IPPROTO_UDP : IPPROTO_TCP,
		.host_port = (uint16_t)port->number,
		.port = (uint16_t)port->number,
	};
	struct balanced b = { .proto = on_node.proto,
		              .port = on_node.port,
		              .copies = p->s->ports.n };

	if (!ip_parse(gateway, &on_node.ip))
		return;
	b.family = on_node.ip.family;
	if (port_is_on_nodes(p->s, port)) {
		if (!port_opens(p, &b))
			return;
		plan->ports = arena_more(p->a, plan->ports, plan->nports, sizeof on_node);
		plan->ports[plan->nports++] = on_node;
	} else if (b.family == 6 || !ip_parse(p->s->own.ip, &b.ip)) {
		return;
	}
	targets_list(p, on_node.network, port, &b);
	balanced_add(p, on_node.network, b);
}

/* After a move, clients send to the former announcer until their ARP caches have the new one. */
static bool forwards_pool_address(const struct planning *p, struct floating *out)
{
	int64_t now = clock_mono_ms();

	*out = (struct floating){ .network = p->s->entry.network_id, .own = p->s->own };
	if (str_eq(p->s->announcer, p->n->id))
		return true;
	for (size_t i = 0; i < self.plan.nfloating; i++)
		if (str_eq(self.plan.floating[i].own.ip, out->own.ip))
			out->moved_ms = self.plan.floating[i].moved_ms ?: now;
	return out->moved_ms && now < out->moved_ms + HANDOVER_MS;
}

static bool opens_here(struct planning *p, const struct endpoint_port *port, bool forwards)
{
	if (port_is_ingress(&port->asked))
		return !p->s->own.ip.n || forwards;
	return FIND_BY(backends_of(p), node, p->n->id);
}

static void plan_ports_of_service(struct planning *p)
{
	const struct service_endpoint *s = p->s;
	struct plan *plan = p->plan;
	struct floating floating;
	bool forwards = forwards_pool_address(p, &floating);
	bool ready =
		s->own.ip.n && network_ready(p, s->entry.network_id); /* to take over at once */

	for (const struct endpoint_port *port = s->ports.v; port < s->ports.v + s->ports.n;
	     port++) {
		if (!opens_here(p, port, forwards))
			continue;
		if (!ready && !network_ready(p, s->entry.network_id))
			return;
		ready = true;
		plan_port(p, port, s->entry.gateway);
		plan_port(p, port, s->entry.gateway6);
	}
	if (!ready || !forwards)
		return;
	plan_address(p, s->entry.network_id, s->own.ip);
	plan->floating = arena_more(p->a, plan->floating, plan->nfloating, sizeof *plan->floating);
	plan->floating[plan->nfloating++] = floating;
}

/* --- the whole --- */

static void plan_service(struct planning *p)
{
	p->backends = (struct backends){ 0 };
	p->backends_read = false;
	p->usable = NULL;
	plan_ports_of_service(p); /* first: it makes networks */
	for (size_t i = 0; i < p->s->vips.n; i++) {
		const struct endpoint_settings *vip = &p->s->vips.v[i];

		if (!overlay_network_has(p->n->overlay, vip->network_id))
			continue;
		network_ready(p, vip->network_id);
		plan_address(p, vip->network_id, vip->ip);
		plan_address(p, vip->network_id, vip->ip6);
	}
	arena_release(&p->scratch);
}

static void plan_release(struct plan *plan)
{
	map_release(&plan->networks);
	map_release(&plan->owners);
	map_release(&plan->open);
	arena_release(&plan->arena);
}

static int plan_make(struct node_role *n, struct view_txn *t, struct plan *plan, struct err *e)
{
	struct planning p = { .n = n, .t = t, .plan = plan, .a = &plan->arena };
	LIST_OF(struct service_endpoint) all = { 0 };

	if (view_list(t, p.a, STR(KEY_ENDPOINT "/"), service_endpoint_fields, sizeof *all.v, &all,
	              e))
		return -1;
	for (p.s = all.v; p.s < all.v + all.n; p.s++)
		plan_service(&p);
	return p.error.code ? err_set(e, p.error.code, "%s", p.error.msg) : 0;
}

/* One network that fails holds up no other. */
static void networks_set(struct node_role *n, const struct plan *plan)
{
	auto_arena a = ARENA_INIT;
	struct strs here = overlay_network_list(n->overlay, &a);
	bool logged = self.failed.n;
	struct err e;

	map_release(&self.failed);
	for (size_t i = 0; i < here.n; i++) {
		const struct balanced_list *all = map_get(&plan->networks, here.v[i]);
		const struct str *account = map_get(&plan->owners, here.v[i]);

		if (!overlay_balance_set(n->overlay, here.v[i], all ?: &(struct balanced_list){ 0 },
		                         self.repair, &e))
			continue;
		if (!logged)
			log_failed("service addresses could not be set", &e);
		map_put(&self.failed, account ? *account : here.v[i], n);
		self.dirty = true;
		scan_within(n, RETRY_MS);
	}
}

/* 0: there has never been a service. */
void balance_sync(struct node_role *n, struct view_txn *t)
{
	int64_t changed = view_get_number(t, STR(KEY_ENDPOINTS_CHANGED)), began, wait;
	struct plan plan = { 0 };
	bool has_news;
	struct err e;

	self.begun = true;
	self.behind = n->overlay && changed != self.changed;
	if (!n->overlay || (changed == self.changed && (!changed || !self.dirty)))
		return;
	wait = share_next_ms(&self.share) - clock_mono_ms();
	if (wait > 0) {
		scan_within(n, wait);
		return;
	}
	began = clock_cpu_ms();
	self.dirty = false;
	if (plan_make(n, t, &plan, &e)) {
		log_failed("the endpoints of services cannot be read", &e);
		plan_release(&plan);
		return;
	}
	networks_set(n, &plan);
	addresses_float(n, plan.floating, plan.nfloating);
	watchdog_sync(n, t);
	n->ports_dirty |=
		!port_lists_eq(plan.ports, plan.nports, self.plan.ports, self.plan.nports);
	has_news = !balance_taken_ports_are(plan.taken);
	plan_release(&self.plan);
	self.plan = plan;
	if (has_news && n->registered)
		node_record_refresh(n, t);
	self.changed = changed;
	self.behind = self.repair = false;
	share_take(&self.share, clock_cpu_ms() - began, clock_mono_ms());
}

void balance_network_added(void)
{
	self.dirty = true;
}

void balance_sweep(struct node_role *n)
{
	if (!self.changed)
		return;
	map_release(&self.asked);
	self.dirty = self.repair = true;
	scan_within(n, 0);
}

void balance_begin(struct node_role *n)
{
	auto_view t = { 0 };

	if (!self.begun && view_begin(n->view, &t, NULL) == 0)
		balance_sync(n, &t);
}

size_t balance_ports(const struct overlay_port **out)
{
	*out = self.plan.ports;
	return self.plan.nports;
}

struct taken_ports balance_taken_ports(void)
{
	return self.plan.taken;
}

bool balance_taken_ports_are(struct taken_ports told)
{
	if (told.n != self.plan.taken.n)
		return false;
	for (size_t i = 0; i < told.n; i++)
		if (!taken_port_eq(&told.v[i], &self.plan.taken.v[i]))
			return false;
	return true;
}

bool balance_is_behind(struct str account)
{
	return self.behind || map_get(&self.failed, account);
}
