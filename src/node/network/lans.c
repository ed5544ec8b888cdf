#include "node/network/lans.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/log.h"
#include "base/map_values.h"
#include "base/version.h"
#include "codec/rec.h"
#include "node/report.h"
#include "store/view_records.h"

#include <stdlib.h>

#define SURVEY_MAX  1024 /* addresses; the others are probed only when a container starts */
#define SURVEY_STEP 64

static void add_pool(struct lans *s, const struct pool *from, bool survey)
{
	struct served_pool *p = or_die(calloc(1, sizeof *p));

	rec_copy(&p->arena, pool_fields, &p->pool, from);
	p->surveying = survey;
	map_put(&s->pools, p->pool.name, p);
	s->changed = true;
}

static void drop_removed(struct lans *s, const struct pools *all)
{
	struct served_pool *p;

	for (size_t at = 0; (p = map_next_value(&s->pools, &at));) {
		if (FIND_BY(all, id, p->pool.id))
			continue;
		map_del(&s->pools, p->pool.name);
		arena_release(&p->arena);
		free(p);
		s->changed = true;
	}
}

/* Then it has been surveyed. */
static bool is_served(struct view_txn *t, struct arena *a, const struct pool *p)
{
	auto_records all =
		view_records(t, key_prefix(a, KEY_POOL_LINK, p->id), pool_link_fields, NULL);
	struct pool_link link;

	while (RECORDS_NEXT(&all, &link))
		if (!link.problem.n)
			return true;
	return false;
}

bool lan_is_of_node(struct view_txn *t, const struct served_pool *p, struct mac mac)
{
	auto_arena a = ARENA_INIT;
	auto_records all =
		view_records(t, key_prefix(&a, KEY_POOL_LINK, p->pool.id), pool_link_fields, NULL);
	char text[MAC_TEXT_MAX];
	struct pool_link link;

	while (RECORDS_NEXT(&all, &link))
		if (str_eq(link.mac, mac_format(mac, text)))
			return true;
	return false;
}

int lans_load(struct node_role *n, struct lans *s, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pools all = { 0 };

	if (t && view_list(t, &a, STR(KEY_POOL "/"), pool_fields, sizeof *all.v, &all, e))
		return -1;
	drop_removed(s, &all);
	for (const struct pool *p = all.v; p < all.v + all.n; p++)
		if (!map_get(&s->pools, p->name) && (!p->nodes.n || strs_has(&p->nodes, n->id)))
			add_pool(s, p, !p->local && !is_served(t, &a, p));
	return 0;
}

bool lan_is_foreign(struct view_txn *t, const struct served_pool *p, struct ip ip)
{
	auto_arena a = ARENA_INIT;
	char text[IP_TEXT_MAX];
	struct str key = key_make(&a, KEY_FOREIGN_ADDRESS, p->pool.id, ip_format(ip, text)), val;

	return view_get_raw(t, &a, key, &val, NULL) == 1;
}

static void reported(void *ctx, const struct err *e, struct str payload)
{
	(void)payload;
	((struct lans *)ctx)->reports--;
	if (e)
		log_warn("a report about an address pool was rejected", L("error", e->msg));
}

static void report(struct node_role *n, struct lans *s, const struct pool_report *r)
{
	s->reports++;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_POOL_REPORT, pool_report_fields, r, reported, s);
}

void lan_report_foreign(struct node_role *n, struct lans *s, const struct served_pool *p,
                        struct ip ip, const struct mac *mac)
{
	char ip_text[IP_TEXT_MAX], mac_text[MAC_TEXT_MAX];
	struct pair one = { ip_format(ip, ip_text), mac ? mac_format(*mac, mac_text) : STR("") };

	if (mac)
		log_warn("another machine has an address of a pool", L("address", one.key),
		         L("mac", one.val));
	report(n, s, &(struct pool_report){ .pool = p->pool.name, .foreign = { &one, 1 } });
}

static void report_link(struct node_role *n, struct lans *s, struct view_txn *t,
                        struct served_pool *p)
{
	struct pool_report r = { .pool = p->pool.name, .link.node = n->id, .foreign = p->foreign };
	struct pool_link told = { 0 };
	struct cluster dc = { 0 };
	auto_arena a = ARENA_INIT;
	char mac[MAC_TEXT_MAX];

	if (p->problem.code)
		r.link.problem = str_of(p->problem.msg);
	else
		r.link.interface = str_of(p->lan.link.name);
	if (!p->problem.code && view_cluster(t, &a, &dc, NULL) == 1 && dc.records >= RECORDS_0_9)
		r.link.mac = mac_format(p->lan.link.mac, mac);
	view_get(t, &a, key_make(&a, KEY_POOL_LINK, p->pool.id, n->id), pool_link_fields, &told,
	         NULL);
	if (!str_eq(told.problem, r.link.problem) || !str_eq(told.interface, r.link.interface) ||
	    !str_eq(told.mac, r.link.mac))
		report(n, s, &r);
	p->foreign.n = 0;
}

void lans_heard(struct lans *s, const struct arp_event *taken)
{
	char ip_text[IP_TEXT_MAX], mac_text[MAC_TEXT_MAX];
	struct str ip = ip_format(taken->ip, ip_text);
	struct served_pool *p;

	for (size_t at = 0; s->surveying && (p = map_next_value(&s->pools, &at));) {
		int64_t index = pool_range_index(p->lan.range, taken->ip);

		if (p->surveying && taken->link == p->lan.link.index && index >= 0 &&
		    index < p->probed && !pairs_get(&p->foreign, ip))
			pairs_add(&p->arena, &p->foreign, arena_str(&p->arena, ip),
			          arena_str(&p->arena, mac_format(taken->mac, mac_text)));
	}
}

static void survey_step(struct lans *s, struct served_pool *p)
{
	const struct pool_range *r = p->lan.range;

	for (int i = 0; i < SURVEY_STEP && p->probed < r->size && p->probed < SURVEY_MAX; i++) {
		arp_probe(s->arp, &p->lan.link, ip_plus(r->first, p->probed++), 0);
		p->probed_ms = clock_mono_ms();
	}
	p->surveying = clock_mono_ms() < p->probed_ms + PROBE_WAIT_MS;
	s->surveying |= p->surveying;
}

/* A node does not hear its own probes. */
static void report_node_addresses(struct node_role *n, struct lans *s, struct view_txn *t,
                                  const struct served_pool *p, const struct addr_infos *addrs)
{
	for (size_t i = 0; i < addrs->n; i++) {
		struct ip ip = addrs->v[i].cidr.ip;

		if (pool_range_index(p->lan.range, ip) >= 0 && !lan_is_foreign(t, p, ip))
			lan_report_foreign(n, s, p, ip, &p->lan.link.mac);
	}
}

static int find_links(struct node_role *n, struct lans *s, const struct addr_infos *addrs,
                      bool repair, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct lan *usable = arena_new_n(&a, struct lan, s->pools.n);
	size_t count = 0;
	struct served_pool *p;

	for (size_t at = 0; (p = map_next_value(&s->pools, &at));) {
		struct lan now = { 0 };
		struct err why = { 0 };

		if (s->arp < 0)
			s->arp = arp_open(&why);
		if (s->arp >= 0 && lan_find(n->overlay, &p->pool, addrs, &now, &why) == 0)
			usable[count++] = now;
		if (err_is_shortage(&why))
			return err_set(e, why.code, "%s", why.msg);
		s->changed |= why.code != p->problem.code || now.bare != p->lan.bare ||
		              now.link.index != p->lan.link.index;
		repair |= now.link.up != p->lan.link.up;
		p->lan = now;
		p->problem = why;
	}
	if ((s->changed || repair) && lans_set(n->overlay, usable, count, s->changed, e))
		log_failed("the links of address pools could not be set up", e);
	s->changed = false;
	return 0;
}

int lans_update(struct node_role *n, struct lans *s, struct view_txn *t, bool repair, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	bool may_report = s->reports == 0;
	struct addr_infos addrs;
	struct served_pool *p;

	if (netlink_open(&nl, -1, e) || addr_list(&nl, &a, &addrs, e) ||
	    find_links(n, s, &addrs, repair, e))
		return -1;
	s->surveying = false;
	for (size_t at = 0; (p = map_next_value(&s->pools, &at));) {
		if (p->surveying && !p->problem.code)
			survey_step(s, p);
		if (may_report && !p->problem.code)
			report_node_addresses(n, s, t, p, &addrs);
		if (may_report && (p->problem.code || !p->surveying))
			report_link(n, s, t, p);
	}
	return 0;
}
