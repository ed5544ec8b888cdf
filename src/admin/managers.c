/* GET /triton/v1/managers: where a client finds the API while the node that it knows is down. */
#include "admin/routes.h"

#include "api/handler.h"
#include "http/client.h"
#include "model/listeners.h"
#include "model/managers.h"

/* A listener on all addresses is reached at the address that the other nodes use. */
static struct str endpoint_of(struct arena *a, const struct node *n)
{
	struct bound docker = listeners_find(&n->listeners, "docker");
	char text[IP_TEXT_MAX];
	struct str host, port;

	if (n->worker || !n->server || !docker.port || !host_port_cut(n->address, &host, &port))
		return STR_NONE;
	if (!bound_is_wildcard(docker))
		host = ip_format(docker.ip, text);
	if (str_starts(host, STR("127.")) || str_is(host, "::1")) /* the client's own machine */
		return STR_NONE;
	return arena_printf(a, "tcp://%.*s", STR_ARG(url_authority(a, host, docker.port, 0)));
}

int admin_managers(struct req *r, struct err *e)
{
	struct managers out = { 0 };
	struct nodes all = { 0 };

	if (api_nodes(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n && out.endpoints.n < MANAGERS_LISTED_MAX; i++) {
		struct str endpoint = endpoint_of(&r->arena, &all.v[i]);

		if (endpoint.n)
			strs_add(&r->arena, &out.endpoints, endpoint);
	}
	return reply(r, 200, managers_fields, &out, e);
}
