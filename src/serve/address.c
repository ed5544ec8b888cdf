#include "serve/address.h"

#include "image/address.h"
#include "os/net/netlink.h"
#include "os/path.h"

#include <netinet/in.h>
#include <stdio.h>

#define HOME_FILE "address"

/* The source address of the route to `to`; family 0 if there is no such route. IPv4 only. */
static struct ip address_toward(struct ip to)
{
	auto_fd s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in at = { .sin_family = AF_INET,
		                  .sin_port = htons(9),
		                  .sin_addr.s_addr = htonl(ip_v4(to)) };

	if (to.family != 4 || connect(s, (struct sockaddr *)&at, sizeof at) ||
	    getsockname(s, (struct sockaddr *)&at, &(socklen_t){ sizeof at }))
		return (struct ip){ 0 };
	return ip_of_v4(ntohl(at.sin_addr.s_addr));
}

static struct addr_infos addresses(struct netlink *nl, struct arena *a)
{
	struct addr_infos all;
	struct err e;

	return netlink_open(nl, -1, &e) || addr_list(nl, a, &all, &e) ? (struct addr_infos){ 0 }
	                                                              : all;
}

static bool is_reachable(struct ip ip)
{
	return address_class_of_ip(ip) <= ADDRESS_PRIVATE;
}

/* Its IPv6 address, a public one if it can, on a machine without IPv4. Else family 0. */
static struct ip only_ipv6(struct addr_infos all)
{
	struct ip best = { 0 };

	for (size_t i = 0; i < all.n; i++) {
		struct ip ip = all.v[i].cidr.ip;

		if (!is_reachable(ip))
			continue;
		if (ip.family == 4)
			return (struct ip){ 0 };
		if (!best.family || address_class_of_ip(ip) < address_class_of_ip(best))
			best = ip;
	}
	return best;
}

struct home home_choose(struct ip peer)
{
	const struct ip unrouted = { 4, { 192, 88, 99, 1 } }; /* deprecated by RFC 7526 */
	struct home h = { .ip = address_toward(peer) };
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct addr_infos all = addresses(&nl, &a);

	if (!h.ip.family || h.ip.b[0] == 127)
		h.ip = address_toward(unrouted);
	if (!h.ip.family)
		h.ip = only_ipv6(all);
	for (size_t i = 0; i < all.n; i++)
		if (ip_eq(all.v[i].cidr.ip, h.ip) && link_name(&nl, all.v[i].index, h.link))
			return h;
	return (struct home){ 0 };
}

struct ip home_address(const struct home *h)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct addr_infos all = h->ip.family ? addresses(&nl, &a) : (struct addr_infos){ 0 };
	int link = all.n ? link_index(&nl, h->link) : 0;
	struct ip other = { 0 };

	for (size_t i = 0; i < all.n; i++) {
		struct ip ip = all.v[i].cidr.ip;

		if (ip_eq(ip, h->ip))
			return ip;
		if (!other.family && all.v[i].index == link && ip.family == h->ip.family &&
		    (ip.family == 4 ? ip.b[0] != 127 : is_reachable(ip)))
			other = ip;
	}
	return other;
}

struct home home_load(int data_dir)
{
	auto_arena a = ARENA_INIT;
	struct str text, ip, link, rest;
	struct home h = { 0 };

	if (path_read(&a, data_dir, HOME_FILE, 128, &text, &(struct err){ 0 }) ||
	    !str_cut(text, ' ', &ip, &link) || !ip_parse(ip, &h.ip))
		return (struct home){ 0 };
	str_cut(link, '\n', &link, &rest);
	snprintf(h.link, sizeof h.link, "%.*s", STR_ARG(link));
	return h;
}

int home_store(int data_dir, const struct home *h, struct err *e)
{
	auto_arena a = ARENA_INIT;
	char text[IP_TEXT_MAX];
	struct str line = arena_printf(&a, "%s %s\n", ip_format(h->ip, text).p, h->link);

	return h->ip.family ? path_write(data_dir, HOME_FILE, line, 0644, true, e) : 0;
}
