#include "boot/lease.h"

#include "base/ip.h"
#include "boot/conf.h"

static const char *next_field(struct arena *a, struct str *line, size_t max,
                              bool (*valid)(struct str))
{
	struct strs words, kept = { 0 };
	struct str field;

	str_cut(*line, '|', &field, line);
	words = conf_split(a, arena_cstr(a, field), " \n");
	for (size_t i = 0; i < words.n && kept.n < max; i++)
		if (valid(words.v[i]))
			strs_add(a, &kept, words.v[i]);
	return arena_cstr(a, strs_join(a, &kept, ' '));
}

static void parse_routes(struct arena *a, struct str field, struct lease *l)
{
	struct strs words = conf_split(a, arena_cstr(a, field), " \n"), kept = { 0 };

	for (size_t i = 0; i + 1 < words.n && kept.n < 2 * LEASE_ROUTES_MAX; i += 2) {
		char network[IP_TEXT_MAX + 4];
		struct cidr to;

		if (!cidr_parse(words.v[i], &to) || to.ip.family != 4 ||
		    !conf_is_ipv4(words.v[i + 1]))
			continue;
		if (!to.bits && !str_is(words.v[i + 1], "0.0.0.0")) {
			l->gateway = words.v[i + 1].p;
			continue;
		}
		strs_add(a, &kept, arena_str(a, cidr_format(cidr_network(to), network)));
		strs_add(a, &kept, words.v[i + 1]);
	}
	l->routes = arena_cstr(a, strs_join(a, &kept, ' '));
}

struct lease lease_parse(struct arena *a, struct str line)
{
	struct lease l;

	if (line.n > LEASE_MAX)
		line = STR("");
	l.event = next_field(a, &line, 1, conf_is_host);
	l.link = next_field(a, &line, 1, conf_is_host);
	l.address = next_field(a, &line, 1, conf_is_cidr);
	l.gateway = next_field(a, &line, 1, conf_is_ipv4);
	l.dns = next_field(a, &line, 3, conf_is_ipv4);
	l.ntp = next_field(a, &line, 4, conf_is_host);
	l.name = next_field(a, &line, 1, conf_is_host);
	l.domain = next_field(a, &line, 1, conf_is_host);
	l.mtu = next_field(a, &line, 1, conf_is_mtu);
	parse_routes(a, line, &l);
	return l;
}

struct str lease_format(struct arena *a, const struct lease *l)
{
	return arena_printf(a, "%s|%s|%s|%s|%s|%s|%s|%s|%s|%s\n", l->event, l->link, l->address,
	                    l->gateway, l->dns, l->ntp, l->name, l->domain, l->mtu, l->routes);
}

const char *lease_ip(struct arena *a, const struct lease *l)
{
	return arena_cstr(a, str_make(l->address, strcspn(l->address, "/")));
}

bool subnet_has(const char *address, const char *ip)
{
	struct cidr subnet;
	struct ip other;

	return cidr_parse(str_of(address), &subnet) && ip_parse(str_of(ip), &other) &&
	       cidr_has(subnet, other);
}
