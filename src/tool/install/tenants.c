/* The steps of --tenants, --pool and --price. */
#include "tool/install/install.h"

#include "base/find.h"
#include "billing/money.h"
#include "model/messages.h"
#include "model/node/failover.h"

#include <errno.h>

#define POOL_NAME "lan"

/* --- the flags --- */

static int price_check(const struct install_flags *f, struct err *e)
{
	int64_t price;

	if (!f->price != !f->currency)
		return err_set(e, EINVAL, "--price and --currency go together");
	if (!f->price)
		return 0;
	if (price_parse_per_gib(str_of(f->price), &price, e))
		return err_wrap(e, "--price");
	if (currency_parse(str_of(f->currency), &(struct currency){ 0 }, e))
		return err_wrap(e, "--currency");
	return 0;
}

/* SUBNET or SUBNET@SERVER becomes the range of all but its first and last address. */
static bool routed_subnet_read(struct install *i)
{
	char first[IP_TEXT_MAX], last[IP_TEXT_MAX];
	struct str text = str_of(i->flags.pool);
	struct cidr subnet;

	i->routed.subnet = text;
	str_cut(text, '@', &i->routed.subnet, &i->routed.server);
	if (!cidr_parse(i->routed.subnet, &subnet) || subnet.ip.family != 4 || subnet.bits < 16 ||
	    subnet.bits > 30 || !ip_eq(subnet.ip, cidr_network(subnet).ip))
		return false;
	i->routed.subnet = arena_str(i->a, i->routed.subnet);
	i->flags.pool =
		arena_printf(i->a, "%s-%s", ip_format(ip_plus(subnet.ip, 1), first).p,
	                     ip_format(ip_plus(subnet.ip, (1u << (32 - subnet.bits)) - 2), last).p)
			.p;
	return true;
}

int tenants_check_flags(struct install *i, struct err *e)
{
	struct install_flags *f = &i->flags;
	struct ip first, last;

	if ((f->pool || f->price || f->currency) && !f->tenants)
		return err_set(e, EINVAL, "--pool, --price and --currency go with --tenants");
	if (f->dedicated_managers && !f->tenants)
		return err_set(e, EINVAL, "--dedicated-managers goes with --tenants");
	if (f->currency)
		f->currency = arena_upper(i->a, str_of(f->currency)).p;
	if (f->pool && !strchr(f->pool, '/'))
		f->pool = pool_range_tidy(i->a, str_of(f->pool)).p;
	if (f->pool && (strchr(f->pool, '/') ? !routed_subnet_read(i)
	                                     : !pool_range_ends(str_of(f->pool), &first, &last)))
		return err_set(
			e, EINVAL,
			"--pool takes the first and the last IPv4 address, such as "
			"192.0.2.100-192.0.2.199, or a routed subnet from /16 to /30, such as "
			"192.0.2.8/29, not \"%.60s\"",
			f->pool);
	return price_check(f, e);
}

bool install_is_for_tenants(const struct install *i)
{
	return i->flags.tenants || i->dc.status.tenants;
}

/* --- the pool --- */

/* `facts` are those of lan_survey() in host.sh. */
static void pool_locate(struct install *i, const struct pairs *facts, struct pool *p)
{
	char text[IP_TEXT_MAX + 4];
	struct cidr address, lan = { 0 };
	struct ip first, last, gateway;

	pool_range_ends(p->range, &first, &last);
	for (const struct pair *f = facts->v; f < facts->v + facts->n && !p->subnet.n; f++)
		if (str_is(f->key, "address") && cidr_parse(f->val, &address) &&
		    cidr_has(address, first)) {
			lan = cidr_network(address);
			p->subnet = arena_str(i->a, cidr_format(lan, text));
		}
	for (const struct pair *f = facts->v; f < facts->v + facts->n && !p->gateway.n; f++)
		if (str_is(f->key, "gateway") && ip_parse(f->val, &gateway) &&
		    cidr_has(lan, gateway))
			p->gateway = f->val;
}

static void check_host_lan(struct install *i, struct host *h)
{
	struct pool p = { .name = STR(POOL_NAME), .range = str_of(i->flags.pool) };
	struct pool_range range[2];
	struct strs addresses = { 0 };
	struct pairs facts;
	struct cidr own;
	struct str text;
	struct err e;

	if (host_call(i, h, ARGV("lan_survey"), &text, &e))
		return install_fail(i, NULL, "%s", e.msg);
	facts = facts_parse(i->a, text);
	for (size_t k = 0; k < facts.n; k++)
		if (str_is(facts.v[k].key, "address"))
			strs_add(i->a, &addresses, facts.v[k].val);
	pool_locate(i, &facts, &p);
	if (i->routed.subnet.n && p.subnet.n)
		return install_fail(
			i, h,
			"--pool %s is a part of its LAN %.*s; remedy: name free addresses "
			"there as FIRST-LAST",
			i->routed.subnet.p, STR_ARG(p.subnet));
	if (i->routed.subnet.n) {
		p.subnet = i->routed.subnet;
		p.interface = arena_str(i->a, pairs_value(&facts, "uplink"));
	}
	if (i->routed.subnet.n && !p.interface.n)
		return install_fail(i, h,
		                    "it has no default route, by which --pool could reach it");
	if (!p.subnet.n)
		return install_fail(
			i, h,
			"--pool %s is in none of its subnets (%.*s); remedy: choose free "
			"addresses of the LAN that all servers are on, or give a subnet that is "
			"routed to it, such as 192.0.2.8/29",
			i->flags.pool, STR_ARG(strs_join(i->a, &addresses, ' ')));
	if (pool_parse(&p, range, &e))
		return install_fail(i, h, "--pool does not fit its LAN %.*s: %s", STR_ARG(p.subnet),
		                    e.msg);
	for (size_t k = 0; k < addresses.n; k++)
		if (cidr_parse(addresses.v[k], &own) && pool_range_index(range, own.ip) >= 0)
			install_fail(i, h,
			             "--pool includes its address %.*s; remedy: choose others",
			             STR_ARG(addresses.v[k]));
	if (!i->pool.subnet.n || (!i->pool.gateway.n && str_eq(p.subnet, i->pool.subnet)))
		i->pool = p;
}

static bool overlaps(const struct pool *a, const struct pool *b)
{
	struct pool_range x[2], y[2];

	return pool_parse(a, x, NULL) == 0 && pool_parse(b, y, NULL) == 0 &&
	       (pool_range_index(x, y->first) >= 0 || pool_range_index(y, x->first) >= 0);
}

static int pool_add(struct install *i, const struct step *step, struct err *e)
{
	const struct pool *p = &i->pool;

	if (step->host)
		return manager_call(i, NULL, e, "network", "add", p->name.p, "--subnet",
		                    p->subnet.p, "--range", i->flags.pool, "--interface",
		                    p->interface.p, "--nodes",
		                    arena_cstr(i->a, host_fact(step->host, "node")));
	return manager_call(i, NULL, e, "network", "add", p->name.p, "--subnet", p->subnet.p,
	                    "--range", i->flags.pool, p->gateway.n ? "--gateway" : NULL,
	                    arena_cstr(i->a, p->gateway));
}

static int pools_read(struct install *i, struct pools *out, struct err *e)
{
	LIST_OF(struct pool_detail) all = { 0 };
	struct str text;

	/* The first release has no pools. */
	if (!i->manager || manager_call(i, &text, e, "network", "list", "--json"))
		return i->manager && i->manager->runs_this ? -1 : 0;
	if (json_decode_list(i->a, text, pool_detail_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t k = 0; k < all.n; k++)
		ARENA_APPEND(i->a, out, all.v[k].pool);
	return 0;
}

/* The server to which the subnet is routed, or NULL. */
static struct host *routed_host(struct install *i)
{
	EACH_HOST (h, i)
		if (i->routed.server.n ? str_is(i->routed.server, h->name) ||
		                                 str_eq(i->routed.server, h->remote.host)
		                       : i->routed.subnet.n && i->hosts.n == 1)
			return h;
	return NULL;
}

void checks_pool(struct install *i)
{
	i->pool = (struct pool){ 0 };
	if (i->routed.subnet.n && !routed_host(i))
		return install_fail(
			i, NULL,
			"a subnet is routed to one server; remedy: write --pool %s@SERVER, "
			"with one of the servers that you have named",
			i->routed.subnet.p);
	EACH_HOST (h, i)
		if (i->routed.subnet.n ? h == routed_host(i)
		                       : i->flags.pool && !host_is_leaving(i, h))
			check_host_lan(i, h);
}

static int plan_pool(struct install *i, struct err *e)
{
	struct pool *p = &i->pool;
	struct pools all = { 0 };

	if (pools_read(i, &all, e))
		return -1;
	if (FIND_BY(&all, range, p->range))
		return 0;
	for (const struct pool *other = all.v; other < all.v + all.n; other++)
		if (overlaps(p, other))
			install_fail(i, NULL,
			             "--pool overlaps the pool %.*s (%.*s); remedy: name only the "
			             "further addresses",
			             STR_ARG(other->name), STR_ARG(other->range));
	for (int number = 2; FIND_BY(&all, name, p->name); number++)
		p->name = arena_printf(i->a, POOL_NAME "%d", number);
	plan_add(i, (struct step){ .run = pool_add, .host = routed_host(i) },
	         "give containers the addresses %s of %.*s%s%.*s, as the pool %.*s", i->flags.pool,
	         STR_ARG(p->subnet), p->gateway.n ? " with the gateway " : "", STR_ARG(p->gateway),
	         STR_ARG(p->name));
	return 0;
}

/* --- the settings --- */

/* The last node of an upgrade may not have registered yet. */
static int switch_on(struct install *i, const struct step *step, struct err *e)
{
	struct patience p = { 0 };

	(void)step;
	while (manager_call(i, NULL, e, "datacenter", "set", "tenants", "on"))
		if (!strstr(e->msg, MSG_UPGRADE_UNFINISHED) ||
		    !patience_wait(i, &p, 1, "upgrades to finish"))
			return -1;
	return 0;
}

static int price_set(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	return manager_call(i, NULL, e, "billing", "currency", i->flags.currency)
	               ?: manager_call(i, NULL, e, "datacenter", "set", "price", i->flags.price);
}

static int plan_price(struct install *i, struct err *e)
{
	struct datacenter_settings now = { 0 };
	struct price_list list = { 0 };
	struct str text;
	int64_t price;

	if (i->manager && i->manager->runs_this &&
	    (manager_call(i, &text, e, "datacenter", "show", "--json") ||
	     json_decode(i->a, text, datacenter_settings_fields, &now, e) ||
	     manager_call(i, &text, e, "billing", "prices", "--json") ||
	     json_decode(i->a, text, price_list_fields, &list, e)))
		return -1;
	if (list.currency.n && !str_is(list.currency, i->flags.currency))
		install_warn(i, NULL,
		             "open bills change from %.*s to %s, and no amount is converted",
		             STR_ARG(list.currency), i->flags.currency);
	if (price_parse(str_of(i->flags.price), &price, e))
		return -1;
	if (!str_eq(now.price, price_format(i->a, price)) ||
	    !str_is(list.currency, i->flags.currency))
		plan_add(i, (struct step){ .run = price_set },
		         "price every package at %s %s for each GiB of memory and hour",
		         i->flags.price, i->flags.currency);
	return 0;
}

int plan_tenants(struct install *i, struct err *e)
{
	if (i->flags.tenants && !i->dc.status.tenants)
		plan_add(i, (struct step){ .run = switch_on },
		         "host tenants: limit new accounts, and close private networks and port 25 "
		         "to tenants");
	if (i->flags.dedicated_managers)
		plan_dedicated_managers(i);
	if (i->flags.price && plan_price(i, e))
		return -1;
	return i->flags.pool ? plan_pool(i, e) : 0;
}
