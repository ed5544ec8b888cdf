/* Networks of an account. */
#include "api/auth/resource.h"
#include "api/project/projects.h"
#include "api/service/services.h"
#include "docker/docker.h"
#include "docker/bodies.h"

#include "base/clock.h"
#include "codec/json.h"
#include "api/container/create.h"
#include "api/network/network_request.h"
#include "api/service/services.h"
#include "model/service/service_endpoint.h"

#include <errno.h>
#include <string.h>

#define SHOWN(s) STR_ARG(str_head(s, 64))

static void pseudo_networks(struct req *r, struct networks *all)
{
	static const struct { const char *name, *driver, *id; } table[] = {
		{ "host", "host", NETWORK_ID_HOST },
		{ "none", "null", NETWORK_ID_NONE },
	};
	struct networks out = { arena_new_n(&r->arena, struct network, all->n + 2), all->n };

	if (all->n)
		memcpy(out.v, all->v, all->n * sizeof(*all->v));
	for (size_t i = 0; i < 2; i++)
		out.v[out.n++] = (struct network){ .id = str_of(table[i].id), .name = str_of(table[i].name), .driver = str_of(table[i].driver),
			.account = who(r)->login, .builtin = true };
	*all = out;
}

/* In Swarm a service is on no other networks, and Traefik looks for it on no others. */
static int scopes_widen(struct req *r, struct view_txn *t, struct networks *all, struct err *e)
{
	struct services services;

	if (services_read(r, t, &services, e))
		return -1;
	for (const struct service *s = services.v; s < services.v + services.n; s++) {
		struct service_endpoint ep = { 0 };

		if (view_get(t, &r->arena, service_endpoint_key(&r->arena, s->account, s->id), service_endpoint_brief_fields, &ep, e) < 0)
			return -1;
		for (struct network *n = all->v; n < all->v + all->n; n++) {
			for (size_t i = 0; i < ep.vips.n; i++)        /* also on the default network */
				n->swarm_scope |= str_eq(ep.vips.v[i].network_id, n->id);
			for (size_t i = 0; i < s->spec.networks.n; i++) /* also without an address */
				n->swarm_scope |= str_eq(s->spec.networks.v[i].id, n->id);
		}
	}
	return 0;
}

static int networks_read(struct req *r, struct view_txn *t, struct networks *all, struct err *e)
{
	if (view_list(t, &r->arena, key_prefix(&r->arena, "N", who(r)->login, STR_NONE), network_fields, sizeof(*all->v), all, e) ||
	    scopes_widen(r, t, all, e))
		return -1;
	pseudo_networks(r, all);
	return 0;
}

/* --- lists -------------------------------------------------------------------------------------------- */

static bool in_use(const struct network *n, const struct containers *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (container_is_running(&all->v[i]) && container_endpoint(&all->v[i], n->id))
			return true;
	return false;
}

static bool network_listed(const struct filters *f, const struct patterns *names, const struct network *n)
{
	const struct strs *ids = filters_get(f, "id"), *type = filters_get(f, "type");
	bool id_ok = !ids;

	for (size_t i = 0; ids && i < ids->n; i++)
		id_ok = id_ok || str_starts(n->id, ids->v[i]);
	if (type && !strs_has(type, n->builtin ? STR("builtin") : STR("custom")))
		return false;
	return id_ok && patterns_match(names, n->name) && filters_match(f, "driver", n->driver) && filters_match(f, "scope", network_scope(n)) &&
	       filters_match_labels(f, &n->labels);
}

static int type_check(const struct filters *f, struct err *e)
{
	const struct strs *type = filters_get(f, "type");

	for (size_t i = 0; type && i < type->n; i++)
		if (!str_is(type->v[i], "builtin") && !str_is(type->v[i], "custom"))
			return err_set(e, EINVAL, "invalid filter: 'type'='%.*s'", SHOWN(type->v[i]));
	return 0;
}

int networks_get(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "dangling", "driver", "id", "label", "label!", "name", "scope", "type", NULL };
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(64 << 20);
	struct render_env env = render_env_of(r);
	struct containers users = { 0 };
	struct networks all = { 0 };
	struct filters f;
	struct patterns names;
	bool given, dangling;
	size_t n = 0;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) || type_check(&f, e) ||
	    filters_patterns(&r->arena, &f, "name", &names, e) ||
	    filters_bool(&f, "dangling", &given, &dangling, e) || api_view(r, &t, e) || networks_read(r, &t, &all, e) ||
	    (given && containers_read(r, &t, &users, e)))
		return -1;
	view_end(&t);
	buf_char(&b, '[');
	for (size_t i = 0; i < all.n; i++) {
		const struct network *one = &all.v[i];

		if (!network_listed(&f, &names, one) || (given && dangling != (!one->builtin && !in_use(one, &users))))
			continue;
		if (n++)
			buf_char(&b, ',');
		render_network(&env, &b, one, NULL);
	}
	buf_char(&b, ']');
	return patterns_spent(&names, e) ? -1 : reply_json(r, 200, &b, e);
}

int network_inspect(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(16 << 20);
	struct render_env env = render_env_of(r);
	struct str scope = req_query(r, "scope");
	struct networks all = { 0 };
	struct containers users = { 0 };
	const struct network *n;

	if (api_view(r, &t, e) || networks_read(r, &t, &all, e) || containers_read(r, &t, &users, e))
		return -1;
	view_end(&t);
	if (scope.n && !str_is(scope, "local") && !str_is(scope, "swarm")) /* a service can be on any */
		return err_set(e, ENOENT, "network %.*s not found", SHOWN(req_var(r, "id")));
	n = network_pick(&all, req_var(r, "id"), e);
	if (!n)
		return -1;
	render_network(&env, &b, n, &users);
	return reply_json(r, 200, &b, e);
}

/* --- create ------------------------------------------------------------------------------------------- */

struct network_created { struct str id, warning; };
static const struct field network_created_fields[] = {
	FIELD(1, network_created, id,      "Id",      0),
	FIELD(2, network_created, warning, "Warning", 0),
	FIELD_END
};

int network_create(struct req *r, struct err *e)
{
	struct network_request q = { 0 };
	struct network out = { 0 };

	if (req_json(r, network_request_fields, &q, e) || api_network_create(r, &q, &out, e))
		return -1;
	return reply(r, 201, network_created_fields, &(struct network_created){ out.id, strs_join(&r->arena, &q.warnings, ' ') }, e);
}

/* --- remove, prune ------------------------------------------------------------------------------------ */

int network_remove(struct req *r, struct err *e)
{
	if (api_command(r, CMD_NETWORK_REMOVE, by_id_fields, &(struct by_id){ req_var(r, "id") }, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}

struct networks_pruned { struct strs names; };
static const struct field networks_pruned_fields[] = {
	FIELD(1, networks_pruned, names, "NetworksDeleted", FIELD_NULL_EMPTY),
	FIELD_END
};

int network_prune(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "label", "label!", "until", NULL };
	auto_view t = { 0 };
	struct filters f;
	struct networks all = { 0 };
	struct services services;
	struct networks_pruned out = { 0 };
	const struct strs *until;
	int64_t before = INT64_MAX;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) || api_view(r, &t, e) || networks_read(r, &t, &all, e) ||
	    services_read(r, &t, &services, e))
		return -1;
	view_end(&t);
	if ((until = filters_get(&f, "until")) && !clock_parse_until(until->v[0], &before))
		return err_set(e, EINVAL, "invalid filter 'until=%.*s'", SHOWN(until->v[0]));
	for (size_t i = 0; i < all.n; i++) {
		const struct network *n = &all.v[i];
		struct err used;                      /* the command refuses those in use */

		if (!n->builtin && n->created.ns < before && filters_match_labels(&f, &n->labels) && !services_need_network(&services, n->id) &&
		    !releases_need_network(r, n->id, n->name) && resource_allows(r, "deletefabricnetwork", "networks", n->id) &&
		    api_command(r, CMD_NETWORK_REMOVE, by_id_fields, &(struct by_id){ n->id }, NULL, NULL, &used) == 0)
			strs_add(&r->arena, &out.names, n->name);
	}
	return reply(r, 200, networks_pruned_fields, &out, e);
}

/* --- connect, disconnect ------------------------------------------------------------------------------ */

struct connect_request { struct str container; struct endpoint_config ep; };
const struct field connect_request_fields[] = {
	FIELD(1, connect_request, container, "Container", 0),
	FIELD_OBJ(2, connect_request, ep, "EndpointConfig", 0, endpoint_config_fields),
	FIELD_END
};

int network_connect(struct req *r, struct err *e)
{
	struct connect_request q = { 0 };
	struct network_join in = { .network = req_var(r, "id") };
	struct container c = { 0 };

	if (req_json(r, connect_request_fields, &q, e) || endpoint_wish(&q.ep, &in.ep, e) || named_container(r, q.container, &c, e) ||
	    api_network_connect(r, &c, &in, e))
		return -1;
	return reply_empty(r, 200, e);
}

struct disconnect_request { struct str container; bool force; };
const struct field disconnect_request_fields[] = {
	FIELD(1, disconnect_request, container, "Container", 0),
	FIELD(2, disconnect_request, force,     "Force",     0),
	FIELD_END
};

int network_disconnect(struct req *r, struct err *e)
{
	struct disconnect_request q = { 0 };
	struct network_leave in = { .network = req_var(r, "id") };
	struct container c = { 0 };

	if (req_json(r, disconnect_request_fields, &q, e) || named_container(r, q.container, &c, e) || api_network_disconnect(r, &c, &in, e))
		return -1;
	return reply_empty(r, 200, e);
}
