/* The JSON shapes of networks (render.h). */
#include "docker/render.h"

#include "codec/json.h"

struct attached_json { struct str key, name, endpoint_id, mac, ip, ip6; };
struct attached_jsons { struct attached_json *v; size_t n; };
static const struct field attached_fields[] = {
	FIELD(1, attached_json, name,        "Name",        0),
	FIELD(2, attached_json, endpoint_id, "EndpointID",  0),
	FIELD(3, attached_json, mac,         "MacAddress",  0),
	FIELD(4, attached_json, ip,          "IPv4Address", 0),
	FIELD(5, attached_json, ip6,         "IPv6Address", 0),
	FIELD_END
};

struct network_json {
	struct str  name, id, scope, driver;
	struct field_time created;
	bool        ipv6, internal, attachable, ingress, config_only, ipv4;
	struct raw  ipam, config_from;
	struct attached_jsons containers;
	struct pairs options, labels;
};
static const struct field network_json_fields[] = {
	FIELD(1,  network_json, name,        "Name",       0),
	FIELD(2,  network_json, id,          "Id",         0),
	FIELD(3,  network_json, created,     "Created",    0),
	FIELD(4,  network_json, scope,       "Scope",      0),
	FIELD(5,  network_json, driver,      "Driver",     0),
	FIELD(6,  network_json, ipv4,        "EnableIPv4", 0),
	FIELD(7,  network_json, ipv6,        "EnableIPv6", 0),
	FIELD(8,  network_json, ipam,        "IPAM",       0),
	FIELD(9,  network_json, internal,    "Internal",   0),
	FIELD(10, network_json, attachable,  "Attachable", 0),
	FIELD(11, network_json, ingress,     "Ingress",    0),
	FIELD(12, network_json, config_from, "ConfigFrom", 0),
	FIELD(13, network_json, config_only, "ConfigOnly", 0),
	FIELD_MAP(14, network_json, containers, "Containers", 0, attached_fields, struct attached_json),
	FIELD(15, network_json, options,     "Options",    0),
	FIELD(16, network_json, labels,      "Labels",     0),
	FIELD_END
};

struct pool_json { struct str subnet, range, gateway; struct pairs aux; };
struct pool_jsons { struct pool_json *v; size_t n; };
static const struct field pool_json_fields[] = {
	FIELD(1, pool_json, subnet,  "Subnet",             0),
	FIELD(2, pool_json, range,   "IPRange",            FIELD_OMIT_EMPTY),
	FIELD(3, pool_json, gateway, "Gateway",            FIELD_OMIT_EMPTY),
	FIELD(4, pool_json, aux,     "AuxiliaryAddresses", FIELD_OMIT_EMPTY),
	FIELD_END
};

struct ipam_json { struct str driver; struct raw options; struct pool_jsons config; };
static const struct field ipam_json_fields[] = {
	FIELD(1, ipam_json, driver,  "Driver",  0),
	FIELD(2, ipam_json, options, "Options", 0),
	FIELD_LIST(3, ipam_json, config, "Config", 0, pool_json_fields, struct pool_json),
	FIELD_END
};

static void network_attached(struct render_env *env, const struct network *n, const struct containers *on_it,
			     struct attached_jsons *out)
{
	out->v = arena_new_n(env->a, struct attached_json, on_it->n);
	for (size_t i = 0; i < on_it->n; i++)
		for (size_t k = 0; container_is_running(&on_it->v[i]) && k < on_it->v[i].endpoints.n; k++) {
			const struct endpoint_settings *s = &on_it->v[i].endpoints.v[k];

			if (str_eq(s->network_id, n->id))
				out->v[out->n++] = (struct attached_json){ .key = on_it->v[i].id, .name = on_it->v[i].name,
					.endpoint_id = s->endpoint_id, .mac = s->mac,
					.ip = arena_printf(env->a, "%.*s/%lld", STR_ARG(s->ip), (long long)s->prefix_len),
					.ip6 = s->ip6.n ? arena_printf(env->a, "%.*s/%lld", STR_ARG(s->ip6), (long long)s->prefix6_len) : STR_NONE };
		}
}

/* `docker stack deploy` takes only such a network as an external one. */
struct str network_scope(const struct network *n)
{
	return n->swarm_scope || str_is(n->driver, "overlay") ? STR("swarm") : STR("local");
}

void render_network(struct render_env *env, struct buf *b, const struct network *n, const struct containers *on_it)
{
	struct network_json j = {
		.name = n->name, .id = n->id, .scope = network_scope(n), .driver = n->driver, .created = n->created, .ipv4 = true,
		.internal = n->internal, .options = n->options, .labels = n->labels, .config_from.json = STR("{\"Network\":\"\"}"),
	};
	/* Terraform compares the gateway with its plan: one that nobody asked for would make the network anew each time. */
	struct pool_json pools[] = { { n->subnet, n->ip_range, n->gateway_chosen ? STR_NONE : n->gateway, n->aux },
		{ n->subnet6, n->ip_range6, n->gateway6_chosen ? STR_NONE : n->gateway6, n->aux6 } };
	auto_buf ipam = BUF_INIT(1 << 20);

	json_encode(&ipam, ipam_json_fields, &(struct ipam_json){ .driver = STR("default"), .options.json = n->ipam_options.json.n ? n->ipam_options.json : n->builtin ? STR("null") : STR("{}"),
		.config = { pools, (n->subnet.n != 0) + (n->subnet6.n != 0) } });
	j.ipv6 = n->gateway6.n != 0;
	j.ipam.json = arena_str(env->a, buf_as_str(&ipam));
	j.attachable = n->attachable;
	if (on_it)
		network_attached(env, n, on_it, &j.containers);
	json_encode(b, network_json_fields, &j);
}
