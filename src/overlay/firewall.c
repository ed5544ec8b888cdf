#include "overlay/firewall.h"

#include "firewall/log.h"
#include "firewall/rule.h"
#include "os/net/bridge_filter.h"
#include "overlay/balance.h"
#include "overlay/state.h"
#include "overlay/transit.h"

#include <errno.h>
#include <netinet/icmp6.h>

#define TABLE     "firewall"
#define LOG_SET   "flows"
#define ICMP_ECHO 8 /* its header declares another struct ip */

/* Two base chains, since a packet must pass both; ahead of the network's own table. */
enum { OUT_PRIORITY = -2, IN_PRIORITY = -1 };

struct writer {
	struct nft *n;
	bool ipv6;
	const char *chain;
	struct arena arena;
	struct map sets[2]; /* of addresses, of ports: contents -> name */
};

/* Between rules. One range needs no set, and rules share equal sets. */
static const char *declare(struct writer *w, enum nft_field field, struct range_set ranges)
{
	bool ports = field == NFT_DPORT || field == NFT_ICMP_TYPE_CODE;
	struct map *known = &w->sets[ports];
	const char *name;

	if (ranges.n < 2)
		return NULL;
	name = map_get(known, range_set_bytes(ranges));
	if (name)
		return name;
	name = arena_printf(&w->arena, "%s%zu", ports ? "ports" : "hosts", known->n).p;
	map_put(known, range_set_bytes(ranges), (void *)name);
	nft_interval_set(w->n, name, field, ranges);
	return name;
}

static void match(struct writer *w, enum nft_field field, enum nft_cmp c, struct range_set ranges,
                  const char *set)
{
	if (set)
		nft_field_in(w->n, field, c, set);
	else if (ranges.n)
		nft_field_range(w->n, field, c, ranges.v);
}

static void begin_rule(struct writer *w, enum nft_field field, enum nft_cmp c,
                       struct range_set ranges)
{
	const char *set = declare(w, field, ranges);

	nft_rule(w->n, w->chain);
	match(w, field, c, ranges, set);
}

static void begin_entry(struct writer *w, const struct fw_entry *entry)
{
	enum nft_field field = fw_is_icmp(entry->protocol) ? NFT_ICMP_TYPE_CODE : NFT_DPORT;
	const char *ports = declare(w, field, entry->ports);
	const char *from = declare(w, NFT_SADDR, entry->from);
	const char *to = declare(w, NFT_DADDR, entry->to);

	nft_rule(w->n, w->chain);
	if (entry->protocol)
		nft_l4proto(w->n, entry->protocol);
	match(w, field, NFT_IS, entry->ports, ports);
	match(w, NFT_SADDR, NFT_IS, entry->from, from);
	match(w, NFT_DADDR, NFT_IS, entry->to, to);
}

/* Logging has a rule of its own, so that a full log changes no verdict. */
static void put_entry(struct writer *w, const struct fw_entry *entry)
{
	if (entry->log) {
		begin_entry(w, entry);
		nft_flow_record(w->n, LOG_SET, entry->log, entry->protocol);
	}
	begin_entry(w, entry);
	if (entry->opens)
		nft_ct_mark_set(w->n, FIREWALL_ALLOWED);
	nft_verdict(w->n, entry->allow ? NFT_ACCEPT : NFT_DROP);
}

static void accept_icmp(struct writer *w, uint8_t type)
{
	nft_rule(w->n, w->chain);
	nft_icmp_type(w->n, type);
	nft_verdict(w->n, NFT_ACCEPT);
}

static void begin_chain(struct writer *w, const char *name, int priority)
{
	w->chain = name;
	nft_chain(w->n, name, NFT_FILTER, NFT_FORWARD, priority, NFT_ACCEPT);
	nft_rule(w->n, name);
	nft_ct_established(w->n);
	nft_verdict(w->n, NFT_ACCEPT);
	if (w->ipv6) {
		accept_icmp(w, ND_NEIGHBOR_SOLICIT);
		accept_icmp(w, ND_NEIGHBOR_ADVERT);
	}
}

static void put_entries(struct writer *w, enum nft_field guarded, const struct fw_chain *chain)
{
	begin_rule(w, guarded, NFT_NOT, chain->guarded);
	nft_verdict(w->n, NFT_ACCEPT);
	for (size_t i = 0; i < chain->n; i++)
		put_entry(w, &chain->v[i]);
}

static void put_inbound(struct writer *w, const struct fw_table *t)
{
	begin_chain(w, "inbound", IN_PRIORITY);
	nft_rule(w->n, w->chain);
	nft_oif(w->n, NFT_IS, OVERLAY_UPLINK);
	nft_verdict(w->n, NFT_ACCEPT);
	nft_rule(w->n, w->chain); /* the relay has filtered it (overlay/relay.h) */
	nft_marked(w->n, NFT_IS);
	nft_verdict(w->n, NFT_ACCEPT);
	if (t->relays.n) {
		begin_rule(w, NFT_SADDR, NFT_IS, t->relays);
		nft_iif(w->n, NFT_IS, OVERLAY_BRIDGE);
		nft_ct_mark_set(w->n, FIREWALL_ALLOWED);
		nft_verdict(w->n, NFT_ACCEPT);
	}
	put_entries(w, NFT_DADDR, &t->in);
	accept_icmp(w, w->ipv6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO);
	nft_rule(w->n, w->chain);
	nft_counter(w->n);
	nft_verdict(w->n, NFT_DROP);
}

static bool logs(const struct fw_table *t)
{
	for (size_t i = 0; i < t->in.n + t->out.n; i++)
		if ((i < t->in.n ? t->in.v[i] : t->out.v[i - t->in.n]).log)
			return true;
	return false;
}

static void put_log(struct nft *n, const struct fwrules *rules, const struct nft_flows *old)
{
	nft_flow_set(n, LOG_SET, FW_LOG_FLOWS_MAX, FW_LOG_KEEP_MS);
	for (size_t i = 0; i < old->n && i < FW_LOG_FLOWS_MAX; i++)
		if (fw_log_rule(rules, old->v[i].tag))
			nft_flow_add(n, LOG_SET, &old->v[i]);
}

static void put_table(struct nft *n, enum nft_family family, const struct fw_table *t,
                      const struct fwrules *rules, const struct nft_flows *logged)
{
	struct writer w = { .n = n, .ipv6 = family == NFT_IPV6 };

	nft_table_replace(n, family, TABLE);
	if (logged->n || logs(t))
		put_log(n, rules, logged);
	if (t->out.n) {
		begin_chain(&w, "outbound", OUT_PRIORITY);
		put_entries(&w, NFT_SADDR, &t->out);
	}
	put_inbound(&w, t);
	map_release(&w.sets[0]);
	map_release(&w.sets[1]);
	arena_release(&w.arena);
}

/* Loading the module turns filtering on for every bridge of the machine. */
int overlay_bridge_filter_load(struct overlay *o, struct err *e)
{
	int loaded = bridge_filter_load(e);

	if (loaded <= 0)
		return loaded;
	if (bridge_filter_default_off(o->netns, e))
		return -1;
	for (size_t i = 0; i < o->nnet; i++)
		if (bridge_filter_default_off(o->net[i].netns, e))
			return -1;
	return 0;
}

int overlay_firewall_flows(struct overlay *o, struct str network, struct arena *a,
                           struct nft_flows *out, bool *full, struct err *e)
{
	struct net *net = net_get(o, network);

	*full = false;
	if (!net)
		return 0;
	if (nft_again(&net->nft, net->netns, e))
		return -1;
	for (size_t i = 0; i < 2; i++) {
		size_t before = out->n;

		nft_table_use(&net->nft, families[i].nft, TABLE);
		if (nft_flows_list(&net->nft, a, LOG_SET, out, e))
			return -1;
		*full |= out->n - before >= FW_LOG_FLOWS_MAX;
	}
	return 0;
}

int overlay_firewall_set(struct overlay *o, struct str network, const struct fw_filter *f,
                         bool unchanged, struct err *e)
{
	struct net *net = net_get(o, network);
	struct nft_flows logged[2] = { 0 };
	auto_arena a = ARENA_INIT;
	int exists[2], balances;

	if (!net)
		return err_set(e, ENOENT, "network %.*s is not on this node", STR_ARG(network));
	transit_guard(o, net, f->table[0].in.guarded);
	if (nft_again(&net->nft, net->netns, e))
		return -1;
	for (size_t i = 0; i < 2; i++) {
		exists[i] = nft_table_exists(&net->nft, families[i].nft, TABLE, e);
		if (exists[i] < 0 || (exists[i] && !unchanged && f->logging.n &&
		                      nft_flows_list(&net->nft, &a, LOG_SET, &logged[i], e)))
			return -1;
	}
	for (size_t i = 0; i < 2; i++) {
		bool wanted = f->table[i].in.guarded.n > 0;

		if (wanted && !(unchanged && exists[i]))
			put_table(&net->nft, families[i].nft, &f->table[i], &f->logging,
			          &logged[i]);
		else if (!wanted && exists[i])
			nft_table_delete(&net->nft, families[i].nft, TABLE);
	}
	if (nft_commit(&net->nft, e) || (f->bridged && overlay_bridge_filter_load(o, e)))
		return -1;
	if (!f->bridged && !exists[0])
		return 0;
	balances = nft_table_exists(&net->nft, NFT_IPV4, BALANCE_TABLE, e);
	if (balances < 0)
		return -1;
	return bridge_filter_set(net->netns, OVERLAY_BRIDGE_INDEX, f->bridged || balances, e);
}
