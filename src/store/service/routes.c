#include "store/service/routes.h"

#include "base/clock.h"
#include "base/domain.h"
#include "base/map_values.h"
#include "base/version.h"
#include "model/command.h"
#include "model/keys.h"
#include "model/pool.h"
#include "model/secret.h"
#include "store/view_records.h"

#include <stdlib.h>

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

bool name_is_owned(struct view_txn *t, const struct door *door, struct str account, struct str name)
{
	auto_arena a = ARENA_INIT;
	struct str label, val;

	do {
		bool more, granted = view_get_raw(t, &a, key_make(&a, KEY_DOMAIN, account, name),
		                                  &val, NULL) == 1;

		more = str_cut(name, '.', &label, &name);
		if (granted || (more && str_eq(name, door->domain) && str_eq(label, account)))
			return true;
	} while (name.n);
	return false;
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

bool route_secret(struct view_txn *t, struct arena *a, struct str account, struct str name,
                  struct secret *out)
{
	struct secrets all = { 0 };

	view_list(t, a, key_prefix(a, KEY_SECRET, account), secret_fields, sizeof *all.v, &all,
	          NULL);
	for (size_t i = 0; i < all.n; i++)
		if (!all.v[i].is_config && str_eq(all.v[i].name, name)) {
			*out = all.v[i];
			return true;
		}
	return false;
}

static int backends_read(struct view_txn *t, struct arena *a, struct door_backends *out,
                         struct err *e)
{
	struct nodes nodes = { 0 };

	if (view_list(t, a, STR(KEY_DOOR_BACKEND "/"), door_backend_fields, sizeof *out->v, out,
	              e) ||
	    view_nodes(t, a, &nodes, e))
		return -1;
	for (size_t k = 0; k < nodes.n; k++)
		for (size_t i = 0; str_is(nodes.v[k].state, "lost") && i < out->n; i++)
			out->v[i].ready &= !str_eq(out->v[i].node, nodes.v[k].id);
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

/* A stopped container has a say only while none is ready. */
static void options_gather(struct route *route)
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
		take(&o->allow, b->route.options.allow);
		take(&o->users, b->route.options.users);
		o->strip |= b->route.options.strip;
		o->sticky |= b->route.options.sticky;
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

static bool has_dns_server(struct view_txn *t, struct arena *a)
{
	struct nodes nodes = { 0 };
	struct cluster dc = { 0 };

	if (view_cluster(t, a, &dc, NULL) == 1 && dc.records >= RECORDS_ACME)
		view_nodes(t, a, &nodes, NULL);
	for (size_t i = 0; i < nodes.n; i++)
		if (pairs_get(&nodes.v[i].listeners, STR("dns")))
			return true;
	return false;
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

/* Each name below LOGIN.DOMAIN is covered by the wildcard of its parent. */
static int wildcards_read(struct view_txn *t, struct arena *a, struct routes *all, struct err *e)
{
	bool can_order = all->door.acme.n && has_dns_server(t, a);

	for (struct route *route = all->v; route < all->v + all->n; route++) {
		struct certificate wildcard;
		struct str label, parent;

		str_cut(route->name, '.', &label, &parent);
		if (!route->served || route->secret.n || parent.n == all->door.domain.n ||
		    !host_in_domain(parent, all->door.domain))
			continue;
		if (certificate_read(t, a, arena_printf(a, "*.%.*s", STR_ARG(parent)), &wildcard,
		                     e))
			return -1;
		if (can_order || wildcard.chain.n)
			route_use_wildcard(route, wildcard);
	}
	return 0;
}

int routes_read(struct view_txn *t, struct arena *a, struct routes *out, struct err *e)
{
	auto_map index = { 0 };

	*out = (struct routes){ 0 };
	if (door_read(t, a, &out->door, e) || backends_read(t, a, &out->backends, e) ||
	    certificate_read(t, a, out->door.api_name, &out->of_api, e))
		return -1;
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
		options_gather(route);
		secret_share(route, out->v);
		route->owned = name_is_owned(t, &out->door, route->account, route->name);
		if (route->owned && certificate_read(t, a, route->name, &route->certificate, e))
			return -1;
	}
	routes_admit(out);
	return out->door.domain.n ? wildcards_read(t, a, out, e) : 0;
}
