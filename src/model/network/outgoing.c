#include "model/network/outgoing.h"

#include <errno.h>

static bool port_parse(struct str text, int64_t *port)
{
	return str_to_i64(text, port) && *port >= 1 && *port <= UINT16_MAX;
}

static bool ports_parse(struct arena *a, struct str text, struct range_set *out)
{
	struct str from, to;
	int64_t first, last;

	if (!str_cut(text, '-', &from, &to))
		to = from;
	if (!port_parse(from, &first) || !port_parse(to, &last) || last < first)
		return false;
	range_set_add(a, out, range_of_ports((uint16_t)first, (uint16_t)last));
	return true;
}

void outgoing_close(struct arena *a, struct outgoing_block *b, struct cidr subnet)
{
	struct cidr half = cidr_network(subnet);
	bool has_hole = false;

	for (size_t i = 0; i < b->exceptions.n; i++) {
		struct cidr hole = b->exceptions.v[i];

		if (hole.bits < subnet.bits || !cidr_overlaps(subnet, hole))
			continue;
		if (hole.bits == subnet.bits)
			return;
		has_hole = true;
	}
	if (!has_hole) {
		range_set_add(a, &b->addresses[subnet.ip.family == 6], range_of_cidr(subnet));
		return;
	}
	half.bits++;
	outgoing_close(a, b, half);
	half.ip.b[subnet.bits / 8] |= (uint8_t)(0x80 >> subnet.bits % 8);
	outgoing_close(a, b, half);
}

/* Those of RFC 6890 that networks use inside, and the same behind a NAT64 (RFC 6052, RFC 8215). */
static void private_close(struct arena *a, struct outgoing_block *b)
{
	static const struct cidr ranges[] = {
		{ { 4, { 10 } }, 8 },
		{ { 4, { 100, 64 } }, 10 },
		{ { 4, { 169, 254 } }, 16 },
		{ { 4, { 172, 16 } }, 12 },
		{ { 4, { 192, 0, 0 } }, 24 },
		{ { 4, { 192, 168 } }, 16 },
		{ { 4, { 198, 18 } }, 15 },
		{ { 4, { 240 } }, 4 },
		{ { 6, { 0, 0x64, 0xff, 0x9b, 0, 1 } }, 48 },
		{ { 6, { 0xfc } }, 7 },
		{ { 6, { 0xfe, 0x80 } }, 9 },
	};

	for (const struct cidr *r = ranges; r < ranges + sizeof ranges / sizeof *ranges; r++) {
		struct cidr nat64 = { { 6, { 0, 0x64, 0xff, 0x9b } }, (uint8_t)(96 + r->bits) };

		outgoing_close(a, b, *r);
		memcpy(nat64.ip.b + 12, r->ip.b, 4);
		if (r->ip.family == 4)
			outgoing_close(a, b, nat64);
	}
}

DEFINE_LIST(subnets, struct cidr);

static bool item_parse(struct arena *a, struct str item, struct outgoing_block *out,
                       struct subnets *closed)
{
	bool is_exception = str_starts(item, STR(OUTGOING_EXCEPT));
	struct cidr subnet;

	if (str_is(item, OUTGOING_PRIVATE))
		return out->private_ranges = true;
	if (str_is(item, "servers"))
		return out->servers = true;
	if (str_starts(item, STR("tcp/")) || str_starts(item, STR("udp/")))
		return ports_parse(a, str_drop(item, strlen("tcp/")), &out->ports[*item.p == 'u']);
	if (!cidr_or_ip_parse(str_drop(item, is_exception ? strlen(OUTGOING_EXCEPT) : 0), &subnet))
		return false;
	if (is_exception)
		ARENA_APPEND(a, &out->exceptions, cidr_network(subnet));
	else
		ARENA_APPEND(a, closed, cidr_network(subnet));
	return true;
}

int outgoing_parse(struct arena *a, struct str text, struct outgoing_block *out, struct err *e)
{
	const struct str first = STR(OUTGOING_PRIVATE ",");
	bool more = !str_is(text, OUTGOING_NONE);
	struct subnets closed = { 0 };
	struct str item;

	/* The limits leave room for it, since an upgrade puts it before a list of any length. */
	*out = (struct outgoing_block){ .private_ranges = str_starts(text, first) };
	text = str_drop(text, out->private_ranges ? first.n : 0);
	for (size_t count = 1; more; count++) {
		if (text.n > OUTGOING_TEXT_MAX || count > OUTGOING_ITEMS_MAX)
			return err_set(e, EINVAL,
			               "block-outgoing takes at most %d items in %d bytes",
			               OUTGOING_ITEMS_MAX, OUTGOING_TEXT_MAX);
		more = str_cut(text, ',', &item, &text);
		if (!item_parse(a, str_trim(item), out, &closed))
			return err_set(
				e, EINVAL,
				"block-outgoing cannot use \"%.*s\"; give none, or a list such "
				"as private,servers,tcp/25,udp/6660-6669,except:192.168.7.0/24",
				STR_ARG(str_head(item, 60)));
	}
	if (out->exceptions.n && !closed.n && !out->private_ranges && !out->servers)
		return err_set(
			e, EINVAL,
			"block-outgoing has an exception but closes no address; the new list "
			"replaces the old one, so give all of it, such as " OUTGOING_DEFAULT
			"," OUTGOING_EXCEPT "192.168.7.0/24");
	for (size_t i = 0; i < closed.n; i++)
		outgoing_close(a, out, closed.v[i]);
	if (out->private_ranges)
		private_close(a, out);
	return 0;
}

bool outgoing_is_lan(struct cidr subnet)
{
	return subnet.ip.family == 4 ? subnet.bits >= 8 && subnet.bits <= 30
	                             : subnet.bits >= 32 && subnet.bits <= 126;
}

const struct field outgoing_filter_fields[] = {
	FIELD(1, outgoing_filter, closed[0], "closed_ipv4", 0),
	FIELD(2, outgoing_filter, closed[1], "closed_ipv6", 0),
	FIELD(3, outgoing_filter, ports[0], "tcp_ports", 0),
	FIELD(4, outgoing_filter, ports[1], "udp_ports", 0),
	FIELD(5, outgoing_filter, open[0], "open_ipv4", 0),
	FIELD(6, outgoing_filter, open[1], "open_ipv6", 0),
	FIELD(7, outgoing_filter, excepted[0], "excepted_ipv4", 0),
	FIELD(8, outgoing_filter, excepted[1], "excepted_ipv6", 0),
	FIELD_END,
};

static bool set_has(struct str bytes, struct wide_range one)
{
	const struct wide_range *all = (const void *)bytes.p;

	for (size_t i = 0; i < bytes.n / sizeof *all; i++)
		if (memcmp(all[i].first, one.first, RANGE_BYTES) <= 0 &&
		    memcmp(one.first, all[i].last, RANGE_BYTES) <= 0)
			return true;
	return false;
}

/* IPv4-mapped (RFC 4291) or of NAT64 (RFC 6052). */
static bool embeds_ipv4(struct ip ip, struct ip *out)
{
	static const uint8_t mapped[12] = { [10] = 0xff, 0xff },
			     nat64[12] = { 0, 0x64, 0xff, 0x9b };

	*out = (struct ip){ 4, { ip.b[12], ip.b[13], ip.b[14], ip.b[15] } };
	return ip.family == 6 &&
	       (memcmp(ip.b, mapped, sizeof mapped) == 0 || memcmp(ip.b, nat64, sizeof nat64) == 0);
}

static bool refuses(const struct outgoing_filter *f, struct ip ip, uint16_t port, bool udp)
{
	return !set_has(f->open[ip.family == 6], range_of_ip(ip)) &&
	       (set_has(f->closed[ip.family == 6], range_of_ip(ip)) ||
	        set_has(f->ports[udp], range_of_ports(port, port)));
}

bool outgoing_filter_refuses(const struct outgoing_filter *f, struct ip ip, uint16_t port, bool udp)
{
	struct ip ipv4;

	return refuses(f, ip, port, udp) || (embeds_ipv4(ip, &ipv4) && refuses(f, ipv4, port, udp));
}

bool outgoing_filter_excepts(const struct outgoing_filter *f, struct ip ip)
{
	return set_has(f->excepted[ip.family == 6], range_of_ip(ip));
}

static const struct field localhost_port_fields[] = {
	FIELD(1, localhost_port, port, "port", 0),
	FIELD(2, localhost_port, bound, "bound", 0),
	FIELD(3, localhost_port, address, "address", 0),
	FIELD_END,
};

const struct field localhost_fields[] = {
	FIELD(1, localhost, is_confined, "is_confined", 0),
	FIELD_LIST(2, localhost, ports, "ports", 0, localhost_port_fields, struct localhost_port),
	FIELD_END,
};
