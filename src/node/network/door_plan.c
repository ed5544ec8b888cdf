#include "node/network/door_plan.h"

#include "base/log.h"
#include "base/map_values.h"
#include "model/account/sealed_credential.h"
#include "model/service/secret.h"
#include "node/authority.h"
#include "node/network/door.h"
#include "overlay/plan.h"
#include "store/view_records.h"

#include <errno.h>

#define NODE_ADDRESSES_MAX 8192 /* so that they leave room in a plan */

/* Root opens it, but leaves reading it to others. */
static int unseal_pem(struct node_role *n, struct arena *a, struct str chain, struct str sealed,
                      struct str *out, struct err *e)
{
	auto_secrets_key key = { 0 };
	struct str plain;
	char *both;

	if (secrets_key_load(a, n->rt.data, &key, e) || secret_open(a, &key, sealed, &plain, e))
		return -1;
	if (!chain.n && plain.n) { /* a byte order mark must stay in front */
		*out = plain;
		return 0;
	}
	both = arena_alloc(a, chain.n + plain.n + 1);
	bytes_copy(both, chain.p, chain.n);
	both[chain.n] = '\n';
	bytes_copy(both + chain.n + 1, plain.p, plain.n);
	secret_wipe((char *)plain.p, plain.n);
	*out = str_make(both, chain.n + plain.n + 1);
	return 0;
}

/* The keys of the files' present bytes serve as their version. */
static struct str users_version_of(struct arena *a, const struct pairs *files)
{
	struct strs all = { 0 };

	if (files->n <= 1)
		return files->n ? files->v[0].val : STR_NONE;
	for (size_t i = 0; i < files->n; i++)
		strs_add(a, &all, files->v[i].val);
	return hash_sha256_hex(a, strs_join(a, &all, ' '));
}

struct opener {
	struct node_role *n;
	struct view_txn *t;
	struct arena *a;
	bool takes_changes;
	LIST_OF(const struct route *) routes; /* of each site */
	struct map texts; /* a secret's key -> its text, since many routes may have the same */
};

/* The door reports what is unreadable. */
static struct str unsealed(struct opener *o, const struct route *route, struct str chain,
                           struct str sealed)
{
	struct str text = arena_str(o->a, STR(DOOR_UNREADABLE));
	struct err e;

	if (sealed.n && chain.n + sealed_size(sealed) <= DOOR_SECRET_MAX &&
	    unseal_pem(o->n, o->a, chain, sealed, &text, &e))
		log_failed("a secret of a route cannot be opened", &e, L("name", route->name));
	return text;
}

static struct str secret_text(struct opener *o, const struct route *route, struct str key)
{
	struct str *text = map_get(&o->texts, key);
	struct secret_data data = { 0 };
	struct err e;

	if (text)
		return *text;
	if (key.n && view_get(o->t, o->a, key, secret_data_fields, &data, &e) < 0)
		log_failed("a secret of a route cannot be read", &e, L("name", route->name));
	text = arena_new(o->a, struct str);
	*text = unsealed(o, route, STR_NONE, data.bytes);
	map_put(&o->texts, key, text);
	return *text;
}

/* An older door takes only one file, so with several it gets one that lets nobody in. */
static void users_open(struct opener *o, const struct route *route, struct door_site *site)
{
	const struct pairs *files = &route->users_files;

	if (!o->takes_changes) {
		site->users = secret_text(o, route, files->n == 1 ? files->v[0].val : STR(""));
		return;
	}
	for (size_t i = 0; i < files->n; i++)
		pairs_add(o->a, &site->users_files, files->v[i].key,
		          secret_text(o, route, files->v[i].val));
}

static void secrets_open(void *ctx, size_t index, struct door_site *site)
{
	struct opener *o = ctx;
	const struct route *route = o->routes.v[index];

	if (site->version.n && site->from_secret)
		site->pem = secret_text(o, route, site->version);
	else if (site->version.n)
		site->pem = unsealed(o, route, route->certificate.chain, route->certificate.key);
	if (site->users_version.n)
		users_open(o, route, site);
}

static struct door_site site_of(struct arena *a, const struct route *route)
{
	struct door_site site = {
		.name = route_has_options(&route->options) ? STR_NONE : route->name,
		.host = route->name,
		.account = route->account,
		.options = route->options,
		.excluded = route->excluded,
		.version = route->secret_key,
		.from_secret = route->secret.n != 0,
		.users_version = users_version_of(a, &route->users_files),
		.h2c = route->h2c,
		.holds = route->holds,
		.measured = route->scaled.n != 0,
	};

	/* Each certificate's key is sealed anew, and is far shorter than its chain. */
	if (!route->secret.n && route->certificate.chain.n)
		site.version = str_head(hash_sha256_hex(a, route->certificate.key), 16);
	return site;
}

/* An older door would send plain HTTP to a port that expects TLS. */
static void servers_of(struct arena *a, const struct route *route, const struct map *open,
                       bool door_has_tls, struct door_site *site)
{
	site->servers.v = arena_new_n(a, struct door_server, route->backends.n);
	for (size_t i = 0; i < route->backends.n; i++) {
		const struct door_backend *b = route->backends.v[i];

		if (b->ready && !route->options.redirect.n && map_get(open, b->container) &&
		    (door_has_tls || !b->route.tls))
			site->servers.v[site->servers.n++] =
				(struct door_server){ b->door_port, b->route.h2c, b->route.tls };
		if (b->streams_end)
			ARENA_APPEND(a, &site->streams_ends,
			             (struct door_streams_end){ b->door_port, b->streams_end });
	}
}

static void sites_add(struct opener *o, const struct account_routes *of, struct door_sites *out)
{
	for (const struct route *route = of->routes.v; route < of->routes.v + of->routes.n;
	     route++) {
		struct door_site site;

		if (!route->served)
			continue;
		site = site_of(o->a, route);
		servers_of(o->a, route, &of->open, o->takes_changes, &site);
		ARENA_APPEND(o->a, out, site);
		ARENA_APPEND(o->a, &o->routes, route);
	}
}

struct delivery_outcome door_plan_make(struct node_role *n, struct view_txn *t, struct arena *a,
                                       const struct door_routes *routes, struct delivery *d,
                                       struct door_plan *plan)
{
	struct opener o = { n, t, a, .takes_changes = d->takes_changes };
	/* While its authority is behind, this role is about to restart. */
	struct delivery_wants wants = { .open = authority_is_behind(t) ? NULL : secrets_open,
		                        .ctx = &o };
	struct delivery_outcome outcome;

	for (struct map_entry it = { 0 }; map_next_entry(&routes->accounts, &it);)
		if (!delivery_is_settled(d, it.key))
			sites_add(&o, it.val, &wants.sites);
	plan->thumbprint = routes->common.door.thumbprint;
	plan->proxies = routes->common.door.proxies;
	plan->api_name = routes->common.door.api_name;
	outcome = delivery_plan(d, a, &wants, plan);
	map_release(&o.texts);
	return outcome;
}

static void node_address_add(struct arena *a, struct pairs *all, struct str address)
{
	struct cidr uplinks;
	char text[IP_TEXT_MAX];
	struct ip ip;

	if (all->n == NODE_ADDRESSES_MAX || !ip_parse(address, &ip) ||
	    !cidr_parse(STR(OVERLAY_UPLINKS), &uplinks))
		return;
	pairs_add(a, all, address, arena_str(a, ip_format(uplinks.ip, text)));
}

struct pairs door_node_addresses(struct view_txn *t, struct arena *a)
{
	struct nodes nodes = { 0 };
	struct pairs all = { 0 };
	struct str host, port;

	view_nodes(t, a, &nodes, NULL);
	for (size_t i = 0; i < nodes.n; i++)
		if (host_port_cut(nodes.v[i].address, &host, &port))
			node_address_add(a, &all, host);
	for (size_t i = 0; i < nodes.n; i++)
		for (size_t k = 0; k < nodes.v[i].other_ips.n; k++)
			node_address_add(a, &all, nodes.v[i].other_ips.v[k]);
	return all;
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
		const struct pairs *files = &plan->sites.v[i].users_files;

		for (size_t k = 0; k < files->n; k++)
			secret_wipe((char *)files->v[k].val.p, files->v[k].val.n);
		secret_wipe((char *)plan->sites.v[i].pem.p, plan->sites.v[i].pem.n);
		secret_wipe((char *)plan->sites.v[i].users.p, plan->sites.v[i].users.n);
	}
	secret_wipe((char *)plan->order.account_key.p, plan->order.account_key.n);
	secret_wipe((char *)plan->order.binding.p, plan->order.binding.n);
	for (size_t i = 0; i < plan->order.former_keys.n; i++)
		secret_wipe((char *)plan->order.former_keys.v[i].p, plan->order.former_keys.v[i].n);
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
