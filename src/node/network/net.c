/* Networks of this node's containers: made when a container needs them, wired in the operation child. */
#include "node/network/net.h"
#include "node/network/outgoing.h"
#include "node/network/port_blocks.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "ipc/rundir.h"
#include "model/door/door.h"
#include "model/project/project.h"
#include "node/network/sync.h"
#include "node/network/door.h"
#include "node/network/remotes.h"
#include "node/network/deferred_netns.h"
#include "node/report.h"
#include "node/container/start_steps.h"
#include "model/network/ifname.h"
#include "os/fd.h"
#include "os/machine.h"
#include "overlay/attach.h"
#include "overlay/leaf.h"
#include "store/view_records.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define FLOWS_MS 1000
#define BUSY_PORTS_MAX 256                            /* random ports that one start passes over */
#define UDP_REST 4                                    /* times as long as the last child took: an account may change its ports all the time */

void net_gone(struct node_role *n, struct str id)
{
	struct err e;

	if (!overlay_network_has(n->overlay, id))
		return;
	if (n->dns)
		ipc_chan_event(n->dns, OP_DNS_CLOSE, by_id_fields, &(struct by_id){ id }, NULL, 0);
	port_blocks_network_gone();
	if (overlay_network_remove(n->overlay, id, &e))
		log_failed("a network could not be removed from this node", &e, L("network", id));
}

static void network_to_dns(struct node_role *n, struct str id, struct str account)
{
	int fds[2];
	struct err e;

	if (!n->dns)
		return;
	if (overlay_dns_sockets(n->overlay, id, &fds[0], &fds[1], &e)) {
		log_failed("no name service in a network", &e, L("network", id));
		n->dns_dirty = n->dns_dirty || err_is_shortage(&e);
		return;
	}
	ipc_chan_event(n->dns, OP_DNS_SOCKET, dns_socket_fields, &(struct dns_socket){ id, account }, fds, 2);
	close(fds[0]);
	close(fds[1]);
}

static struct map networks_here(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	struct strs ids = overlay_network_list(n->overlay, &a);
	struct map here = { 0 };

	for (size_t i = 0; i < ids.n; i++)
		map_put(&here, ids.v[i], n);
	return here;
}

/* The networks that are here, and their accounts. Their keys tell both. */
int net_owners(struct node_role *n, struct view_txn *t, struct arena *a, struct pairs *out)
{
	auto_records all = view_keys(t, STR(KEY_NETWORK "/"), NULL);
	auto_map here = networks_here(n);
	struct str account, id;

	*out = (struct pairs){ 0 };
	while (out->n < here.n && view_keys_next(&all))
		if (str_cut(all.name, '/', &account, &id) && map_get(&here, id))
			pairs_add(a, out, arena_str(a, id), arena_str(a, account));
	return all.failed ? -1 : 0;
}

/* All networks that are here, to a dns role that is new, or has missed one. */
void life_networks_to_dns(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct pairs owners;
	struct err e;

	n->dns_dirty = false;
	if (!n->overlay || view_begin(n->view, &t, &e) || net_owners(n, &t, &a, &owners))
		return;
	for (size_t i = 0; i < owners.n; i++)
		network_to_dns(n, owners.v[i].key, owners.v[i].val);
	if (n->dns && !n->dns_dirty)
		renameat(n->rt.run, DNS_NEXT_FILE, n->rt.run, DNS_TERM_FILE); /* ENOENT from the second time on */
}

/* A container can fill the table of connections in a minute, and then nobody reaches this machine or leaves it. */
void net_flows(struct loop_timer *t)
{
	struct node_role *n = NODE_OF(t, flows_timer);
	auto_arena a = ARENA_INIT;
	auto_view v = { 0 };
	static pid_t child;
	struct pairs owners;
	struct err e;

	loop_after(&n->loop, t, FLOWS_MS);
	if (child > 0 && waitpid(child, NULL, WNOHANG) == 0) /* a large table takes long */
		return;
	child = 0;
	if (!n->overlay || !machine_flows_crowded() || view_begin(n->view, &v, &e) || net_owners(n, &v, &a, &owners))
		return;
	log_warn("the table of connections is nearly full: closed ones go, then those of an account that fills it");
	loop_after(&n->loop, t, 5 * FLOWS_MS);
	if ((child = fork()) == 0) {
		fd_close_others(NULL, 0);             /* clients' streams must not wait for it */
		_exit(overlay_flows_drop(n->overlay, &owners, &e) < 0 ? 1 : 0);
	}
}

void net_udp(struct node_role *n)
{
	struct err e = { 0 };

	if (n->udp.child > 0 || n->udp.rest.slot || n->udp.done == overlay_udp_changes(n->overlay))
		return;
	n->udp.doing = overlay_udp_changes(n->overlay);
	n->udp.began_ms = clock_mono_ms();
	n->udp.child = fork();
	if (n->udp.child < 0)
		loop_after(&n->loop, &n->udp.rest, FLOWS_MS);
	if (n->udp.child)
		return;
	fd_close_others(NULL, 0);                     /* clients' streams must not wait for it */
	if (overlay_udp_forget(n->overlay, n->udp.done, &e) == 0)
		_exit(0);
	log_failed("UDP clients may still go where a published port led before", &e);
	_exit(1);
}

void net_udp_ended(struct node_role *n, bool well)
{
	n->udp.child = 0;
	if (well)
		n->udp.done = n->udp.doing;
	loop_after(&n->loop, &n->udp.rest, well ? UDP_REST * (clock_mono_ms() - n->udp.began_ms) : 5 * FLOWS_MS);
}

void net_udp_rested(struct loop_timer *t)
{
	net_udp(NODE_OF(t, udp.rest));
}

static void options(const struct network *net, struct overlay_network *o)
{
	const struct str *mtu = pairs_get(&net->options, STR(NETWORK_MTU));
	int64_t n;

	o->isolated = network_option_is_off(net, NETWORK_ICC);
	o->offline = pairs_get(&net->labels, STR(LABEL_OFFLINE)) || network_option_is_off(net, NETWORK_MASQUERADE);
	if (mtu && str_to_i64(*mtu, &n))
		o->mtu = (int)n;
}

/* "172.17.0.9", with IPv6 "172.17.0.9 fd00::9". */
static void self_addresses(struct str text, struct ip *v4, struct ip *v6)
{
	struct str first, second;

	if (!str_cut(text, ' ', &first, &second))
		first = text;
	else
		ip_parse(second, v6);
	ip_parse(first, v4);
}

/* The network as it should be here. `self`: this node's own address there, where it has one. */
int net_ensure(struct node_role *n, struct view_txn *t, struct str account, struct str id, bool *found, bool *self, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct network net = { 0 };
	struct overlay_network o = { 0 };
	bool had = overlay_network_ensured(n->overlay, id);
	struct str own;
	int rc = view_get(t, &a, key_make(&a, "N", account, id, STR_NONE), network_fields, &net, e);

	*found = rc > 0;
	if (rc <= 0)
		return rc;
	o = (struct overlay_network){ .id = net.id, .vni = (uint32_t)net.vni, .internal = net.internal };
	options(&net, &o);
	if (!str_is(account, OPERATOR_ACCOUNT) || !str_is(net.name, DOOR_NAME)) /* the door judges its clients by their addresses */
		snprintf(o.owner, sizeof o.owner, "%.*s", STR_ARG(account));
	if (!cidr_parse(net.subnet, &o.subnet) || !ip_parse(net.gateway, &o.gateway))
		return err_set(e, EINVAL, "network %.*s has no usable subnet", STR_ARG(net.name));
	if (net.gateway6.n && (!cidr_parse(net.subnet6, &o.subnet6) || !ip_parse(net.gateway6, &o.gateway6)))
		return err_set(e, EINVAL, "network %.*s has no usable IPv6 subnet", STR_ARG(net.name));
	if (view_get_raw(t, &a, key_make(&a, "Z", id, n->id, STR_NONE), &own, e) == 1)
		self_addresses(own, &o.self, &o.self6);
	*self = o.self.family != 0;
	rc = overlay_network_ensure(n->overlay, &o, e);
	if (!had && overlay_network_ensured(n->overlay, id)) { /* also when only its ports failed: nobody comes here again */
		outgoing_network_added();
		port_blocks_network_added(net.account);
		network_to_dns(n, net.id, net.account);
		net_changed(n, net.account);
		balance_network_added();
	} else if (*self && overlay_remotes_lost(n->overlay)) { /* its address changed the bridge's MAC, and the kernel dropped all neighbours */
		net_changed(n, net.account);
	}
	return rc;
}

int net_prepare(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e)
{
	bool found, self;

	for (size_t i = 0; i < c->endpoints.n; i++) {
		if (net_ensure(n, t, c->account, c->endpoints.v[i].network_id, &found, &self, e))
			return -1;
		if (!found)
			return err_set(e, ENOENT, "network %.*s not found", STR_ARG(c->endpoints.v[i].network));
		if (overlay_bridge_choose(n->overlay, c->endpoints.v[i].network_id, map_count(&n->members, c->endpoints.v[i].network_id) + deferred_netns_count(), e))
			return -1;
	}
	return outgoing_prepare(n, t, e) ?: port_blocks_prepare(n, t, c, e);
}

static int plan_endpoint(const struct container *c, const struct endpoint_settings *from, char ifname[16], struct overlay_endpoint *ep,
			 struct err *e)
{
	endpoint_ifname(from, ifname);
	*ep = (struct overlay_endpoint){ .network = from->network_id, .ifname = ifname, .default_route = from == container_gateway(c),
		.default_route6 = from == container_gateway6(c), .ip6.bits = (uint8_t)from->prefix6_len,
		.ip.bits = (uint8_t)from->prefix_len, .link_local = from->link_local, .hairpin = c->task.id.n != 0 };
	if (!ip_parse(from->ip, &ep->ip.ip) || !mac_parse(from->mac, &ep->mac) || !ip_parse(from->gateway, &ep->gateway))
		return err_set(e, EINVAL, "container has no usable address on %.*s", STR_ARG(from->network));
	if (from->ip6.n && (!ip_parse(from->ip6, &ep->ip6.ip) || !ip_parse(from->gateway6, &ep->gateway6)))
		return err_set(e, EINVAL, "container has no usable IPv6 address on %.*s", STR_ARG(from->network));
	if (c->own.ip.n && !from->internal && ip_parse(c->own.ip, &ep->own[0]) && c->own.ip6.n && from->ip6.n)
		ip_parse(c->own.ip6, &ep->own[1]);
	return 0;
}

static int redirect_resolver(const struct container *c, int netns, struct err *e)
{
	struct overlay_endpoint ep;
	char ifname[16];

	if (plan_endpoint(c, container_resolver(c), ifname, &ep, e) || overlay_redirect_resolver(&ep, netns, e))
		return err_wrap(e, "name server at 127.0.0.11");
	return 0;
}

/* What runtime_spec.net_plan holds. */
struct net_plan {
	struct container container;                   /* only what its links depend on */
	LIST_OF(struct overlay_link) links;           /* one for each endpoint */
};

static const struct field overlay_link_fields[] = {
	FIELD(1, overlay_link, leaf, "leaf", 0),
	FIELD(2, overlay_link, mtu, "mtu", 0),
	FIELD(3, overlay_link, isolated, "isolated", 0),
	FIELD(4, overlay_link, fast, "fast", 0),
	FIELD_END
};

static const struct field net_plan_fields[] = {
	FIELD_OBJ(1, net_plan, container, "container", 0, container_fields),
	FIELD_LIST(2, net_plan, links, "links", 0, overlay_link_fields, struct overlay_link),
	FIELD_END
};

struct str net_plan(struct node_role *n, struct arena *a, const struct container *c)
{
	struct net_plan plan = { .container = { .endpoints = c->endpoints, .own = c->own, .task.id = c->task.id, .vm.machine = c->vm.machine } };

	for (size_t i = 0; i < c->endpoints.n; i++)
		ARENA_APPEND(a, &plan.links, overlay_link_plan(n->overlay, c->endpoints.v[i].network_id));
	return rec_encode_arena(a, net_plan_fields, &plan);
}

/* In the operation child, while init waits. */
int net_attach(const struct runtime *rt, const struct runtime_spec *s, int netns, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct net_plan plan = { 0 };
	const struct container *c = &plan.container;

	if (rec_decode(&a, s->net_plan, net_plan_fields, &plan, e))
		return -1;
	if (c->endpoints.n == 0)
		return overlay_loopback(netns, e);
	for (size_t i = 0; i < c->endpoints.n; i++) {
		struct overlay_endpoint ep;
		char ifname[16];

		if (plan_endpoint(c, &c->endpoints.v[i], ifname, &ep, e))
			return -1;
		if (overlay_link_make(rt->run, &plan.links.v[i], &ep, netns, e))
			return err_wrap(e, "network %.*s", STR_ARG(c->endpoints.v[i].network));
	}
	if (container_is_vm(c))
		return vm_attach(c, s, netns, e);
	/* As in Docker, not on the default network: NAT turns on connection tracking in the container. */
	return container_has_user_network(c) ? redirect_resolver(c, netns, e) : 0;
}

/* --- connect and disconnect of a running container ------------------------------------------------------ */

static int leave(const struct endpoint_settings *from, int netns, struct err *e)
{
	char ifname[16];
	struct mac mac;
	int there;

	endpoint_ifname(from, ifname);
	if (!mac_parse(from->mac, &mac))
		return 0;
	there = overlay_attached(ifname, mac, netns, e);
	return there > 0 ? overlay_detach(ifname, netns, e) : there;
}

/* A link that is there and down is half made, by a child that died. */
static int join(struct node_role *n, const struct container *c, const struct endpoint_settings *from, int netns, struct err *e)
{
	struct overlay_endpoint ep;
	struct err ignored;
	char ifname[16];
	int there;

	if (plan_endpoint(c, from, ifname, &ep, e) || (there = overlay_attached(ifname, ep.mac, netns, e)) < 0 ||
	    (there == ATTACHED_DOWN && overlay_detach(ifname, netns, e)))
		return -1;
	if (there == ATTACHED_UP || overlay_attach(n->overlay, &ep, netns, e) == 0)
		return 0;
	leave(from, netns, &ignored);                 /* its address is going to be another's */
	return -1;
}

static int default_route(const struct container *c, int netns, struct err *e)
{
	const struct endpoint_settings *gw[] = { container_gateway(c), container_gateway6(c) };
	struct overlay_endpoint ep;
	char ifname[16];

	for (int i = 0; i < 2; i++)
		if (gw[i] && gw[i]->joined &&          /* what joins now brings its route */
		    (plan_endpoint(c, gw[i], ifname, &ep, e) || overlay_default_route(ifname, i ? ep.gateway6 : ep.gateway, ep.own[i], netns, e)))
			return -1;
	return 0;
}

int net_change(struct node_role *n, const struct container *c, int netns, size_t *failed, struct err *e)
{
	*failed = c->endpoints.n;
	for (size_t i = 0; i < c->leaving.n; i++)
		if (leave(&c->leaving.v[i], netns, e))
			return err_wrap(e, "network %.*s", STR_ARG(c->leaving.v[i].network));
	for (size_t i = 0; i < c->endpoints.n; i++)
		if (!c->endpoints.v[i].joined && join(n, c, &c->endpoints.v[i], netns, e)) {
			*failed = i;
			return err_wrap(e, "network %.*s", STR_ARG(c->endpoints.v[i].network));
		}
	/* With NET_ADMIN the container may have changed its addresses or tables, which must not hold up the change for ever. */
	if (container_has_user_network(c) && redirect_resolver(c, netns, e))
		log_failed("127.0.0.11 does not answer in a container", e, L("id", c->id));
	if (default_route(c, netns, e))
		log_failed("the default route of a container could not be set", e, L("id", c->id));
	return 0;
}

/* --- networks that went unheard ------------------------------------------------------------------------- */

void net_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	auto_records any = view_keys(t, STR(KEY_NETWORK "/"), NULL);
	auto_map unknown = networks_here(n);
	struct pairs known;

	if (!view_keys_next(&any) || net_owners(n, t, &a, &known))
		return;                               /* every account has one: without any, this is no state to go by */
	for (size_t i = 0; i < known.n; i++)
		map_del(&unknown, known.v[i].key);
	for (struct map_entry it = { 0 }; map_next_entry(&unknown, &it);)
		net_gone(n, it.key);
}

/* --- published ports ------------------------------------------------------------------------------------ */

/* One of each family at most. Returns how many. */
size_t net_ports_of(const struct container *c, struct overlay_port *o, size_t i)
{
	const struct published_port *p = &c->ports.v[i];
	struct str on[2];
	int count = p->host_port && !p->own ? published_addresses(c, p, on) : 0;
	size_t n = 0;

	for (int k = 0; k < count; k++) {
		bool v6 = str_find(on[k], ':') >= 0;
		const struct endpoint_settings *gw = v6 ? container_gateway6(c) : container_gateway(c);

		o[n] = (struct overlay_port){ .network = gw->network_id, .proto = str_is(p->proto, "udp") ? IPPROTO_UDP : IPPROTO_TCP,
			.host_port = (uint16_t)p->host_port, .port = (uint16_t)p->container_port };
		if (!str_is(on[k], "0.0.0.0") && !str_is(on[k], "::") && !ip_parse(on[k], &o[n].host_ip))
			continue;
		n += ip_parse(v6 ? gw->ip6 : gw->ip, &o[n].ip);
	}
	return n;
}

static int64_t busy_random_port(const struct container *c)
{
	for (size_t i = 0; i < c->ports.n; i++) {
		struct overlay_port o[2];
		struct err e;

		for (size_t k = c->ports.v[i].ephemeral ? net_ports_of(c, o, i) : 0; k-- > 0;) {
			o[k].host_ip.family = o[k].ip.family;
			if (overlay_port_probe(o[k].proto, o[k].host_ip, o[k].host_port, &e) && e.code == EADDRINUSE)
				return o[k].host_port;
		}
	}
	return 0;
}

/* The same port twice: the leader has no other, or is of an older build. The start goes on then, and fails with the reason. */
bool net_ports_later(struct local *l)
{
	int64_t busy = busy_random_port(&l->rec);

	if (!busy || busy == l->busy_port || ++l->busy_ports > BUSY_PORTS_MAX) {
		l->busy_port = l->busy_ports = 0;
		return false;
	}
	l->busy_port = busy;
	report_send(l->n, l, &(struct node_report){ .id = l->id, .account = l->account, .gen = l->rec.start_gen, .busy_port = busy });
	return true;
}

static bool on_air(const struct local *l)
{
	return (l->phase == STARTING || l->phase == RUNNING) && l->rec.ports.n && container_gateway(&l->rec);
}

/* Whose a port is the state says. A container that was stopped while it was being started has given its own back, and runs for as long as it
 * takes to end all the same. */
static bool went_to_another(struct view_txn *t, struct arena *a, const struct local *l, const struct published_port *p)
{
	struct str id = STR_NONE;
	struct err ignored;

	return view_get_raw(t, a, published_key(a, p), &id, &ignored) == 1 && !str_eq(id, l->id);
}

void life_ports(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	const struct overlay_port *of_services, *of_door;
	struct overlay_port *ports;
	size_t max = 0, count, hidden, at = 0;
	struct str key;
	void *val;
	struct err e;
	int left_out;

	balance_begin(n);
	addresses_sync(n);
	if (!n->ports_dirty || !n->overlay)
		return;
	n->ports_dirty = false;
	if (view_begin(n->view, &t, &e)) {
		log_failed("the state cannot be read", &e);
		n->ports_dirty = true;
		return;
	}
	while (map_next(&n->locals, &at, &key, &val))
		max += on_air(val) ? ((struct local *)val)->rec.ports.n : 0;
	hidden = door_ports(&a, &of_door);
	count = balance_ports(&of_services);
	ports = arena_new_n(&a, struct overlay_port, hidden + count + 2 * max + n->far_n + 1);
	if (hidden)                                   /* first, so that no account can claim one */
		memcpy(ports, of_door, hidden * sizeof *ports);
	if (count)
		memcpy(ports + hidden, of_services, count * sizeof *ports);
	count += hidden;
	for (at = 0; map_next(&n->locals, &at, &key, &val);) {
		struct local *l = val;

		for (size_t i = 0; on_air(l) && i < l->rec.ports.n; i++)
			if (!went_to_another(&t, &a, l, &l->rec.ports.v[i]))
				for (size_t k = net_ports_of(&l->rec, &ports[count], i); k > 0; k--)
					ports[count++].is_direct = true;
	}
	if (n->far_n)
		memcpy(ports + count, n->far_ports, n->far_n * sizeof *ports);
	count += n->far_n;
	left_out = overlay_ports_set(n->overlay, ports, count, &e);
	if (left_out < 0) {
		log_failed("published ports could not be set", &e);
		n->ports_dirty = true;
	} else if (left_out) {
		log_warn("published ports do not answer: a network has too many of one number", L("ports", left_out));
	}
}
