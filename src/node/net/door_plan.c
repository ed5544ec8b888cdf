#include "node/net/door_plan.h"

#include "base/log.h"
#include "model/sealed_credential.h"
#include "model/secret.h"
#include "node/machine.h"
#include "node/net/door.h"
#include "store/view_records.h"

#include <errno.h>

#define CERTIFICATES_PER_PLAN 16 /* opening one takes 2 ms */
#define SECRET_MAX            (32 << 10)

/* Root opens it, but leaves reading it to others. */
static int unseal_pem(struct node_role *n, struct arena *a, struct str chain, struct str sealed,
                      struct str *out, struct err *e)
{
	auto_secrets_key key = { 0 };
	struct str plain;
	char *both;

	if (secrets_key_load(a, n->rt.data, &key, e) || secret_open(a, &key, sealed, &plain, e))
		return -1;
	both = arena_alloc(a, chain.n + plain.n + 1);
	bytes_copy(both, chain.p, chain.n);
	both[chain.n] = '\n';
	bytes_copy(both + chain.n + 1, plain.p, plain.n);
	secret_wipe((char *)plain.p, plain.n);
	*out = str_make(both, chain.n + plain.n + 1);
	return 0;
}

/* The key of its present bytes, which serves as their version. */
static struct str secret_key_of(struct view_txn *t, struct arena *a, struct str account,
                                struct str name)
{
	struct secret secret;

	if (!name.n || !route_secret(t, a, account, name, &secret))
		return STR_NONE;
	return secret_data_key(a, secret.account, secret.id, secret.revision);
}

/* Opens the secret with this key, or without one the route's certificate. */
static struct str opened(struct node_role *n, struct view_txn *t, struct arena *a,
                         const struct route *route, struct str secret_key)
{
	struct secret_data data = { route->certificate.key };
	struct str text = arena_str(a, STR("unreadable")); /* the door reports that */
	struct err e;

	if ((secret_key.n && view_get(t, a, secret_key, secret_data_fields, &data, &e) < 0) ||
	    (data.bytes.n <= SECRET_MAX &&
	     unseal_pem(n, a, secret_key.n ? STR_NONE : route->certificate.chain, data.bytes, &text,
	                &e)))
		log_failed("a secret of a route cannot be opened", &e, L("name", route->name));
	return text;
}

static struct door_site site_of(struct view_txn *t, struct arena *a, const struct route *route)
{
	struct door_site site = {
		.name = route_has_options(&route->options) ? STR_NONE : route->name,
		.host = route->name,
		.account = route->account,
		.options = route->options,
		.version = secret_key_of(t, a, route->account, route->secret),
		.from_secret = route->secret.n != 0,
		.users_version = secret_key_of(t, a, route->account, route->options.users),
		.h2c = route->h2c,
		.holds = route->holds,
		.measured = route->scaled.n != 0,
	};

	if (!route->secret.n && route->certificate.chain.n)
		site.version = str_head(hash_sha256_hex(a, route->certificate.chain), 16);
	return site;
}

static void servers_of(struct arena *a, const struct route *route, const struct map *open,
                       struct door_site *site)
{
	site->servers.v = arena_new_n(a, struct door_server, route->backends.n);
	for (size_t i = 0; i < route->backends.n; i++) {
		const struct door_backend *b = route->backends.v[i];

		if (b->ready && !route->options.redirect.n && map_get(open, b->container))
			site->servers.v[site->servers.n++] =
				(struct door_server){ b->door_port, b->route.h2c };
	}
}

void door_plan_make(struct node_role *n, struct view_txn *t, struct arena *a,
                    const struct routes *routes, const struct map *open, struct map *sent,
                    struct door_plan *out)
{
	struct map held = { 0 };
	bool behind = authority_is_behind(t); /* then this role is about to restart */
	int count = 0;

	*out = (struct door_plan){ .thumbprint = routes->door.thumbprint };
	out->sites.v = arena_new_n(a, struct door_site, routes->n);
	for (const struct route *route = routes->v; route < routes->v + routes->n; route++) {
		struct door_site *site = &out->sites.v[out->sites.n];
		struct str which;

		if (!route->served)
			continue;
		*site = site_of(t, a, route);
		out->sites.n++;
		servers_of(a, route, open, site);
		which = arena_printf(a, "%.*s%.*s %.*s %.*s", STR_ARG(route->name),
		                     STR_ARG(route->options.path), STR_ARG(site->version),
		                     STR_ARG(site->users_version));
		if ((site->version.n || site->users_version.n) && !map_get(sent, which)) {
			if (behind || count++ >= CERTIFICATES_PER_PLAN)
				continue;
			if (site->version.n)
				site->pem = opened(n, t, a, route,
				                   site->from_secret ? site->version : STR_NONE);
			if (site->users_version.n)
				site->users = opened(n, t, a, route, site->users_version);
		}
		map_put(&held, which, n);
	}
	out->partial = count > CERTIFICATES_PER_PLAN;
	map_release(sent);
	*sent = held;
}

int door_plan_order(struct node_role *n, struct view_txn *t, struct arena *a,
                    const struct door *door, struct str name, struct door_plan *plan, struct err *e)
{
	struct acme_order order = {
		.name = name, .directory = door->acme, .ca = door->acme_ca, .email = door->email
	};
	auto_records all = view_records(t, STR(KEY_DOOR_SEALED), sealed_credential_fields, e);
	auto_secrets_key key = { 0 };
	struct sealed_credential one;
	struct str plain;

	if (secrets_key_load(a, n->rt.data, &key, e) ||
	    secret_open(a, &key, door->account_key, &order.account_key, e))
		return -1;
	while (RECORDS_NEXT(&all, &one)) {
		if (secret_open(a, &key, one.sealed, &plain, e))
			log_failed("a key for the CA cannot be opened", e, L("key", all.key));
		else if (str_is(all.key, KEY_ACME_BINDING))
			order.binding = plain;
		else
			strs_add(a, &order.former_keys, plain);
	}
	order.seal_for = arena_str(a, str_make(key.sealer.point, SEAL_POINT));
	plan->order = order;
	return 0;
}

void door_plan_wipe(struct door_plan *plan)
{
	for (size_t i = 0; i < plan->sites.n; i++) {
		secret_wipe((char *)plan->sites.v[i].pem.p, plan->sites.v[i].pem.n);
		secret_wipe((char *)plan->sites.v[i].users.p, plan->sites.v[i].users.n);
	}
	secret_wipe((char *)plan->order.account_key.p, plan->order.account_key.n);
	secret_wipe((char *)plan->order.binding.p, plan->order.binding.n);
	for (size_t i = 0; i < plan->order.former_keys.n; i++)
		secret_wipe((char *)plan->order.former_keys.v[i].p, plan->order.former_keys.v[i].n);
}

static void order_consider(const struct certificate *cert, struct str account, int64_t *first,
                           struct door_order *out)
{
	if (cert->name.n && cert->next_order.ns < *first) {
		*first = cert->next_order.ns;
		*out = (struct door_order){ cert->name, account };
	}
}

int64_t door_next_order(const struct routes *routes, struct door_order *out)
{
	int64_t first = INT64_MAX;

	order_consider(&routes->of_api, STR(OPERATOR_ACCOUNT), &first, out);
	for (const struct route *route = routes->v; route < routes->v + routes->n; route++)
		if (route->served && !route->secret.n && route_needs_certificate(route)) {
			order_consider(&route->wildcard, route->account, &first, out);
			order_consider(&route->certificate, route->account, &first, out);
		}
	return routes->door.acme.n ? first : INT64_MAX;
}

/* The api role gets this one key and no other. */
int op_door_api_certificate(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;
	struct certificate cert = { 0 };
	auto_view t = { 0 };
	struct door door;
	int rc;

	(void)in;
	if (view_begin(n->view, &t, e) || door_read(&t, r->arena, &door, e) ||
	    view_get(&t, r->arena, certificate_key(r->arena, door.api_name), certificate_fields,
	             &cert, e) < 0)
		return -1;
	if (!door.api_name.n || !cert.chain.n)
		return err_set(e, ENOENT, "the APIs have no certificate from the door");
	if (unseal_pem(n, r->arena, STR_NONE, cert.key, &cert.key, e))
		return -1;
	rc = ipc_reply(r, certificate_fields, &cert, NULL, 0);
	secret_wipe((char *)cert.key.p, cert.key.n);
	return rc;
}
