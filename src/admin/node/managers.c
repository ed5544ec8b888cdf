/* GET /triton/v1/managers: where a client finds the API while the node that it knows is down. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "http/client.h"
#include "image/address.h"
#include "model/node/listeners.h"
#include "model/node/managers.h"
#include "model/node/node_address.h"

static bool is_public(struct str text)
{
	struct ip ip;

	return ip_parse(text, &ip) && address_class_of_ip(ip) == ADDRESS_PUBLIC;
}

/* Where nodes meet on a private network, clients are often outside it. */
static struct str public_ip_of(const struct node *n)
{
	if (node_nat_ip(n).n)
		return node_nat_ip(n);
	for (size_t i = 0; i < n->other_ips.n; i++)
		if (is_public(n->other_ips.v[i]))
			return n->other_ips.v[i];
	return STR_NONE;
}

/* A listener on all addresses is reached at the address that the other nodes use, or from `outside`
 * their network at a public one. */
static struct str endpoint_of(struct arena *a, const struct node *n, bool outside)
{
	struct bound docker = listeners_find(&n->listeners, "docker");
	char text[IP_TEXT_MAX];
	struct str host, port;

	if (n->worker || !n->server || !docker.port || !host_port_cut(n->address, &host, &port))
		return STR_NONE;
	if (outside)
		host = bound_is_wildcard(docker) && !is_public(host) ? public_ip_of(n) : STR_NONE;
	else if (!bound_is_wildcard(docker))
		host = ip_format(docker.ip, text);
	if (!host.n || str_starts(host, STR("127.")) || str_is(host, "::1")) /* the client's own */
		return STR_NONE;
	return arena_printf(a, "tcp://%.*s", STR_ARG(url_authority(a, host, docker.port, 0)));
}

static void endpoints_add(struct arena *a, const struct nodes *all, bool outside, struct strs *out)
{
	for (size_t i = 0; i < all->n && out->n < MANAGERS_LISTED_MAX; i++) {
		struct str endpoint = endpoint_of(a, &all->v[i], outside);

		if (endpoint.n)
			strs_add(a, out, endpoint);
	}
}

int admin_managers_read(struct req *r, struct strs *endpoints, struct err *e)
{
	struct nodes all = { 0 };

	if (api_nodes(r, &all, e))
		return -1;
	endpoints_add(&r->arena, &all, true, endpoints);
	endpoints_add(&r->arena, &all, false, endpoints);
	return 0;
}

int admin_managers(struct req *r, struct err *e)
{
	struct managers out = { 0 };

	return admin_managers_read(r, &out.endpoints, e) ?: reply(r, 200, managers_fields, &out, e);
}
