/* A machine's NICs: the container's network endpoints, named by their MAC addresses. */
#include "cloud/machine.h"

#include "api/container/create.h"
#include "base/ip.h"
#include "codec/hex.h"
#include "codec/json_format.h"

#include <errno.h>

static struct str nic_encode(struct arena *a, const struct container *c,
                             const struct endpoint_settings *ep)
{
	uint32_t mask = ~(UINT32_MAX >> (ep->prefix_len & 31));
	struct str network = uuid_of_id(a, ep->network_id);
	char text[IP_TEXT_MAX];

	return json_format(a,
	                   "{'ip':'%.*s','mac':'%.*s','primary':%s,'netmask':'%s','gateway':'%.*s',"
	                   "'network':'%.*s','state':'%s'}",
	                   STR_ARG(ep->ip), STR_ARG(ep->mac),
	                   JSON_BOOL_ARG(ep == container_resolver(c)),
	                   ip_format(ip_of_v4(mask), text).p, STR_ARG(ep->gateway),
	                   STR_ARG(network), ep->joined ? "running" : "stopped");
}

struct str nics_encode(struct arena *a, const struct container *c)
{
	auto_buf b = BUF_INIT(CLOUD_REPLY_MAX);

	for (size_t i = 0; i < c->endpoints.n; i++)
		if (c->endpoints.v[i].mac.n)
			buf_str(json_array_next(&b), nic_encode(a, c, &c->endpoints.v[i]));
	return arena_str(a, buf_as_str(json_array_end(&b)));
}

int cloud_nic_list(struct req *r, struct err *e)
{
	struct machine m;

	return machine_of(r, &m, e) ? -1 : cloud_reply(r, 200, nics_encode(&r->arena, &m.c), e);
}

static struct str mac_digits(struct arena *a, struct str text)
{
	struct mac mac;

	return mac_parse(text, &mac) ? hex_encode(a, str_make(mac.b, sizeof mac.b)) : text;
}

static const struct endpoint_settings *nic_of(struct req *r, struct machine *m, struct err *e)
{
	struct str mac = mac_digits(&r->arena, req_var(r, "mac"));

	if (machine_of(r, m, e))
		return NULL;
	for (size_t i = 0; i < m->c.endpoints.n; i++)
		if (str_eq_nocase(mac, mac_digits(&r->arena, m->c.endpoints.v[i].mac)))
			return &m->c.endpoints.v[i];
	return err_set_null(e, ENOENT, "NIC %.*s does not exist", STR_ARG(str_head(mac, 64)));
}

static int nic_reply(struct req *r, int status, const struct container *c,
                     const struct endpoint_settings *ep, struct err *e)
{
	struct arena *a = &r->arena;
	struct str id = uuid_of_id(a, c->id), mac = mac_digits(a, ep->mac);

	if (status != 200)
		reply_header(r, "Location",
		             arena_printf(a, "/%.*s/machines/%.*s/nics/%.*s", STR_ARG(c->account),
		                          STR_ARG(id), STR_ARG(mac)));
	return cloud_reply(r, status, nic_encode(a, c, ep), e);
}

int cloud_nic_get(struct req *r, struct err *e)
{
	struct machine m;
	const struct endpoint_settings *ep = nic_of(r, &m, e);

	return ep ? nic_reply(r, 200, &m.c, ep, e) : -1;
}

int cloud_nic_parse(struct req *r, struct str json, struct endpoint_config *out, struct err *e)
{
	struct str ref = scalar_text(&r->arena, json);
	struct network n;

	if (!json.n)
		return err_set(e, ENODATA, "network is required");
	if (json.p[0] == '{') {
		struct params p;
		struct strs ips;

		if (params_of_json(&r->arena, json, &p, e))
			return -1;
		ref = param_required(&p, "ipv4_uuid");
		ips = param_list(&p, "ipv4_ips");
		params_unsupported(&p, "primary");
		if (params_check(&p, e))
			return -1;
		if (ips.n > 1)
			return err_set(e, EINVAL, "ipv4_ips can have only one address");
		if (ips.n)
			out->ipam.ipv4 = scalar_text(p.a, ips.v[0]);
	}
	if (cloud_network_find(r, ref, &n, e))
		return cloud_bad_reference(e);
	out->key = n.name;
	return 0;
}

int cloud_nic_add(struct req *r, struct err *e)
{
	struct endpoint_config config = { 0 };
	struct network_join in = { 0 };
	const struct endpoint_settings *ep;
	struct network n;
	struct machine m;
	struct params p;
	bool primary;

	if (params_read(r, &p, e))
		return -1;
	primary = param_bool(&p, "primary");
	if (params_check(&p, e) || machine_of(r, &m, e) ||
	    cloud_nic_parse(r, param_json(&p, "network"), &config, e) ||
	    cloud_network_find(r, config.key, &n, e) || endpoint_wish(&config, &in.ep, e))
		return -1;
	if ((ep = container_endpoint(&m.c, n.id)))
		return nic_reply(r, 302, &m.c, ep, e);
	ep = container_gateway(&m.c);
	if (ep && __builtin_add_overflow(ep->gw_priority, primary ? 1 : -1, &in.ep.gw_priority))
		in.ep.gw_priority = ep->gw_priority;
	in.network = n.id;
	if (machine_audit(r, &m, "add_nics", api_network_connect(r, &m.c, &in, e)) ||
	    machine_find(r, in.id, &m, e))
		return -1;
	ep = container_endpoint(&m.c, n.id);
	return ep ? nic_reply(r, 201, &m.c, ep, e)
	          : err_set(e, ENOENT, "the NIC was removed meanwhile");
}

int cloud_nic_remove(struct req *r, struct err *e)
{
	struct machine m;
	const struct endpoint_settings *ep = nic_of(r, &m, e);
	struct network_leave in = { .network = ep ? ep->network_id : STR_NONE };

	if (!ep || machine_audit(r, &m, "remove_nics", api_network_disconnect(r, &m.c, &in, e)))
		return -1;
	return reply_empty(r, 204, e);
}
