#include "node/net/transit.h"

#include "base/log.h"
#include "node/net/net.h"
#include "node/net/sync.h"
#include "overlay/transit.h"

#include <netinet/in.h>

static struct overlay_transit end_of(const struct container *c, const struct endpoint_settings *ep)
{
	struct overlay_transit end = { .network = ep->network_id };

	ip_parse(ep->ip, &end.ip);
	ip_parse(c->own.ip, &end.own);
	mac_parse(ep->mac, &end.mac);
	return end;
}

static void port_add(struct overlay_transit *end, struct ip on, const struct published_port *p)
{
	if (end->nports < TRANSIT_PORTS_MAX)
		end->ports[end->nports++] = (struct transit_port){ on, (uint16_t)p->host_port,
			                                           (uint16_t)p->container_port };
}

static bool may_cross(struct view_txn *t, const struct container *c)
{
	return c->ports.n && !firewall_guards(t, c->account, c->id);
}

static void ports_add(struct overlay_transit *end, const struct container *c)
{
	for (size_t i = 0; i < c->ports.n; i++) {
		const struct published_port *p = &c->ports.v[i];
		struct overlay_port on[2];

		if (!str_is(p->proto, "tcp") || !p->host_port)
			continue;
		if (p->own && end->own.family)
			port_add(end, end->own, p);
		for (size_t k = net_ports_of(c, on, i); k-- > 0;)
			if (on[k].ip.family == 4)
				port_add(end, on[k].host_ip, p);
	}
}

static void prepare(struct local *l, const struct overlay_transit *end)
{
	struct err e;

	if (overlay_transit_prepare(l->n->overlay, end, &e))
		log_failed("a container's ports take the slower path", &e, L("id", l->id));
}

void transit_before_start(struct local *l, struct view_txn *t)
{
	const struct container *c = &l->rec;

	for (size_t i = 0; i < c->endpoints.n; i++) {
		struct overlay_transit end = end_of(c, &c->endpoints.v[i]);

		if (&c->endpoints.v[i] == container_gateway(c) && may_cross(t, c))
			ports_add(&end, c);
		prepare(l, &end);
	}
}

void transit_started(struct local *l)
{
	const struct endpoint_settings *gateway = container_gateway(&l->rec);
	struct overlay_transit end;
	auto_view t = { 0 };
	struct err e;

	if (!gateway || !l->rec.ports.n || view_begin(l->n->view, &t, NULL) ||
	    !may_cross(&t, &l->rec))
		return;
	end = end_of(&l->rec, gateway);
	ports_add(&end, &l->rec);
	if (overlay_transit_enable(l->n->overlay, &end, &e))
		log_failed("a container's ports take the slower path", &e, L("id", l->id));
}

void transit_before_connect(struct local *l)
{
	for (size_t i = 0; i < l->rec.endpoints.n; i++) {
		struct overlay_transit end = end_of(&l->rec, &l->rec.endpoints.v[i]);

		if (!l->rec.endpoints.v[i].joined)
			prepare(l, &end);
	}
}
