#include "image/address.h"

#include "http/resolve.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>

static struct arena nodes_arena;
static struct strs nodes;

const struct cidr address_metadata[ADDRESS_METADATA_COUNT] = {
	{ { 4, { 169, 254 } }, 16 },                              /* most clouds */
	{ { 4, { 168, 63, 129, 16 } }, 32 },                      /* Azure's WireServer */
	{ { 4, { 100, 100, 100, 200 } }, 32 },                    /* Alibaba */
	{ { 6, { 0xfd, 0, 0x0e, 0xc2, [14] = 2, 0x54 } }, 128 },  /* AWS: fd00:ec2::254 */
	{ { 6, { 0xfd, 0x20, 0, 0xce, [14] = 2, 0x54 } }, 128 },  /* Google: fd20:ce::254 */
	{ { 6, { 0xfd, 0, 0, 0x42, [15] = 0x42 } }, 128 },        /* Scaleway: fd00:42::42 */
	{ { 6, { 0xfd, 0, 0xa9, 0xfe, 0xa9, 0xfe, [15] = 1 } }, 128 },       /* Linode: fd00:a9fe:a9fe::1 */
	{ { 6, { 0xfd, 0, 0, 0xc1, [12] = 0xa9, 0xfe, 0xa9, 0xfe } }, 128 }, /* Oracle: fd00:c1::a9fe:a9fe */
	{ { 6, { 0xfd, 0, 1, 0, [12] = 1, 0, 2, 0 } }, 128 },                /* Alibaba: fd00:100::100:200 */
};

static bool is_metadata(struct ip ip)
{
	for (size_t i = 0; i < ADDRESS_METADATA_COUNT; i++)
		if (cidr_has(address_metadata[i], ip))
			return true;
	return false;
}

static enum address_class class_v4(uint32_t ip)       /* host byte order; ranges of RFC 6890 */
{
	static const struct { uint32_t net; int bits; enum address_class c; } ranges[] = {
		{ 0x7f000000, 8, ADDRESS_LOOPBACK },
		{ 0x0a000000, 8, ADDRESS_PRIVATE }, { 0xac100000, 12, ADDRESS_PRIVATE }, { 0xc0a80000, 16, ADDRESS_PRIVATE },
		{ 0x64400000, 10, ADDRESS_PRIVATE }, { 0xc6120000, 15, ADDRESS_FORBIDDEN }, /* our uplinks: behind them is what others publish on 127.0.0.1 */
		{ 0x00000000, 8, ADDRESS_FORBIDDEN }, { 0xe0000000, 3, ADDRESS_FORBIDDEN },
	};
	size_t i;

	if (is_metadata(ip_of_v4(ip)))
		return ADDRESS_FORBIDDEN;
	for (i = 0; i < sizeof ranges / sizeof *ranges; i++)
		if ((ip ^ ranges[i].net) >> (32 - ranges[i].bits) == 0)
			return ranges[i].c;
	return ADDRESS_PUBLIC;
}

static enum address_class class_v6(const unsigned char *p)
{
	static const unsigned char zeros[16];
	uint32_t last = (uint32_t)p[12] << 24 | p[13] << 16 | p[14] << 8 | p[15];
	static const unsigned char nat64[12] = { 0, 0x64, 0xff, 0x9b }, uplinks[8] = { 0xfd, 0x74, 0x72, 0x69, 0x74, 0x6f, 0x6e };
	struct ip ip = { .family = 6 };

	memcpy(ip.b, p, sizeof ip.b);
	if (memcmp(p, zeros, 15) == 0 && p[15] == 1)
		return ADDRESS_LOOPBACK;
	if ((memcmp(p, zeros, 10) == 0 && p[10] == 0xff && p[11] == 0xff) || memcmp(p, nat64, 12) == 0)
		return class_v4(last);
	if (memcmp(p, zeros, 12) == 0 || memcmp(p, uplinks, 8) == 0 || is_metadata(ip))
		return ADDRESS_FORBIDDEN;
	if ((p[0] & 0xfe) == 0xfc)
		return ADDRESS_PRIVATE;
	if (p[0] == 0xff || (p[0] == 0xfe && p[1] & 0x80))
		return ADDRESS_FORBIDDEN;
	return ADDRESS_PUBLIC;
}

enum address_class address_class_of(const struct sockaddr *sa)
{
	if (sa->sa_family == AF_INET)
		return class_v4(ntohl(((const struct sockaddr_in *)sa)->sin_addr.s_addr));
	if (sa->sa_family == AF_INET6)
		return class_v6(((const struct sockaddr_in6 *)sa)->sin6_addr.s6_addr);
	return ADDRESS_FORBIDDEN;
}

enum address_class address_class_of_ip(struct ip ip)
{
	return ip.family == 6 ? class_v6(ip.b) : class_v4(ip_v4(ip));
}

/* As IPv6 has it: an IPv4 address is ::ffff:a.b.c.d. */
static const unsigned char mapped[12] = { [10] = 0xff, 0xff };

static void as_v6(const struct sockaddr *sa, unsigned char out[16])
{
	if (sa->sa_family == AF_INET6) {
		memcpy(out, &((const struct sockaddr_in6 *)sa)->sin6_addr, 16);
		return;
	}
	memcpy(out, mapped, 12);
	memcpy(out + 12, &((const struct sockaddr_in *)sa)->sin_addr, 4);
}

void address_nodes_set(struct strs all)
{
	arena_release(&nodes_arena);
	nodes = (struct strs){ 0 };
	for (size_t i = 0; i < all.n; i++)
		strs_add(&nodes_arena, &nodes, arena_str(&nodes_arena, all.v[i]));
}

struct strs address_nodes(void)
{
	return nodes;
}

static bool is_node(const unsigned char wanted[16])
{
	struct ip ip;

	for (size_t i = 0; i < nodes.n; i++)
		if (ip_parse(nodes.v[i], &ip) &&
		    (ip.family == 6 ? memcmp(wanted, ip.b, 16) == 0 : memcmp(wanted, mapped, 12) == 0 && memcmp(wanted + 12, ip.b, 4) == 0))
			return true;
	return false;
}

static bool is_own(struct ip ip)
{
	unsigned char wanted[16], one[16];
	struct ifaddrs *all = NULL, *i;
	bool own = false;

	if (ip.family == 6) {
		memcpy(wanted, ip.b, 16);
	} else {
		memcpy(wanted, mapped, 12);
		memcpy(wanted + 12, ip.b, 4);
	}
	if (is_node(wanted))
		return true;
	if (getifaddrs(&all))
		return true;                          /* it may be */
	for (i = all; i && !own; i = i->ifa_next) {
		if (!i->ifa_addr || (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
			continue;
		as_v6(i->ifa_addr, one);
		own = memcmp(one, wanted, 16) == 0;
	}
	freeifaddrs(all);
	return own;
}

int address_find(struct arena *a, struct str host, enum address_class most, bool own, struct str *address, enum address_class *found,
                 struct err *e)
{
	struct strs all = { 0 }, allowed = { 0 };

	if (resolve_host(a, host, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		struct ip ip = { 0 };
		enum address_class class = ip_parse(all.v[i], &ip) ? address_class_of_ip(ip) : ADDRESS_FORBIDDEN;

		if (class > most || (!own && class != ADDRESS_LOOPBACK && is_own(ip)))
			continue;
		*found = allowed.n && *found < class ? *found : class;
		strs_add(a, &allowed, all.v[i]);
	}
	if (!allowed.n)
		return err_set(e, EACCES, "%.*s is at an address where registries are not allowed", STR_ARG(host));
	*address = strs_join(a, &allowed, ' ');
	return 0;
}
