#include "overlay/balance.h"

#include "base/map_values.h"
#include "base/rand.h"
#include "os/net/bridge_filter.h"
#include "os/net/conntrack.h"
#include "overlay/draw.h"
#include "overlay/state.h"

#include <netinet/in.h>
#include <stdlib.h>

enum { ICMP_PING = 8, DSTNAT = -101, FILTER = -1, SRCNAT = 99 }; /* ahead of the network's table */

enum { ADDRESSES, TASKS, PORTS, SELF, SETS };
static const char *const set_names[SETS] = { "addresses", "tasks", "ports", "self" };

struct net_balance {
	struct nft_elems sets[2][SETS]; /* by families[] */
	struct nft_elems leads; /* lead_key() of what is balanced, alone and with each target */
	uint64_t digest;
	struct ip self; /* that the rules were made for */
	bool known;     /* the kernel has these and no others */
};

/* --- rules --- */

static void declare_sets(struct nft *t, enum nft_key ip)
{
	const enum nft_key address[] = { ip, NFT_KEY_END };

	nft_set(t, set_names[ADDRESSES], address, NULL);
	nft_set(t, set_names[TASKS], (enum nft_key[]){ ip, NFT_KEY_NUMBER, NFT_KEY_END }, address);
	nft_set(t, set_names[PORTS],
	        (enum nft_key[]){ NFT_KEY_PROTO, ip, NFT_KEY_PORT, NFT_KEY_NUMBER, NFT_KEY_END },
	        (enum nft_key[]){ ip, NFT_KEY_PORT, NFT_KEY_END });
	nft_set(t, set_names[SELF], (enum nft_key[]){ ip, ip, NFT_KEY_END }, NULL);
}

static void redirect_rules(struct nft *t, struct cidr subnet)
{
	nft_chain(t, "prerouting", NFT_NAT, NFT_PREROUTING, DSTNAT, NFT_ACCEPT);
	for (const struct draw_range *r = draw_ranges; r <= DRAW_LAST; r++) {
		nft_rule(t, "prerouting");
		nft_daddr(t, NFT_IS, subnet);
		nft_iif(t, NFT_IS, OVERLAY_BRIDGE);
		nft_dnat_drawn(t, set_names[TASKS], false, r->first, r->count);
		nft_rule(t, "prerouting");
		nft_daddr(t, NFT_NOT, subnet);
		nft_dnat_drawn(t, set_names[PORTS], true, r->first, r->count);
	}
	if (subnet.ip.family == 6)
		return;
	nft_rule(t, "prerouting");
	nft_daddr(t, NFT_NOT, subnet);
	nft_icmp_type(t, ICMP_PING);
	nft_dnat_drawn(t, set_names[TASKS], false, DRAW_LAST->first, DRAW_LAST->count);
}

static void source_rules(struct nft *t, struct cidr subnet, struct ip self, bool bridge_filters)
{
	nft_chain(t, "postrouting", NFT_NAT, NFT_POSTROUTING, SRCNAT, NFT_ACCEPT);
	nft_rule(t, "postrouting"); /* a task that has drawn itself */
	nft_addresses_in(t, set_names[SELF]);
	nft_masquerade(t);
	if (bridge_filters)
		return;
	nft_rule(t, "postrouting");
	nft_saddr(t, NFT_IS, subnet);
	nft_oif(t, NFT_IS, OVERLAY_BRIDGE);
	nft_ct_dnat(t);
	if (self.family)
		nft_snat(t, self);
	else
		nft_masquerade(t);
}

/* Without a task, the packet is for the bridge itself. */
static void refusal_rules(struct nft *t)
{
	nft_chain(t, "input", NFT_FILTER, NFT_INPUT, FILTER, NFT_ACCEPT);
	nft_rule(t, "input");
	nft_daddr_in(t, NFT_IS, set_names[ADDRESSES]);
	nft_l4proto(t, IPPROTO_TCP);
	nft_reject_tcp(t);
	nft_rule(t, "input");
	nft_daddr_in(t, NFT_IS, set_names[ADDRESSES]);
	nft_l4proto(t, IPPROTO_UDP);
	nft_reject(t);
}

static void table_put(struct net *n, size_t f, bool bridge_filters)
{
	struct cidr subnet = f ? n->want.subnet6 : n->want.subnet;

	nft_table_replace(&n->nft, families[f].nft, BALANCE_TABLE);
	declare_sets(&n->nft, f ? NFT_KEY_IP6 : NFT_KEY_IP);
	redirect_rules(&n->nft, subnet);
	source_rules(&n->nft, subnet, f ? n->want.self6 : n->want.self, bridge_filters);
	refusal_rules(&n->nft);
}

/* --- elements --- */

static struct ip address_of(const struct net *n, const struct balanced *b)
{
	if (b->ip.family)
		return b->ip;
	return b->family == 6 ? plan_uplink6(n->uplink_net) : n->uplink_net;
}

static bool is_inside(const struct net *n, struct ip ip)
{
	return cidr_has(ip.family == 6 ? n->want.subnet6 : n->want.subnet, ip);
}

/* `to` may be NULL. */
static struct nft_tuple lead_key(uint8_t proto, struct ip ip, uint16_t port,
                                 const struct balance_target *to)
{
	struct nft_tuple key = rules_port(proto, ip, port);

	if (to) {
		nft_add_ip(&key, to->ip);
		nft_add_port(&key, to->port);
	}
	return key;
}

struct ranked {
	uint64_t rank;
	struct nft_tuple data;
};

static int by_rank(const void *x, const void *y)
{
	const struct ranked *a = x, *b = y;

	return (a->rank > b->rank) - (a->rank < b->rank);
}

/* In an order that differs between nodes, so that other tasks get the remainder on each. */
static struct ranked *targets_ranked(struct arena *a, const struct balanced *b)
{
	struct ranked *all = arena_new_n(a, struct ranked, b->n);
	static uint64_t seed;

	seed = seed ?: rand_u64();
	for (size_t i = 0; i < b->n; i++) {
		const struct balance_target *to = &b->targets[i];

		all[i].data = b->proto ? rules_target(to->ip, to->port) : rules_address(to->ip);
		all[i].rank = overlay_digest(overlay_digest(seed, all[i].data.b, all[i].data.n),
		                             &seed, sizeof seed);
	}
	qsort(all, b->n, sizeof *all, by_rank);
	return all;
}

static void add_range(const struct net *n, struct net_balance *want, const struct balanced *b,
                      const struct draw_range *r)
{
	auto_arena a = ARENA_INIT;
	size_t f = b->family == 6, set = b->proto ? PORTS : TASKS;
	struct nft_tuple *keys = arena_new_n(&a, struct nft_tuple, r->count);
	size_t *task_of = arena_new_n(&a, size_t, r->count);
	struct ranked *tasks = targets_ranked(&a, b);
	struct ip ip = address_of(n, b);
	auto_map by_data = { 0 };

	for (struct ranked *t = tasks; t < tasks + b->n; t++)
		map_put(&by_data, str_make(t->data.b, t->data.n), t);
	for (uint32_t i = 0; i < r->count; i++) {
		const struct nft_tuple *data;
		const struct ranked *former;

		keys[i] = b->proto ? rules_port(b->proto, ip, b->port) : rules_address(ip);
		nft_add_number(&keys[i], r->first + i);
		data = nft_elems_get(&n->balance->sets[f][set], &keys[i]);
		former = data ? map_get(&by_data, str_make(data->b, data->n)) : NULL;
		task_of[i] = former ? (size_t)(former - tasks) : DRAW_NONE;
	}
	draw_assign(task_of, r->count, b->n);
	for (uint32_t i = 0; i < r->count; i++)
		nft_elems_add(&want->sets[f][set], &keys[i], &tasks[task_of[i]].data);
}

static void add_elements(const struct net *n, struct net_balance *want, const struct balanced *b)
{
	struct nft_elems *sets = want->sets[b->family == 6];
	struct ip ip = address_of(n, b);
	struct nft_tuple key = rules_address(ip);

	if (is_inside(n, ip))
		nft_elems_add(&sets[ADDRESSES], &key, NULL);
	key = lead_key(b->proto, ip, b->port, NULL);
	nft_elems_add(&want->leads, &key, NULL);
	for (size_t i = 0; i < b->n; i++) {
		key = lead_key(b->proto, ip, b->port, &b->targets[i]);
		nft_elems_add(&want->leads, &key, NULL);
		key = rules_address(b->targets[i].ip);
		nft_add_ip(&key, b->targets[i].ip);
		nft_elems_add(&sets[SELF], &key, NULL);
	}
	if (!b->n)
		return;
	add_range(n, want, b, draw_range_for(b->n, b->copies));
	add_range(n, want, b, DRAW_LAST);
}

static uint64_t digest_of(const struct net *n, const struct balanced_list *all)
{
	uint64_t h = overlay_digest(DIGEST_START, &n->uplink_net, sizeof n->uplink_net);

	for (const struct balanced *b = all->v; b < all->v + all->n; b++) {
		struct nft_tuple key = lead_key(b->proto, address_of(n, b), b->port, NULL);

		h = overlay_digest(overlay_digest(h, key.b, key.n), &b->n, sizeof b->n);
		for (size_t i = 0; i < b->n; i++) {
			key = rules_target(b->targets[i].ip, b->targets[i].port);
			h = overlay_digest(h, key.b, key.n);
		}
	}
	return overlay_digest(h, &n->want.self, sizeof n->want.self);
}

/* --- the kernel --- */

static void balance_release(struct net_balance *b)
{
	for (size_t f = 0; f < 2; f++)
		for (size_t s = 0; s < SETS; s++)
			nft_elems_release(&b->sets[f][s]);
	nft_elems_release(&b->leads);
}

void net_balance_free(struct net *n)
{
	if (n->balance)
		balance_release(n->balance);
	free(n->balance);
	n->balance = NULL;
}

/* The set tells which addresses an earlier process has put on the bridge. */
static int addresses_recall(struct net *n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct nft_pairs found;

	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		nft_table_use(&n->nft, families[f].nft, BALANCE_TABLE);
		if (nft_list(&n->nft, &a, set_names[ADDRESSES], &found, e))
			return -1;
		for (size_t i = 0; i < found.n; i++)
			nft_elems_add(&n->balance->sets[f][ADDRESSES], &found.v[i].key, NULL);
	}
	return 0;
}

static void addresses_each(struct netlink *nl, const struct nft_elems *of,
                           const struct nft_elems *but,
                           void (*change)(struct netlink *, int, struct cidr))
{
	for (struct map_entry it = { 0 }; map_next_entry(&of->by_key, &it);) {
		struct ip ip = { .family = it.key.n == 4 ? 4 : 6 };

		memcpy(ip.b, it.key.p, it.key.n);
		if (!map_get(&but->by_key, it.key))
			change(nl, OVERLAY_BRIDGE_INDEX, host_prefix(ip));
	}
}

/* Queued: the bridge answers for an address only once there are rules for it. */
static void addresses_become(struct netlink *nl, const struct net_balance *has,
                             const struct net_balance *want, bool known)
{
	for (size_t f = 0; f < 2; f++) {
		const struct nft_elems *before = &has->sets[f][ADDRESSES];
		const struct nft_elems *after = &want->sets[f][ADDRESSES];

		addresses_each(nl, before, after, addr_del);
		addresses_each(nl, after, known ? before : &(struct nft_elems){ 0 }, addr_add);
	}
}

static bool any_missing(const struct nft_elems *of, const struct nft_elems *in)
{
	for (struct map_entry it = { 0 }; map_next_entry(&of->by_key, &it);)
		if (!map_get(&in->by_key, it.key))
			return true;
	return false;
}

static int update(struct overlay *o, struct net *n, struct net_balance *want, bool known,
                  struct err *e)
{
	bool wanted = want->leads.by_key.n, filters = false;
	auto_netlink nl = NETLINK_INIT;
	struct net_balance *has = n->balance;

	if (netlink_open(&nl, n->netns, e) || (!known && addresses_recall(n, e)))
		return -1;
	if (wanted && !known)
		filters = overlay_bridge_filter_load(o, NULL) == 0;
	addresses_become(&nl, has, want, known);
	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		if (!wanted)
			nft_table_delete(&n->nft, families[f].nft, BALANCE_TABLE);
		else if (!known)
			table_put(n, f, filters);
		nft_table_use(&n->nft, families[f].nft, BALANCE_TABLE);
		for (size_t s = 0; s < SETS; s++) {
			if (!known || !wanted)
				nft_elems_release(&has->sets[f][s]);
			nft_set_become(&n->nft, set_names[s], &has->sets[f][s], true,
			               &want->sets[f][s]);
		}
	}
	if (!known || any_missing(&has->leads, &want->leads))
		n->published.udp_change = ++o->udp_changes;
	nft_elems_release(&has->leads);
	has->leads = want->leads;
	want->leads = (struct nft_elems){ 0 };
	if (nft_commit(&n->nft, e) ||
	    (filters && bridge_filter_set(n->netns, OVERLAY_BRIDGE_INDEX, true, e)))
		return -1;
	return netlink_commit(&nl, e);
}

int overlay_balance_set(struct overlay *o, struct str network, const struct balanced_list *all,
                        bool repair, struct err *e)
{
	struct net *n = net_get(o, network);
	struct net_balance want = { 0 };
	int exists = 1, rc;
	uint64_t digest;
	bool known;

	if (!n || !n->ensured)
		return 0;
	if (!n->balance)
		n->balance = or_die(calloc(1, sizeof *n->balance));
	digest = digest_of(n, all);
	known = n->balance->known;
	if (known && digest == n->balance->digest && !(repair && all->n))
		return 0;
	if (nft_again(&n->nft, n->netns, e))
		return -1;
	if (repair || !known || !n->balance->leads.by_key.n)
		exists = nft_table_exists(&n->nft, NFT_IPV4, BALANCE_TABLE, e);
	if (exists < 0)
		return -1;
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].family == 4 || n->v6)
			add_elements(n, &want, &all->v[i]);
	known = known && exists && ip_eq(n->balance->self, n->want.self);
	rc = exists || all->n ? update(o, n, &want, known, e) : 0;
	balance_release(&want);
	n->balance->known = rc == 0;
	n->balance->digest = digest;
	n->balance->self = n->want.self;
	return rc ? err_wrap(e, "services in network %.12s", n->id) : 0;
}

int net_balance_is_stale(const struct net *n, const struct conntrack_flow *f)
{
	bool whole = is_inside(n, f->dst);
	uint8_t proto = whole ? 0 : IPPROTO_UDP;
	uint16_t port = whole ? 0 : f->dport;
	struct balance_target to = { f->answerer, whole ? 0 : f->answerer_port };
	struct nft_tuple any = lead_key(proto, f->dst, port, NULL);
	struct nft_tuple its = lead_key(proto, f->dst, port, &to);

	if (!n->balance || !f->udp || !nft_elems_get(&n->balance->leads, &any))
		return -1;
	return !nft_elems_get(&n->balance->leads, &its);
}
