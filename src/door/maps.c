#include "door/maps.h"

#include "base/map_values.h"
#include "codec/hex.h"

#define HOLD_SPARE_S 5 /* for a wake, and for the attempts to connect */

const char *const door_map_paths[DOOR_MAPS] = { DOOR_DIR "/routes.map", DOOR_DIR "/allow.map",
	                                        DOOR_DIR "/held.map" };

bool door_site_is_valid(const struct door_site *site)
{
	const struct route_options *o = &site->options;

	for (size_t i = 0; i < site->excluded.n; i++)
		if (!door_name_is_valid(site->excluded.v[i]))
			return false;
	return door_host_is_valid(site->host) && door_path_is_valid(o->path) && o->timeout_s >= 0 &&
	       o->timeout_s <= DOOR_TIMEOUT_MAX_S &&
	       (!o->redirect.n || door_name_is_valid(o->redirect)) &&
	       (!site->account.n || str_is_name(site->account, 1, 64));
}

/* A subnet that ends within a digit takes up to eight prefixes. */
static void subnet_write(struct buf *map, uint32_t list, struct cidr subnet)
{
	int digits = (subnet.bits + 3) / 4, spare = digits * 4 - subnet.bits;
	struct ip first = cidr_network(subnet).ip;

	for (int i = 0; i < 1 << spare; i++) {
		char hex[2 * sizeof first.b];
		struct ip ip = first;

		if (i)
			ip.b[(digits - 1) / 2] |= (uint8_t)(digits % 2 ? i << 4 : i);
		hex_write(hex, ip.b, sizeof ip.b);
		buf_printf(map, "%u/%d/%.*s 1\n", list, ip.family == 4 ? 8 : 32, digits, hex);
	}
}

/* A request that is held passes two backends. The first must outlast both the wait and the second.
 */
static long long route_timeout_ms(const struct door_site *s)
{
	int64_t seconds = s->options.timeout_s;

	return 1000 * (door_site_holds(s) ? 2 * seconds + HOLD_SPARE_S : seconds);
}

static void route_write(struct buf *map, const struct mapped_site *m, bool has_paths)
{
	const struct door_site *s = m->site;
	const struct route_options *o = &s->options;

	buf_printf(map, "%.*s%.*s/ b%d|%.*s|%.*s%.*s|", STR_ARG(s->host), STR_ARG(o->path), m->slot,
	           STR_ARG(s->account), STR_ARG(s->host), STR_ARG(o->path));
	buf_puts(map, has_paths ? "+paths" : "");
	buf_puts(map, o->allow.n ? "+allow" : "");
	buf_puts(map, o->users.n ? "+users" : "");
	buf_puts(map, o->redirect.n ? "+redirect" : "");
	buf_puts(map, o->strip ? "+strip" : "");
	buf_puts(map, o->sticky ? "+sticky" : "");
	buf_puts(map, o->http1_only ? "+http1" : "");
	buf_puts(map, o->timeout_s ? "+timeout" : "");
	buf_puts(map, s->from_secret ? "+secret" : "");
	buf_printf(map, "|%.*s|%.*s|%u|%u", STR_ARG(o->path.n ? o->path : STR("/")),
	           STR_ARG(o->redirect), m->users, m->allow);
	if (o->timeout_s)
		buf_printf(map, "|%lld", route_timeout_ms(s));
	buf_char(map, '\n');
}

static void held_write(struct buf *map, const struct mapped_site *m)
{
	const struct door_site *s = m->site;
	char hold[IP_TEXT_MAX];

	buf_printf(map, "%s %.*s|", ip_format(m->hold, hold).p, STR_ARG(s->account));
	if (!door_site_holds(s))
		buf_printf(map, "b%d", m->slot);
	if (s->options.timeout_s)
		buf_printf(map, "|%lld", 1000 * (long long)s->options.timeout_s);
	buf_char(map, '\n');
}

void door_maps_write(const struct mapped_site *v, size_t n)
{
	auto_map with_root = { 0 }, with_paths = { 0 }, seen = { 0 };

	for (const struct mapped_site *m = v; m < v + n; m++)
		map_count_set(m->site->options.path.n ? &with_paths : &with_root, m->site->host, 1);
	for (const struct mapped_site *m = v; m < v + n; m++) {
		const struct door_site *s = m->site;
		struct buf *maps = m->lines;
		struct str allow = s->options.allow, one;
		struct cidr subnet;

		route_write(&maps[MAP_ROUTES], m, map_count(&with_paths, s->host));
		if (!map_count(&with_root, s->host))
			buf_printf(&maps[MAP_ROUTES], "%.*s/ none|%.*s|%.*s|+paths%s\n",
			           STR_ARG(s->host), STR_ARG(s->account), STR_ARG(s->host),
			           s->from_secret ? "+secret" : "");
		map_count_set(&with_root, s->host, 1);
		for (size_t i = 0; !map_count(&seen, s->host) && i < s->excluded.n; i++)
			buf_printf(&maps[MAP_ROUTES], "!%.*s/ none\n", STR_ARG(s->excluded.v[i]));
		map_count_set(&seen, s->host, 1);
		while (str_next(&allow, ',', &one))
			if (cidr_or_ip_parse(str_trim(one), &subnet))
				subnet_write(&maps[MAP_ALLOW], m->allow, subnet);
		held_write(&maps[MAP_HELD], m);
	}
}

void door_nodes_map_write(const struct pairs *nodes, struct buf *map)
{
	for (size_t i = 0; i < nodes->n; i++) {
		char node_text[IP_TEXT_MAX], container_text[IP_TEXT_MAX];
		struct ip node, container;

		if (ip_parse(nodes->v[i].key, &node) && ip_parse(nodes->v[i].val, &container))
			buf_printf(map, "%s %s\n", ip_format(node, node_text).p,
			           ip_format(container, container_text).p);
	}
}

void door_proxies_map_write(struct str proxies, struct buf *map)
{
	char text[IP_TEXT_MAX + 4];
	struct cidr subnet;
	struct str one;

	while (str_next(&proxies, ',', &one))
		if (cidr_or_ip_parse(one, &subnet))
			buf_printf(map, "%s 1\n", cidr_format(cidr_network(subnet), text).p);
}
