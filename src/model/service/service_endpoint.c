#include "model/service/service_endpoint.h"

#include "model/keys.h"

static const struct field endpoint_port_fields[] = {
	FIELD_OBJ(1, endpoint_port, asked, "asked", 0, service_port_fields),
	FIELD(2, endpoint_port, number, "number", 0),
	FIELD(3, endpoint_port, former_target, "former_target", 0),
	FIELD_END,
};

const struct field backend_fields[] = {
	FIELD(1, backend, container, "container", 0),
	FIELD(2, backend, node, "node", 0),
	FIELD_LIST(3, backend, endpoints, "endpoints", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD(4, backend, enters, "enters", 0),
	FIELD(5, backend, former, "former", 0),
	FIELD(6, backend, template, "template", 0),
	FIELD(7, backend, gateway, "gateway", 0),
	FIELD_END,
};

static const struct field own_fields[] = {
	FIELD(1, own_address, pool, "pool", 0),
	FIELD(2, own_address, ip, "ip", 0),
	FIELD(3, own_address, epoch, "epoch", 0),
	FIELD_END,
};

const struct field service_endpoint_fields[] = {
	FIELD(1, service_endpoint, account, "account", 0),
	FIELD(2, service_endpoint, name, "name", 0),
	FIELD_LIST(3, service_endpoint, vips, "vips", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD_OBJ(4, service_endpoint, entry, "entry", 0, endpoint_settings_fields),
	FIELD_LIST(5, service_endpoint, ports, "ports", 0, endpoint_port_fields,
	           struct endpoint_port),
	FIELD_OBJ(6, service_endpoint, own, "own", 0, own_fields),
	FIELD(7, service_endpoint, announcer, "announcer", 0),
	FIELD(9, service_endpoint, service, "service", 0),
	FIELD(10, service_endpoint, template, "template", 0),
	FIELD(11, service_endpoint, holds, "holds", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field service_endpoint_brief_fields[] = {
	FIELD(2, service_endpoint, name, "name", 0),
	FIELD_LIST(3, service_endpoint, vips, "vips", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD_LIST(5, service_endpoint, ports, "ports", 0, endpoint_port_fields,
	           struct endpoint_port),
	FIELD_OBJ(6, service_endpoint, own, "own", 0, own_fields),
	FIELD_END,
};

struct str service_endpoint_key(struct arena *a, struct str account, struct str service)
{
	return key_make(a, KEY_ENDPOINT, account, service);
}

void backend_relate(struct backend *b, const struct service_endpoint *s, struct str template)
{
	b->enters = b->gateway.n && str_eq(b->gateway, s->entry.network_id);
	b->former = !str_eq(b->template, template);
}

struct service_ports service_endpoint_ports(struct arena *a, const struct service_endpoint *s,
                                            bool host_mode_only)
{
	struct service_ports all = { arena_new_n(a, struct service_port, s->ports.n), 0 };

	for (size_t i = 0; i < s->ports.n; i++) {
		all.v[all.n] = s->ports.v[i].asked;
		all.v[all.n].published = s->ports.v[i].number;
		all.n += !host_mode_only || !port_is_ingress(&s->ports.v[i].asked);
	}
	return all;
}

bool ports_have_ingress(const struct service_ports *ports)
{
	for (size_t i = 0; i < ports->n; i++)
		if (port_is_ingress(&ports->v[i]))
			return true;
	return false;
}
