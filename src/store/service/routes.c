#include "store/service/routes.h"

#include "base/map_values.h"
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

bool route_secret(struct view_txn *t, struct arena *a, const struct route *route,
                  struct secret *out)
{
	struct secrets all = { 0 };

	view_list(t, a, key_prefix(a, KEY_SECRET, route->account), secret_fields, sizeof *all.v,
	          &all, NULL);
	for (size_t i = 0; i < all.n; i++)
		if (!all.v[i].is_config && str_eq(all.v[i].name, route->secret)) {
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

	return str_cmp(x->name, y->name) ?: str_cmp(x->account, y->account);
}

/* `index` has each route's position, plus one. */
static void route_join(struct arena *a, struct routes *all, struct map *index, struct str name,
                       const struct door_backend *b)
{
	struct str key = key_make(a, "", b->account, name);
	struct route *route;

	if (!map_count(index, key)) {
		ARENA_APPEND(a, all, (struct route){ .name = name, .account = b->account });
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

/* A stopped container has a say only while none is ready. */
static struct str secret_of(const struct route *route)
{
	struct str of_any = STR_NONE;
	bool any_ready = false;

	for (size_t i = 0; i < route->backends.n; i++) {
		const struct door_backend *b = route->backends.v[i];

		if (b->ready && b->route.secret.n)
			return b->route.secret;
		any_ready |= b->ready;
		of_any = of_any.n ? of_any : b->route.secret;
	}
	return any_ready ? STR_NONE : of_any;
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

int routes_read(struct view_txn *t, struct arena *a, struct routes *out, struct err *e)
{
	auto_map index = { 0 };

	*out = (struct routes){ 0 };
	if (door_read(t, a, &out->door, e) || backends_read(t, a, &out->backends, e))
		return -1;
	for (size_t i = 0; i < out->backends.n; i++)
		for (size_t k = 0; k < out->backends.v[i].route.names.n; k++)
			route_join(a, out, &index, out->backends.v[i].route.names.v[k],
			           &out->backends.v[i]);
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_name);
	for (struct route *route = out->v; route < out->v + out->n; route++) {
		route->secret = secret_of(route);
		route->owned = name_is_owned(t, &out->door, route->account, route->name);
		if (route->owned && view_get(t, a, certificate_key(a, route->name),
		                             certificate_fields, &route->certificate, e) < 0)
			return -1;
	}
	routes_admit(out);
	return 0;
}
