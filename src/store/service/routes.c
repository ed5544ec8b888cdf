#include "store/service/routes.h"

#include "base/clock.h"
#include "base/domain.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/command.h"
#include "model/door/route_labels.h"
#include "model/keys.h"
#include "model/network/pool.h"
#include "store/service/route_guard.h"
#include "store/service/secret.h"
#include "store/view_records.h"

#include <stdlib.h>
#include <sys/param.h>

int door_read(struct view_txn *t, struct arena *a, struct door *out, struct err *e)
{
	*out = (struct door){ 0 };
	return view_get(t, a, STR(KEY_DOOR), door_fields, out, e) < 0 ? -1 : 0;
}

bool door_is_on_managers(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct door door;

	return door_read(t, &a, &door, NULL) == 0 && door.enabled && !door.address.n;
}

static int by_domain(const void *a, const void *b)
{
	return str_cmp(((const struct pair *)a)->key, ((const struct pair *)b)->key);
}

void domains_sort(struct pairs *domains)
{
	if (domains->n)
		qsort(domains->v, domains->n, sizeof *domains->v, by_domain);
}

const struct pair *domain_covering(const struct pairs *domains, struct str name)
{
	const struct pair *found = NULL;
	struct str label;

	for (; domains->n && name.n && !found; str_cut(name, '.', &label, &name))
		found = bsearch(&(struct pair){ .key = name }, domains->v, domains->n,
		                sizeof *domains->v, by_domain);
	return found;
}

bool name_is_owned(const struct pairs *domains, const struct door *door, struct str account,
                   struct str name)
{
	const struct pair *granted = domain_covering(domains, name);
	struct str label;

	if (granted)
		return str_eq(granted->val, account);
	while (str_cut(name, '.', &label, &name))
		if (str_eq(name, door->domain) && str_eq(label, account))
			return true;
	return false;
}

struct str login_domain(struct arena *a, const struct door *door, struct str login)
{
	struct str name = arena_printf(a, "%.*s.%.*s", STR_ARG(login), STR_ARG(door->domain));

	return door->domain.n && str_find(login, '.') < 0 && door_name_is_valid(name) ? name
	                                                                              : STR_NONE;
}

int domains_read(struct view_txn *t, struct arena *a, struct str account, struct pairs *out,
                 struct err *e)
{
	struct str prefix =
		account.n ? key_prefix(a, KEY_DOMAIN, str_head(account, 65)) : STR(KEY_DOMAIN "/");
	auto_records all = view_keys(t, prefix, e);
	struct str owner, domain;

	while (view_keys_next(&all))
		if (str_cut(arena_str(a, str_drop(all.key, sizeof KEY_DOMAIN)), '/', &owner,
		            &domain))
			pairs_add(a, out, domain, owner);
	return all.failed ? -1 : 0;
}

int domains_read_sorted(struct view_txn *t, struct arena *a, struct pairs *out, struct err *e)
{
	*out = (struct pairs){ 0 };
	if (domains_read(t, a, STR_NONE, out, e))
		return -1;
	domains_sort(out);
	return 0;
}

bool door_address_is_pooled(struct view_txn *t, struct str address)
{
	auto_arena a = ARENA_INIT;
	struct pools all = { 0 };
	struct pool_range range[2];
	struct ip ip;

	if (!ip_parse(address, &ip) ||
	    view_list(t, &a, STR(KEY_POOL "/"), pool_fields, sizeof *all.v, &all, NULL))
		return false;
	for (size_t i = 0; i < all.n; i++)
		if (pool_parse(&all.v[i], range, NULL) == 0 && pool_range_index(&range[0], ip) >= 0)
			return true;
	return false;
}

/* --- secrets --- */

static const struct field secret_version_fields[] = {
	FIELD(1, secret, id, "id", 0),
	FIELD(2, secret, account, "account", 0),
	FIELD(4, secret, is_config, "is_config", 0),
	FIELD(7, secret, revision, "revision", 0),
	FIELD_END,
};

/* `wanted` maps names to their struct secret, which stays zeroed if there is no such secret. Only
 * the records with these names are decoded. */
static int secrets_fill(struct view_txn *t, struct arena *a, struct str account,
                        const struct map *wanted, struct err *e)
{
	auto_records all = view_keys(t, key_prefix(a, KEY_SECRET, account), e);

	while (view_keys_next(&all)) {
		struct secret *to = map_get(wanted, secret_record_name(all.val)), s = { 0 };

		if (to && rec_decode(a, all.val, secret_version_fields, &s, NULL) == 0 &&
		    !s.is_config)
			rec_copy(a, secret_version_fields, to, &s);
	}
	return all.failed ? -1 : 0;
}

/* `accounts` maps each account to the map of the secrets that its routes name. */
static struct secret *secret_slot(struct arena *a, struct map *accounts, struct str account,
                                  struct str name)
{
	struct map *wanted = map_get(accounts, account);

	if (!wanted)
		map_put(accounts, account, wanted = arena_new(a, struct map));
	if (!map_get(wanted, name))
		map_put(wanted, name, arena_new(a, struct secret));
	return map_get(wanted, name);
}

static struct str key_of(struct arena *a, const struct secret *s)
{
	return s->id.n ? secret_data_key(a, s->account, s->id, s->revision) : STR("");
}

/* Gives the routes the keys of what is in `accounts`, and adds the names that it lacks. */
static void keys_set(struct arena *a, struct routes *all, struct map *accounts)
{
	for (struct route *it = all->v; it < all->v + all->n; it++) {
		if (it->secret.n)
			it->secret_key =
				key_of(a, secret_slot(a, accounts, it->account, it->secret));
		for (size_t i = 0; i < it->users_files.n; i++) {
			struct pair *file = &it->users_files.v[i];

			file->val = key_of(a, secret_slot(a, accounts, it->account, file->key));
		}
	}
}

/* Each account's secrets are passed once, however many routes name them. */
static int secrets_resolve(struct view_txn *t, struct arena *a, struct routes *all, struct err *e)
{
	auto_map accounts = { 0 };
	int rc = 0;

	keys_set(a, all, &accounts);
	for (struct map_entry it = { 0 }; rc == 0 && map_next_entry(&accounts, &it);)
		rc = secrets_fill(t, a, it.key, it.val, e);
	keys_set(a, all, &accounts);
	for (struct map_entry it = { 0 }; map_next_entry(&accounts, &it);)
		map_release(it.val);
	return rc;
}

/* --- routes --- */

struct str backend_record_account(struct str record)
{
	static const struct field account_field[] = { FIELD(2, door_backend, account, "account", 0),
		                                      FIELD_END };
	auto_arena unused = ARENA_INIT;
	struct door_backend b = { 0 };

	rec_decode_one(&unused, record, account_field, &b, NULL);
	return b.account;
}

int routes_add_backend(struct arena *a, struct routes *all, struct str record, struct err *e)
{
	struct door_backend b = { 0 };

	if (rec_decode(a, arena_str(a, record), door_backend_fields, &b, e))
		return -1;
	b.ready &= !strs_has(&all->lost_nodes, b.node);
	ARENA_APPEND(a, &all->backends, b);
	return 0;
}

static int by_name(const void *a, const void *b)
{
	const struct route *x = a, *y = b;

	return str_cmp(x->name, y->name) ?: str_cmp(x->account, y->account) ?: str_cmp(x->options.path, y->options.path);
}

/* `index` has each route's position, plus one. */
static void route_join(struct arena *a, struct routes *all, struct map *index, struct str name,
                       const struct door_backend *b)
{
	struct str key = key_make(a, "", b->account, name,
	                          b->route.options.path.n ? b->route.options.path : STR_NONE);
	struct route *route;

	if (!map_count(index, key)) {
		ARENA_APPEND(a, all,
		             (struct route){ .name = name,
		                             .account = b->account,
		                             .options.path = b->route.options.path });
		map_count_set(index, key, all->n);
	}
	route = &all->v[map_count(index, key) - 1];
	if (!(route->backends.n & (route->backends.n - 1))) { /* full at each power of two */
		const struct door_backend **more =
			arena_array(a, 2 * route->backends.n + 1, sizeof *more);

		for (size_t i = 0; i < route->backends.n; i++)
			more[i] = route->backends.v[i];
		route->backends.v = more;
	}
	route->backends.v[route->backends.n++] = b;
}

int64_t route_ready(const struct route *route)
{
	int64_t ready = 0;

	for (size_t i = 0; i < route->backends.n; i++)
		ready += route->backends.v[i]->ready;
	return ready;
}

static void take(struct str *option, struct str value)
{
	*option = option->n ? *option : value;
}

static void guards_add(struct arena *a, struct route *route, const struct route_options *more)
{
	struct route_options *o = &route->options;

	o->allow = allow_lists_intersect(a, o->allow, more->allow);
	take(&o->users, more->users);
	if (!more->users.n || pairs_get(&route->users_files, more->users))
		return;
	if (route->users_files.n < ROUTE_USERS_MAX)
		pairs_add(a, &route->users_files, more->users, STR(""));
	else
		o->allow = STR(ALLOW_NOBODY);
}

/* A stopped container has a say only while none is ready. */
static void options_gather(struct arena *a, struct route *route)
{
	struct route_options *o = &route->options;
	bool any_ready = route_ready(route), is_host = false;

	for (size_t i = 0; i < route->backends.n; i++) {
		const struct door_backend *b = route->backends.v[i];

		route->holds |= b->holds;
		take(&route->scaled, b->scaled);
		if (any_ready && !b->ready)
			continue;
		is_host |= strs_has(&b->route.names, route->name);
		take(&o->redirect, b->route.names.v[0]);
		take(&route->secret, b->route.secret);
		guards_add(a, route, &b->route.options);
		o->strip |= b->route.options.strip;
		o->sticky |= b->route.options.sticky;
		o->http1_only |= b->route.options.http1_only;
		o->timeout_s = MAX(o->timeout_s, b->route.options.timeout_s);
		route->h2c |= b->route.h2c;
	}
	o->redirect = is_host ? STR_NONE : o->redirect;
}

/* A name has one certificate, so the first secret among its routes is that of them all. */
static void secret_share(struct route *route, const struct route *first)
{
	route->repeats = route > first && str_eq(route->name, route[-1].name) &&
	                 str_eq(route->account, route[-1].account);
	if (route->repeats && route[-1].secret.n)
		route->secret = route[-1].secret;
	for (; route->repeats && route->secret.n && !route[-1].secret.n; route--)
		route[-1].secret = route->secret;
}

/* The protocol is chosen in the handshake, before any path is known. */
static void http1_share(struct route *route)
{
	if (route->repeats)
		route->options.http1_only |= route[-1].options.http1_only;
	for (; route->repeats && route->options.http1_only && !route[-1].options.http1_only;
	     route--)
		route[-1].options.http1_only = true;
}

void routes_admit(struct routes *all)
{
	auto_map counts = { 0 };

	for (struct route *route = all->v; route < all->v + all->n; route++) {
		size_t before = map_count(&counts, route->account);

		route->served = route->owned && before < DOOR_NAMES_PER_ACCOUNT;
		if (route->served)
			map_count_set(&counts, route->account, before + 1);
	}
}

static int certificate_read(struct view_txn *t, struct arena *a, struct str name,
                            struct certificate *out, struct err *e)
{
	*out = (struct certificate){ .name = name };
	return view_get(t, a, certificate_key(a, name), certificate_fields, out, e) < 0 ? -1 : 0;
}

/* A name falls back to its own certificate when the wildcard's orders fail, unless that lasts for
 * another week. Until the one to be ordered is there, the other's chain serves. */
void route_use_wildcard(struct route *route, struct certificate wildcard)
{
	bool falls_back = (wildcard.error.n || wildcard.attempts > 1) &&
	                  wildcard.expires.ns - wildcard.next_order.ns < 7 * NS_PER_DAY;
	struct certificate other = falls_back ? wildcard : route->certificate;

	route->wildcard = wildcard;
	if (!falls_back)
		route->certificate = wildcard;
	if (!route->certificate.chain.n ||
	    (falls_back && other.expires.ns > route->certificate.expires.ns)) {
		route->certificate.chain = other.chain;
		route->certificate.key = other.key;
		route->certificate.expires = other.expires;
	}
}

static bool is_below_login(const struct door *door, struct str name)
{
	struct str label, parent;

	str_cut(name, '.', &label, &parent);
	return door->domain.n && parent.n != door->domain.n && host_in_domain(parent, door->domain);
}

/* Each name below LOGIN.DOMAIN is covered by the wildcard of its parent. No other wildcard can be
 * ordered, since that takes a record in the DNS. */
static int wildcards_read(struct view_txn *t, struct arena *a, struct routes *all, struct err *e)
{
	bool can_order = all->door.domain.n && all->door.acme.n && all->has_dns_server;

	for (struct route *route = all->v; route < all->v + all->n; route++) {
		struct certificate wildcard;
		struct str label, parent;

		if (!route->served || route->secret.n)
			continue;
		if (door_host_is_wildcard(route->name)) {
			if (!can_order || !is_below_login(&all->door, route->name))
				route->certificate.name = STR_NONE;
			continue;
		}
		if (!is_below_login(&all->door, route->name))
			continue;
		str_cut(route->name, '.', &label, &parent);
		if (certificate_read(t, a, arena_printf(a, "*.%.*s", STR_ARG(parent)), &wildcard,
		                     e))
			return -1;
		if (can_order || wildcard.chain.n)
			route_use_wildcard(route, wildcard);
	}
	return 0;
}

int routes_begin(struct view_txn *t, struct arena *a, struct routes *out, struct err *e)
{
	struct nodes nodes = { 0 };

	*out = (struct routes){ 0 };
	if (door_read(t, a, &out->door, e) || view_nodes(t, a, &nodes, e) ||
	    domains_read_sorted(t, a, &out->domains, e))
		return -1;
	for (const struct node *node = nodes.v; node < nodes.v + nodes.n; node++) {
		if (str_is(node->state, "lost"))
			strs_add(a, &out->lost_nodes, node->id);
		if (pairs_get(&node->listeners, STR("dns")))
			out->has_dns_server = true;
	}
	return certificate_read(t, a, out->door.api_name, &out->of_api, e);
}

int routes_read_of(struct view_txn *t, struct arena *a, struct str account, struct routes *out,
                   struct err *e)
{
	auto_records all = view_keys(t, STR(KEY_DOOR_BACKEND "/"), e);

	if (routes_begin(t, a, out, e))
		return -1;
	while (view_keys_next(&all))
		if ((!account.n || str_eq(backend_record_account(all.val), account)) &&
		    routes_add_backend(a, out, all.val, e))
			return -1;
	return all.failed ? -1 : routes_derive(t, a, out, e);
}

int routes_read(struct view_txn *t, struct arena *a, struct routes *out, struct err *e)
{
	return routes_read_of(t, a, STR_NONE, out, e);
}

/* A wildcard stands for one label, so of another account's domain it matches only the top. */
static void exclusions_find(struct arena *a, const struct pairs *domains, struct route *route)
{
	struct str label, parent;

	if (route->repeats) {
		route->excluded = route[-1].excluded;
		return;
	}
	for (const struct pair *it = domains->v; it < domains->v + domains->n; it++)
		if (str_cut(it->key, '.', &label, &parent) &&
		    str_eq(parent, certificate_host(route->name)) &&
		    !str_eq(it->val, route->account))
			strs_add(a, &route->excluded, it->key);
}

int routes_derive(struct view_txn *t, struct arena *a, struct routes *out, struct err *e)
{
	auto_map index = { 0 };

	for (const struct door_backend *b = out->backends.v; b < out->backends.v + out->backends.n;
	     b++) {
		for (size_t i = 0; i < b->route.names.n; i++)
			route_join(a, out, &index, b->route.names.v[i], b);
		for (size_t i = 0; i < b->route.redirects.n; i++)
			route_join(a, out, &index, b->route.redirects.v[i], b);
	}
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_name);
	for (struct route *route = out->v; route < out->v + out->n; route++) {
		options_gather(a, route);
		secret_share(route, out->v);
		http1_share(route);
		route->owned =
			name_is_owned(&out->domains, &out->door, route->account, route->name);
		if (route->owned && door_host_is_wildcard(route->name))
			exclusions_find(a, &out->domains, route);
		if (route->owned && certificate_read(t, a, route->name, &route->certificate, e))
			return -1;
	}
	routes_admit(out);
	if (secrets_resolve(t, a, out, e))
		return -1;
	return wildcards_read(t, a, out, e);
}

bool routes_need_new_door(const struct routes *all)
{
	for (size_t i = 0; i < all->backends.n; i++)
		if (route_needs_new_door(&all->backends.v[i].route))
			return true;
	return all->door.proxies.n;
}
