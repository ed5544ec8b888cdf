#include "overlay/balance.h"

#include "base/map_values.h"
#include "base/rand.h"
#include "os/net/bridge_filter.h"
#include "os/net/conntrack.h"
#include "overlay/draw_table.h"
#include "overlay/state.h"

#include <netinet/in.h>
#include <stdlib.h>

enum { ICMP_PING = 8, DSTNAT = -101, FILTER = -1, SRCNAT = 99 }; /* ahead of the network's table */

enum { ADDRESSES, TASKS, PORTS, SELF, HELD, SETS };
static const char *const set_names[SETS] = { "addresses", "tasks", "ports", "self", "held" };

/* An address or a port that is balanced. */
struct lead {
	struct balanced of; /* its `ip` is set; without targets */
	struct draw_table table;
};

struct net_balance {
	struct nft_elems addresses[2], held[2]; /* by families[] */
	struct map leads;                       /* lead_key() -> struct lead */
	struct map uses; /* a target's struct ip -> how many targets have it */
	uint64_t digest;
	struct ip self; /* that the rules were made for */
	bool known;     /* the kernel has these and no others */
};

/* --- rules --- */

static void declare_sets(struct nft *t, enum nft_key ip)
{
	const enum nft_key address[] = { ip, NFT_KEY_END };

	nft_set(t, set_names[ADDRESSES], address, NULL);
	nft_set(t, set_names[HELD], address, NULL);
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

/* Without a task, the packet is for the bridge itself. So is an invalid one of a connection that
 * goes on, which the network's table drops. */
static void refusal_rules(struct nft *t)
{
	nft_chain(t, "input", NFT_FILTER, NFT_INPUT, FILTER, NFT_ACCEPT);
	nft_rule(t, "input"); /* the client repeats its SYN, which conntrack has not kept */
	nft_daddr_in(t, NFT_IS, set_names[HELD]);
	nft_l4proto(t, IPPROTO_TCP);
	nft_verdict(t, NFT_DROP);
	nft_rule(t, "input");
	nft_daddr_in(t, NFT_IS, set_names[ADDRESSES]);
	nft_ct_new(t);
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

static struct nft_tuple lead_key(const struct net *n, const struct balanced *b)
{
	return rules_port(b->proto, address_of(n, b), b->port);
}

static uint64_t node_seed(void)
{
	static uint64_t seed;

	return seed = seed ?: rand_u64();
}

static const struct draw_table *table_in(const struct map *leads, struct str key)
{
	static const struct draw_table none;
	const struct lead *lead = map_get(leads, key);

	return lead ? &lead->table : &none;
}

static void lead_free(struct lead *lead)
{
	if (lead)
		draw_table_release(&lead->table);
	free(lead);
}

static void lead_add(const struct net *n, struct net_balance *want, const struct balanced *b)
{
	struct nft_tuple key = lead_key(n, b), address = rules_address(address_of(n, b));
	const struct draw_table *was = table_in(&n->balance->leads, str_make(key.b, key.n));
	struct lead *lead = or_die(calloc(1, sizeof *lead));

	lead->of = (struct balanced){
		.ip = address_of(n, b), .family = b->family, .proto = b->proto, .port = b->port
	};
	lead->table = draw_table_make(b, was, node_seed());
	lead_free(map_put(&want->leads, str_make(key.b, key.n), lead));
	if (is_inside(n, lead->of.ip))
		nft_elems_add(&want->addresses[b->family == 6], &address, NULL);
	if (b->holds && is_inside(n, lead->of.ip))
		nft_elems_add(&want->held[b->family == 6], &address, NULL);
}

/* Adds or deletes the elements of `lead` that are not so in `other`. */
static void numbers_change(struct net *n, const struct lead *lead, const struct draw_table *other,
                           bool add)
{
	const struct balanced *b = &lead->of;
	const char *set = set_names[b->proto ? PORTS : TASKS];

	for (size_t r = 0; r < DRAW_RANGES; r++) {
		for (uint32_t i = 0; lead->table.target_of[r] && i < draw_ranges[r].count; i++) {
			const struct balance_target *to =
				draw_table_differs(&lead->table, other, r, i);
			struct nft_tuple key, data;

			if (!to)
				continue;
			key = b->proto ? lead_key(n, b) : rules_address(b->ip);
			nft_add_number(&key, draw_ranges[r].first + i);
			data = b->proto ? rules_target(to->ip, to->port) : rules_address(to->ip);
			if (add)
				nft_elem(&n->nft, set, &key, &data);
			else
				nft_elem_del(&n->nft, set, &key);
		}
	}
}

/* The set "self" has an address as long as any target has it. */
static void address_use(struct net *n, struct ip ip, bool add)
{
	struct str name = str_make(&ip, sizeof ip);
	size_t before = map_count(&n->balance->uses, name);
	struct nft_tuple key = rules_address(ip);

	nft_add_ip(&key, ip);
	map_count_set(&n->balance->uses, name, add ? before + 1 : before - 1);
	if (add && before == 0)
		nft_elem(&n->nft, set_names[SELF], &key, NULL);
	if (!add && before == 1)
		nft_elem_del(&n->nft, set_names[SELF], &key);
}

/* Queues the addition or deletion of what `leads` have and `others` do not, in one family. Returns
 * whether that includes a lead or a target. */
static bool leads_change(struct net *n, size_t f, const struct map *leads, const struct map *others,
                         bool add)
{
	bool any = false;

	for (struct map_entry it = { 0 }; map_next_entry(leads, &it);) {
		const struct draw_table *other = table_in(others, it.key);
		const struct lead *lead = it.val;

		if (lead->of.family != families[f].ip)
			continue;
		any |= !map_get(others, it.key);
		numbers_change(n, lead, other, add);
		for (size_t i = 0; i < lead->table.n; i++) {
			if (draw_table_has(other, &lead->table.targets[i]))
				continue;
			address_use(n, lead->table.targets[i].to.ip, add);
			any = true;
		}
	}
	return any;
}

static uint64_t digest_of(const struct net *n, const struct balanced_list *all)
{
	uint64_t h = overlay_digest(DIGEST_START, &n->uplink_net, sizeof n->uplink_net);

	for (const struct balanced *b = all->v; b < all->v + all->n; b++) {
		struct nft_tuple key = lead_key(n, b);

		h = overlay_digest(overlay_digest(h, key.b, key.n), &b->n, sizeof b->n);
		h = overlay_digest(h, &b->holds, sizeof b->holds);
		for (size_t i = 0; i < b->n; i++) {
			key = rules_target(b->targets[i].ip, b->targets[i].port);
			h = overlay_digest(h, key.b, key.n);
		}
	}
	return overlay_digest(h, &n->want.self, sizeof n->want.self);
}

/* --- the kernel --- */

static void leads_release(struct map *leads)
{
	for (struct map_entry it = { 0 }; map_next_entry(leads, &it);)
		lead_free(it.val);
	map_release(leads);
}

static void balance_release(struct net_balance *b)
{
	for (size_t f = 0; f < 2; f++) {
		nft_elems_release(&b->addresses[f]);
		nft_elems_release(&b->held[f]);
	}
	leads_release(&b->leads);
	map_release(&b->uses);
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
			nft_elems_add(&n->balance->addresses[f], &found.v[i].key, NULL);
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
		const struct nft_elems *before = &has->addresses[f];
		const struct nft_elems *after = &want->addresses[f];

		addresses_each(nl, before, after, addr_del);
		addresses_each(nl, after, known ? before : &(struct nft_elems){ 0 }, addr_add);
	}
}

static int update(struct overlay *o, struct net *n, struct net_balance *want, bool known,
                  struct err *e)
{
	bool wanted = want->leads.n, filters = false, any_gone = !known || !wanted;
	auto_netlink nl = NETLINK_INIT;
	struct net_balance *has = n->balance;

	if (netlink_open(&nl, n->netns, e) || (!known && addresses_recall(n, e)))
		return -1;
	if (wanted && !known)
		filters = overlay_bridge_filter_load(o, NULL) == 0;
	addresses_become(&nl, has, want, known);
	if (!known || !wanted)
		balance_release(has);
	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		if (!wanted)
			nft_table_delete(&n->nft, families[f].nft, BALANCE_TABLE);
		else if (!known)
			table_put(n, f, filters);
		nft_table_use(&n->nft, families[f].nft, BALANCE_TABLE);
		nft_set_become(&n->nft, set_names[ADDRESSES], &has->addresses[f], true,
		               &want->addresses[f]);
		nft_set_become(&n->nft, set_names[HELD], &has->held[f], true, &want->held[f]);
		any_gone |= leads_change(n, f, &has->leads, &want->leads, false);
		leads_change(n, f, &want->leads, &has->leads, true);
	}
	if (any_gone)
		n->published.udp_change = ++o->udp_changes;
	leads_release(&has->leads);
	has->leads = want->leads;
	want->leads = (struct map){ 0 };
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
	if (repair || !known || !n->balance->leads.n)
		exists = nft_table_exists(&n->nft, NFT_IPV4, BALANCE_TABLE, e);
	if (exists < 0)
		return -1;
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].family == 4 || n->v6)
			lead_add(n, &want, &all->v[i]);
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
	struct ranked_target its = draw_table_rank(to, node_seed());
	struct nft_tuple key = rules_port(proto, f->dst, port);
	const struct lead *lead;

	if (!n->balance || !f->udp)
		return -1;
	lead = map_get(&n->balance->leads, str_make(key.b, key.n));
	return lead ? !draw_table_has(&lead->table, &its) : -1;
}
