#include "overlay/own.h"

#include "base/map_values.h"
#include "overlay/state.h"
#include "overlay/transit.h"

#include <errno.h>

enum { ADDRESSES, OPEN, REMAP, ALL_OPEN, SETS };
static const char *const set_names[SETS] = {
	RULES_OWN,
	RULES_OWN_OPEN,
	RULES_OWN_REMAP,
	RULES_OWN_ALL,
};
_Static_assert(SETS == OWN_SETS, "struct net_own");

struct part { /* of the list: one network's */
	struct overlay_own *v;
	size_t n;
	uint64_t digest;
};

void net_own_release(struct net_own *own)
{
	for (size_t f = 0; f < 2; f++)
		for (size_t s = 0; s < SETS; s++)
			nft_elems_release(&own->sets[f][s]);
	nft_elems_release(&own->routes);
}

bool net_own_remaps_to(const struct net *n, struct ip own, uint16_t port)
{
	const struct nft_tuple target = rules_target(own, port), *to;

	for (size_t at = 0; (to = map_next_value(&n->own.sets[0][REMAP].by_key, &at));)
		if (nft_tuple_eq(to, &target))
			return true;
	return false;
}

static void add_elements(struct nft_elems sets[SETS], const struct overlay_own *own)
{
	struct nft_tuple address = rules_address(own->ip);

	nft_elems_add(&sets[ADDRESSES], &address, NULL);
	if (own->all_open)
		nft_elems_add(&sets[ALL_OPEN], &address, NULL);
	for (size_t i = 0; i < own->nports; i++) {
		const struct own_port *p = &own->ports[i];
		struct nft_tuple key = rules_port((uint8_t)p->proto, own->ip, p->outside);
		struct nft_tuple to = rules_target(own->ip, p->inside);

		if (p->outside == p->inside)
			nft_elems_add(&sets[OPEN], &key, NULL);
		else
			nft_elems_add(&sets[REMAP], &key, &to);
	}
}

static int update_sets(struct net *n, const struct part *want, bool known, struct err *e)
{
	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		struct nft_elems sets[SETS] = { 0 };

		for (size_t i = 0; i < want->n; i++)
			if (want->v[i].ip.family == families[f].ip)
				add_elements(sets, &want->v[i]);
		nft_table_use(&n->nft, families[f].nft, OVERLAY_NET_TABLE);
		for (size_t s = 0; s < SETS; s++)
			nft_set_become(&n->nft, set_names[s], &n->own.sets[f][s], known, &sets[s]);
	}
	return nft_commit(&n->nft, e);
}

/* The set tells which routes an earlier process made. */
static int recall_routes(struct net *n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct nft_pairs found;

	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		nft_table_use(&n->nft, families[f].nft, OVERLAY_NET_TABLE);
		if (nft_list(&n->nft, &a, RULES_OWN, &found, e))
			return -1;
		for (size_t i = 0; i < found.n; i++)
			nft_elems_add(&n->own.routes, &found.v[i].key, NULL);
	}
	return 0;
}

static int update_routes(struct overlay *o, struct net *n, const struct part *want, bool known,
                         struct err *e)
{
	auto_netlink inside = NETLINK_INIT;
	auto_netlink outside = NETLINK_INIT;
	struct nft_elems routes = { 0 };
	char name[16];
	int uplink;

	if (netlink_open(&inside, n->netns, e) || netlink_open(&outside, -1, e))
		return -1;
	uplink = link_index(&outside, plan_uplink_name(o->instance, (uint32_t)n->slot, name));
	if (!uplink)
		return err_set(e, ENODEV, "the uplink %s is gone", name);
	for (const struct overlay_own *own = want->v; own < want->v + want->n; own++) {
		struct nft_tuple key = rules_address(own->ip), via = rules_address(own->via);

		nft_elems_add(&routes, &key, &via);
		if (known && nft_tuple_eq(&via, nft_elems_get(&n->own.routes, &key)))
			continue;
		route_add(&inside, OVERLAY_BRIDGE_INDEX, host_prefix(own->ip), own->via);
		route_add(&outside, uplink, host_prefix(own->ip),
		          own->ip.family == 6 ? plan_uplink6(n->uplink_net) : n->uplink_net);
	}
	for (struct map_entry it = { 0 }; map_next_entry(&n->own.routes.by_key, &it);) {
		struct ip ip = { .family = it.key.n == 4 ? 4 : 6 };

		if (map_get(&routes.by_key, it.key))
			continue;
		memcpy(ip.b, it.key.p, it.key.n);
		route_del(&outside, &(struct route){ .index = uplink, .to = host_prefix(ip) });
		route_del(&inside, &(struct route){ .to = host_prefix(ip) });
	}
	nft_elems_release(&n->own.routes);
	n->own.routes = routes;
	return netlink_commit(&inside, e) | netlink_commit(&outside, e);
}

static int update(struct overlay *o, struct net *n, const struct part *want, bool repair,
                  struct err *e)
{
	bool known = n->own.known && !(repair && want->n);

	if (known && want->digest == n->own.digest)
		return 0;
	n->own.known = false;
	if (nft_again(&n->nft, n->netns, e) || (!known && recall_routes(n, e)))
		return -1;
	if ((want->n || n->own.routes.by_key.n) &&
	    (update_sets(n, want, known, e) || update_routes(o, n, want, known, e)))
		return -1;
	if (transit_follow_own(o, n, e) ||
	    (want->digest != n->own.digest && flow_cache_flush(&o->cache, e)))
		return -1;
	n->own.known = true;
	n->own.digest = want->digest;
	return 0;
}

static uint64_t digest_own(const struct overlay_own *own)
{
	uint64_t h = overlay_digest(DIGEST_START, &own->ip, sizeof own->ip);

	h = overlay_digest(h, &own->via, sizeof own->via);
	h = overlay_digest(h, &own->all_open, sizeof own->all_open);
	return overlay_digest(h, own->ports, own->nports * sizeof *own->ports);
}

int overlay_own_set(struct overlay *o, const struct overlay_own *v, size_t n, bool repair,
                    struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct overlay_own *scratch = arena_new_n(&a, struct overlay_own, n);
	int rc = 0;

	for (size_t k = 0; k < o->nnet; k++) {
		struct net *net = &o->net[k];
		struct part want = { .v = scratch };

		for (size_t i = 0; i < n; i++)
			if (str_eq(v[i].network, net->want.id)) {
				want.v[want.n++] = v[i];
				want.digest ^= digest_own(&v[i]); /* in any order */
			}
		if (net->present && update(o, net, &want, repair, e))
			rc = err_wrap(e, "own addresses in network %.12s", net->id);
	}
	return rc;
}
