#include "model/network/outgoing.h"

#include "unit/test.h"

static struct arena a;
static struct outgoing_block b;
static struct err e;

static int parse(const char *text)
{
	return outgoing_parse(&a, str_of(text), &b, &e);
}

static bool is_range(struct range_set s, size_t i, struct wide_range r)
{
	return i < s.n && memcmp(&s.v[i], &r, sizeof r) == 0;
}

static struct cidr cidr_of(const char *text)
{
	struct cidr c;

	REQUIRE(cidr_parse(str_of(text), &c));
	return c;
}

TEST(each_kind_of_item_goes_to_its_set)
{
	REQUIRE_OK(parse("servers, tcp/25,udp/60-69,10.1.2.3/8,192.0.2.1,2001:db8::/32"), e);
	CHECK(b.servers);
	CHECK(is_range(b.ports[0], 0, range_of_ports(25, 25)));
	CHECK(is_range(b.ports[1], 0, range_of_ports(60, 69)));
	CHECK(is_range(b.addresses[0], 0, range_of_cidr(cidr_of("10.0.0.0/8"))));
	CHECK(is_range(b.addresses[0], 1, range_of_cidr(cidr_of("192.0.2.1/32"))));
	CHECK(is_range(b.addresses[1], 0, range_of_cidr(cidr_of("2001:db8::/32"))));
	REQUIRE_OK(parse("none"), e);
	CHECK(!b.servers && !b.ports[0].n && !b.addresses[0].n);
}

TEST(a_bad_item_is_named_and_a_long_list_is_refused)
{
	static const char *const bad[] = { "",          "25",      "tcp/",      "tcp/0",
		                           "tcp/65536", "udp/9-8", "tcp/1-2-3", "10.0.0.0/33",
		                           "none",      "sctp/1" };
	struct str list = STR("tcp/1");

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK_ERR(parse(arena_printf(&a, "servers,%s", bad[i]).p), e,
		          arena_printf(&a, "\"%s\"", bad[i]).p);
	for (int i = 1; i < OUTGOING_ITEMS_MAX; i++)
		list = arena_printf(&a, "%s,tcp/%d", list.p, i);
	CHECK_INT(parse(list.p), 0);
	CHECK_INT(parse(arena_printf(&a, "private,%s", list.p).p), 0);
	CHECK_ERR(parse(arena_printf(&a, "%s,servers", list.p).p), e, "at most 100");
}

TEST(a_node_cannot_close_half_of_the_internet)
{
	CHECK(outgoing_is_lan(cidr_of("10.0.0.1/8")) && outgoing_is_lan(cidr_of("2001:db8::1/64")));
	CHECK(!outgoing_is_lan(cidr_of("128.0.0.1/1")) && !outgoing_is_lan(cidr_of("2000::/3")));
	CHECK(!outgoing_is_lan(cidr_of("198.51.100.1/31")));
}

static bool refuses(const char *address, uint16_t port, bool udp)
{
	const struct wide_range pool = range_of_cidr(cidr_of("198.51.100.128/25"));
	const struct outgoing_filter f = {
		.closed = { range_set_bytes(b.addresses[0]), range_set_bytes(b.addresses[1]) },
		.ports = { range_set_bytes(b.ports[0]), range_set_bytes(b.ports[1]) },
		.open = { str_make(&pool, sizeof pool) },
	};
	struct ip ip;

	REQUIRE(ip_parse(str_of(address), &ip));
	return outgoing_filter_refuses(&f, ip, port, udp);
}

TEST(a_request_for_a_tenant_is_refused_where_its_container_would_be)
{
	REQUIRE_OK(parse("198.51.100.0/24,2001:db8::/32,tcp/25,udp/60-69"), e);
	for (int last = 0; last < 256; last++) {
		CHECK(refuses(arena_printf(&a, "198.51.100.%d", last).p, 25, false) ==
		      (last < 128));
		CHECK(!refuses(arena_printf(&a, "198.51.101.%d", last).p, 80, false));
	}
	for (uint16_t port = 1; port < 100; port++) {
		CHECK(refuses("203.0.113.1", port, false) == (port == 25));
		CHECK(refuses("2001:db9::1", port, true) == (port >= 60 && port <= 69));
	}
	CHECK(refuses("2001:db8::1", 80, false));
	CHECK(refuses("::ffff:c633:6409", 80, false) && refuses("64:ff9b::c633:6409", 80, false));
	CHECK(!refuses("2001:db9::c633:6409", 80, false));
}

TEST(the_default_closes_every_private_range_and_no_public_one)
{
	static const char *const closed[] = {
		"10.0.0.0",    "10.255.255.255", "172.16.0.1",      "172.31.255.255",
		"192.168.3.1", "100.64.0.1",     "100.127.255.255", "169.254.1.1",
		"192.0.0.192", "240.0.0.1",      "fc00::1",         "fdff::1",
		"fe80::1",     "fec0::1",        "64:ff9b::a00:1",  "64:ff9b:1::1",
	};
	static const char *const open[] = { "9.255.255.255",     "11.0.0.0",    "172.32.0.0",
		                            "100.128.0.0",       "192.169.0.0", "2001:db8::1",
		                            "64:ff9b::cb00:7101" };

	REQUIRE_OK(parse(OUTGOING_DEFAULT), e);
	for (size_t i = 0; i < sizeof closed / sizeof *closed; i++)
		CHECK(refuses(closed[i], 443, false));
	for (size_t i = 0; i < sizeof open / sizeof *open; i++)
		CHECK(!refuses(open[i], 443, false));
}

TEST(an_exception_opens_its_addresses_but_no_port_and_no_smaller_subnet)
{
	REQUIRE_OK(parse("except:10.1.0.32/27,private,tcp/25,10.1.0.40/30,except:fd00::7"), e);
	for (int last = 0; last < 256; last++)
		CHECK(refuses(arena_printf(&a, "10.1.0.%d", last).p, 80, false) ==
		      (last < 32 || last > 63 || last / 4 == 10));
	CHECK(refuses("10.1.0.33", 25, false));
	CHECK(!refuses("fd00::7", 80, false) && refuses("fd00::6", 80, false));
	CHECK_ERR(parse("except:lan"), e, "\"except:lan\"");
}

TEST(an_exception_alone_is_refused_since_it_would_open_everything)
{
	CHECK_ERR(parse("except:10.1.0.0/16"), e, "replaces the old one");
	CHECK_ERR(parse("tcp/25,except:10.1.0.0/16"), e, "closes no address");
	CHECK_OK(parse("10.0.0.0/8,except:10.1.0.0/16"), e);
}
