#include "model/network/pool.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 100))

const struct field pool_fields[] = {
	FIELD(1, pool, name, "name", 0),
	FIELD(2, pool, id, "id", 0),
	FIELD(3, pool, subnet, "subnet", 0),
	FIELD(4, pool, gateway, "gateway", 0),
	FIELD(5, pool, range, "range", 0),
	FIELD(6, pool, subnet6, "subnet6", 0),
	FIELD(7, pool, gateway6, "gateway6", 0),
	FIELD(8, pool, range6, "range6", 0),
	FIELD(9, pool, interface, "interface", 0),
	FIELD(10, pool, vlan, "vlan", 0),
	FIELD(11, pool, local, "local", 0),
	FIELD(12, pool, is_default, "default", 0),
	FIELD(13, pool, nodes, "nodes", 0),
	FIELD(14, pool, accounts, "accounts", 0),
	FIELD(15, pool, created, "created", 0),
	FIELD_KEEP_UNKNOWN(pool, unknown),
	FIELD_END,
};

const struct field pool_link_fields[] = {
	FIELD(1, pool_link, node, "node", 0),
	FIELD(2, pool_link, interface, "interface", 0),
	FIELD(3, pool_link, problem, "problem", 0),
	FIELD(4, pool_link, mac, "mac", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field pool_report_fields[] = {
	FIELD(1, pool_report, pool, "pool", 0),
	FIELD_OBJ(2, pool_report, link, "link", 0, pool_link_fields),
	FIELD(3, pool_report, foreign, "foreign", 0),
	FIELD_END,
};

const struct field pool_detail_fields[] = {
	FIELD_OBJ(1, pool_detail, pool, "pool", 0, pool_fields),
	FIELD(2, pool_detail, size, "size", 0),
	FIELD(3, pool_detail, used, "used", 0),
	FIELD(4, pool_detail, free, "free", 0),
	FIELD_LIST(5, pool_detail, links, "links", 0, pool_link_fields, struct pool_link),
	FIELD(6, pool_detail, holders, "holders", 0),
	FIELD(7, pool_detail, foreign, "foreign", 0),
	FIELD_END,
};

static unsigned __int128 number(struct ip ip)
{
	unsigned __int128 n = 0;

	for (int i = 0; i < (ip.family == 6 ? 16 : 4); i++)
		n = n << 8 | ip.b[i];
	return n;
}

int64_t pool_range_index(const struct pool_range *r, struct ip ip)
{
	unsigned __int128 index = number(ip) - number(r->first);

	return ip.family == r->first.family && index < r->size ? (int64_t)index : -1;
}

size_t pool_range_blocks(const struct pool_range *r, struct cidr out[POOL_BLOCKS_MAX])
{
	size_t n = 0;

	for (uint32_t at = 0, size; at < r->size; at += size) {
		struct cidr block = { ip_plus(r->first, at), r->first.family == 6 ? 128 : 32 };

		for (size = 1; !(number(block.ip) & size) && 2 * size <= r->size - at; size *= 2)
			block.bits--;
		out[n++] = block;
	}
	return n;
}

static bool is_usable(struct cidr subnet)
{
	/* The last three are for the uplinks of networks (overlay/plan.h). */
	static const char *const reserved[] = {
		"0.0.0.0/8",     "127.0.0.0/8",    "169.254.0.0/16",           "224.0.0.0/3",
		"198.19.0.0/16", "100.127.0.0/16", "fd74:7269:746f:6e00::/64",
	};
	struct cidr other;

	for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
		if (cidr_parse(str_of(reserved[i]), &other) && cidr_overlaps(subnet, other))
			return false;
	return subnet.ip.family == 6 ? cidr6_usable(subnet) : subnet.bits >= 8 && subnet.bits <= 30;
}

/* `six` is the suffix of the flags: "" or "6". */
static int parse_subnet(const char *six, struct str subnet, struct str gateway,
                        struct pool_range *r, struct err *e)
{
	char text[IP_TEXT_MAX + 4];

	if (!cidr_parse(subnet, &r->subnet) || r->subnet.ip.family != (*six ? 6 : 4))
		return err_set(e, EINVAL, "--subnet%s needs a prefix such as %s, not \"%.*s\"", six,
		               *six ? "2001:db8::/64" : "192.0.2.0/24", SHOWN(subnet));
	if (!ip_eq(cidr_network(r->subnet).ip, r->subnet.ip))
		return err_set(e, EINVAL, "--subnet%s %.*s has host bits; use %s", six,
		               SHOWN(subnet), cidr_format(cidr_network(r->subnet), text).p);
	if (!is_usable(r->subnet))
		return err_set(e, EINVAL, "--subnet%s %.*s is reserved or not between %s", six,
		               SHOWN(subnet), *six ? "/16 and /126" : "/8 and /30");
	if (!gateway.n)
		return 0;
	if (ip_parse(gateway, &r->gateway) &&
	    (cidr_has(r->subnet, r->gateway) ||
	     (*six && r->gateway.family == 6 && ip_is_link_local(r->gateway))))
		return 0;
	return err_set(e, EINVAL, "--gateway%s %.*s is not an address in %.*s", six, SHOWN(gateway),
	               SHOWN(subnet));
}

static const char *range_problem(struct str text, struct pool_range *r)
{
	struct str from, to;
	struct ip last;

	if (!str_cut(text, '-', &from, &to))
		to = from;
	if (!ip_parse(str_trim(from), &r->first) || !ip_parse(str_trim(to), &last))
		return "is not FIRST-LAST with two whole addresses";
	if (!cidr_has(r->subnet, r->first) || !cidr_has(r->subnet, last))
		return "is not inside the subnet";
	if (number(last) < number(r->first))
		return "is empty: its last address comes before its first";
	if (number(last) - number(r->first) < POOL_SIZE_MAX)
		r->size = (uint32_t)(number(last) - number(r->first)) + 1;
	else if (last.family == 6)
		r->size = POOL_SIZE_MAX; /* the rest is never used */
	else
		return "has more than 65536 addresses";
	if (ip_eq(r->first, r->subnet.ip))
		return "includes the subnet's own address";
	if (last.family == 4 && !cidr_has(r->subnet, ip_plus(last, 1)))
		return "includes the broadcast address";
	return pool_range_index(r, r->gateway) >= 0 ? "includes the gateway" : NULL;
}

struct str pool_range_tidy(struct arena *a, struct str text)
{
	struct str from, to;

	return str_cut(text, '-', &from, &to)
	               ? arena_printf(a, "%.*s-%.*s", STR_ARG(str_trim(from)),
	                              STR_ARG(str_trim(to)))
	               : arena_str(a, text);
}

bool pool_range_ends(struct str text, struct ip *first, struct ip *last)
{
	struct str from, to;

	return str_cut(text, '-', &from, &to) && ip_parse(from, first) && ip_parse(to, last) &&
	       first->family == 4 && last->family == 4 && ip_v4(*first) <= ip_v4(*last);
}

static int parse_range(const char *six, struct str text, struct pool_range *r, struct err *e)
{
	const char *problem = range_problem(text, r);

	if (!text.n)
		return err_set(e, EINVAL, "--range%s FIRST-LAST is missing", six);
	return problem ? err_set(e, EINVAL, "--range%s %.*s %s", six, SHOWN(text), problem) : 0;
}

static int check_link(const struct pool *p, struct err *e)
{
	if (p->interface.n && !str_is_name(p->interface, 1, 15))
		return err_set(e, EINVAL, "--interface %.*s is not an interface name",
		               SHOWN(p->interface));
	if (p->vlan < 0 || p->vlan > 4094 || (p->vlan && !p->interface.n))
		return err_set(e, EINVAL, "--vlan needs an id from 1 to 4094, and --interface");
	if (p->local && (p->interface.n || p->gateway.n || p->gateway6.n || p->nodes.n > 1))
		return err_set(e, EINVAL,
		               "a --local pool has one node, no interface and no gateway");
	return 0;
}

int pool_parse(const struct pool *p, struct pool_range out[2], struct err *e)
{
	out[0] = out[1] = (struct pool_range){ 0 };
	if (!str_is_name(p->name, 1, 64) || str_is(p->name, "none"))
		return err_set(e, EINVAL,
		               "invalid pool name \"%.*s\": use 1 to 64 letters, digits, '.', '_' "
		               "and '-', other than \"none\"",
		               SHOWN(p->name));
	if (check_link(p, e) || parse_subnet("", p->subnet, p->gateway, &out[0], e) ||
	    parse_range("", p->range, &out[0], e))
		return -1;
	if (!p->subnet6.n && !p->gateway6.n && !p->range6.n)
		return 0;
	if (parse_subnet("6", p->subnet6, p->gateway6, &out[1], e) ||
	    parse_range("6", p->range6, &out[1], e))
		return -1;
	if (out[1].size < out[0].size)
		return err_set(e, EINVAL, "--range6 has %u addresses and needs the %u of --range",
		               out[1].size, out[0].size);
	out[1].size = out[0].size;
	return 0;
}

bool pool_admits(const struct pool *p, struct str account)
{
	return !p->accounts.n || strs_has(&p->accounts, account);
}

static bool is_preferred(const struct pool *a, const struct pool *b)
{
	if (!a->accounts.n != !b->accounts.n)
		return a->accounts.n > 0;
	if (a->is_default != b->is_default)
		return a->is_default;
	return a->is_default ? a->created.ns > b->created.ns : a->created.ns < b->created.ns;
}

const struct pool *pool_default(const struct pools *all, struct str account)
{
	const struct pool *best = NULL;

	for (size_t i = 0; i < all->n; i++)
		if (pool_admits(&all->v[i], account) && (!best || is_preferred(&all->v[i], best)))
			best = &all->v[i];
	return best;
}
