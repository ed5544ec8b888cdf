#include "node/network/door_routes.h"

#include "base/map_values.h"
#include "model/command.h"
#include "overlay/port_list.h"
#include "store/view_records.h"

#include <netinet/in.h>
#include <stdlib.h>

/* One call of door_routes_follow(). */
struct reading {
	struct view_txn *t;
	const struct routes_reader *reader;
	bool everything;
	struct arena arena; /* of `common`, if everything is read */
	struct routes common;
	struct map accounts;  /* login -> struct account_routes, as they are now */
	struct map unreached; /* the accounts with a backend that got no port */
};

static void account_free(struct account_routes *of)
{
	if (!of)
		return;
	map_release(&of->open);
	arena_release(&of->arena);
	free(of);
}

static void accounts_release(struct map *accounts)
{
	for (struct map_entry it = { 0 }; map_next_entry(accounts, &it);)
		account_free(it.val);
	map_release(accounts);
}

static void reading_release(struct reading *r)
{
	accounts_release(&r->accounts);
	map_release(&r->unreached);
	arena_release(&r->arena);
}

void door_routes_release(struct door_routes *all)
{
	accounts_release(&all->accounts);
	map_release(&all->notes);
	map_release(&all->doubted);
	arena_release(&all->arena);
	*all = (struct door_routes){ 0 };
}

void door_routes_doubt(struct door_routes *all, struct str account)
{
	if (map_get(&all->accounts, account))
		map_count_set(&all->doubted, account, 1);
}

void door_routes_doubt_all(struct door_routes *all)
{
	all->is_current = false;
}

/* --- one account --- */

static void ports_open(struct reading *r, struct account_routes *of)
{
	const struct door_backends *backends = &of->routes.backends;
	enum { UNREACHED = 1, REACHED };
	auto_map networks = { 0 };

	for (const struct door_backend *b = backends->v; b < backends->v + backends->n; b++) {
		struct overlay_port port = { b->network, IPPROTO_TCP,
			                     .host_port = (uint16_t)b->door_port,
			                     .port = (uint16_t)b->route.port };
		bool is_remote = !str_eq(b->node, r->reader->node);

		if (!ip_parse(b->ip, &port.ip))
			continue;
		if (is_remote && !map_count(&networks, b->network))
			map_count_set(&networks, b->network,
			              r->reader->is_reached(r->reader->ctx, r->t, b) ? REACHED
			                                                             : UNREACHED);
		if (is_remote && map_count(&networks, b->network) == UNREACHED) {
			map_count_set(&r->unreached, b->account, 1);
			continue;
		}
		ARENA_APPEND(&of->arena, &of->ports, port);
		map_put(&of->open, b->container, of);
	}
}

/* `of` is NULL for an account without backends. */
static struct door_ports ports_of(const struct account_routes *of)
{
	return of ? of->ports : (struct door_ports){ 0 };
}

/* Of the orders that are due at once, the first name comes first, on every node. */
static void order_consider(struct next_order *first, struct next_order other)
{
	if (other.order.name.n &&
	    (other.due_ns < first->due_ns ||
	     (other.due_ns == first->due_ns && str_cmp(other.order.name, first->order.name) < 0)))
		*first = other;
}

static struct next_order order_of(const struct certificate *cert, struct str account)
{
	return (struct next_order){ { cert->name, .account = account }, cert->next_order.ns };
}

static struct next_order first_order(const struct routes *routes)
{
	struct next_order first = { .due_ns = INT64_MAX };

	for (const struct route *route = routes->v; route < routes->v + routes->n; route++)
		if (route->served && !route->secret.n && route_needs_certificate(route)) {
			order_consider(&first, order_of(&route->wildcard, route->account));
			order_consider(&first, order_of(&route->certificate, route->account));
		}
	return first;
}

/* --- what has changed --- */

/* Doubts the accounts whose notes have changed, come or gone. */
static int notes_compare(struct door_routes *all, struct view_txn *t, struct err *e)
{
	auto_records notes = view_keys(t, STR(KEY_DOOR_ACCOUNT "/"), e);
	auto_map before = all->notes;
	struct str account, rest;
	uint64_t revision;

	all->notes = (struct map){ 0 };
	while (view_keys_next(&notes)) {
		if (!str_cut(notes.name, '/', &account, &rest) || !str_to_u64(notes.val, &revision))
			continue;
		if (map_count(&before, account) != revision)
			map_count_set(&all->doubted, account, 1);
		map_count_set(&all->notes, account, revision);
		map_del(&before, account);
	}
	for (struct map_entry it = { 0 }; map_next_entry(&before, &it);)
		map_count_set(&all->doubted, it.key, 1);
	return notes.failed ? -1 : 0;
}

static int accounts_read(struct reading *r, const struct map *doubted, struct err *e)
{
	auto_records backends = view_keys(r->t, STR(KEY_DOOR_BACKEND "/"), e);
	struct account_routes *of;

	while (view_keys_next(&backends)) {
		struct str account = backend_record_account(backends.val);

		if (!r->everything && !map_count(doubted, account))
			continue;
		if (!(of = map_get(&r->accounts, account))) {
			of = or_die(calloc(1, sizeof *of));
			of->routes = r->common;
			map_put(&r->accounts, account, of);
		}
		if (routes_add_backend(&of->arena, &of->routes, backends.val, e))
			return -1;
	}
	if (backends.failed)
		return -1;
	for (size_t at = 0; (of = map_next_value(&r->accounts, &at));) {
		if (routes_derive(r->t, &of->arena, &of->routes, e))
			return -1;
		ports_open(r, of);
		of->next = first_order(&of->routes);
	}
	return 0;
}

/* `is` is NULL if the account has no backends. */
static void account_replace(struct door_routes *all, struct arena *a, struct str account,
                            struct account_routes *is, struct routes_news *news)
{
	struct door_ports had, has = ports_of(is);
	struct account_routes *was;

	account = arena_str(a, account);
	was = is ? map_put(&all->accounts, account, is) : map_del(&all->accounts, account);
	strs_add(a, &news->accounts, account);
	had = ports_of(was);
	news->ports |= !port_lists_eq(had.v, had.n, has.v, has.n);
	account_free(was);
}

static void reading_take(struct door_routes *all, struct reading *r, struct arena *a,
                         struct routes_news *news)
{
	for (struct map_entry it = { 0 }; map_next_entry(&all->accounts, &it);)
		if ((r->everything || map_count(&all->doubted, it.key)) &&
		    !map_get(&r->accounts, it.key))
			account_replace(all, a, it.key, NULL, news);
	for (struct map_entry it = { 0 }; map_next_entry(&r->accounts, &it);)
		account_replace(all, a, it.key, it.val, news);
	map_release(&r->accounts);
	map_release(&all->doubted);
	all->doubted = r->unreached;
	r->unreached = (struct map){ 0 };
	if (r->everything) {
		arena_release(&all->arena);
		all->arena = r->arena;
		all->common = r->common;
		r->arena = (struct arena)ARENA_INIT;
		news->common = true;
	}
}

static struct next_order next_order(const struct door_routes *all)
{
	struct next_order first = { .due_ns = INT64_MAX };
	const struct account_routes *of;

	if (!all->common.door.acme.n)
		return first;
	order_consider(&first, order_of(&all->common.of_api, STR(OPERATOR_ACCOUNT)));
	for (size_t at = 0; (of = map_next_value(&all->accounts, &at));)
		order_consider(&first, of->next);
	return first;
}

int door_routes_follow(struct door_routes *all, struct view_txn *t, struct arena *a,
                       const struct routes_reader *reader, struct routes_news *news, struct err *e)
{
	__attribute__((cleanup(reading_release))) struct reading r = { t, reader,
		                                                       .common = all->common };
	int64_t changed = view_get_number(t, STR(KEY_DOOR_CHANGED)), changed_all;

	*news = (struct routes_news){ 0 };
	if (all->is_current && changed == all->changed && !all->doubted.n)
		return 0;
	changed_all = view_get_number(t, STR(KEY_DOOR_CHANGED_ALL));
	r.everything = !all->is_current || changed_all != all->changed_all;
	if (notes_compare(all, t, e) || (r.everything && routes_begin(t, &r.arena, &r.common, e)) ||
	    accounts_read(&r, &all->doubted, e))
		return -1;
	reading_take(all, &r, a, news);
	all->next = next_order(all);
	all->is_current = true;
	all->changed = changed;
	all->changed_all = changed_all;
	return 0;
}

bool door_routes_need_new_door(const struct door_routes *all)
{
	const struct account_routes *of;

	for (size_t at = 0; (of = map_next_value(&all->accounts, &at));)
		if (routes_need_new_door(&of->routes))
			return true;
	return routes_need_new_door(&all->common);
}

struct door_ports door_routes_ports(const struct door_routes *all, struct arena *a,
                                    struct ip source)
{
	struct door_ports ports = { 0 };
	const struct account_routes *of;

	for (size_t at = 0; (of = map_next_value(&all->accounts, &at));)
		for (size_t i = 0; i < of->ports.n; i++) {
			ARENA_APPEND(a, &ports, of->ports.v[i]);
			ports.v[ports.n - 1].host_ip = source;
		}
	return ports;
}
