#include "boot/conf.h"

#include "boot/files.h"
#include "boot/storage.h"
#include "unit/test.h"

#define KEY "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHdf8YsTD7l4LjQmHh5GBX3H9JsHvwNOVEsKUPQAmNbU"

static struct arena a;
static struct conf c;
static struct err e;

static int parse(const char *text)
{
	return conf_parse(&a, str_of(text), conf_split(&a, "3c:ec:ef:00:11:22 SN7", " "), &c, &e);
}

TEST(editors_and_habits_do_not_matter)
{
	const char *plain = "name = n1\ndns = 10.0.0.1 10.0.0.2\nssh = no\nkey = " KEY "\n";

	REQUIRE_OK(parse("\xef\xbb\xbfNAME=\"n1\" # mine\r\n\r\n; x\r\tDns = 10.0.0.1, 10.0.0.2\r"
	                 "ssh = No\nvlan =\nkey = " KEY " me@laptop"),
	           e);
	CHECK_STR(conf_format(&a, &c), plain);
	REQUIRE_OK(parse(plain), e);
	CHECK_STR(conf_format(&a, &c), plain);
}

TEST(sections_apply_to_one_machine)
{
	REQUIRE_OK(parse("join = a\n[3CEC.EF00.1122]\ndatacenter = dc\n[other]\nerase = "
	                 "X\n[sn7]\nmtu = 9000"),
	           e);
	CHECK_STR(conf_format(&a, &c), "mtu = 9000\ndatacenter = dc\n");
}

TEST(a_pool_is_a_range)
{
	REQUIRE_OK(parse("pool = 10.0.0.100-10.0.0.199"), e);
	CHECK_STR(conf_format(&a, &c), "pool = 10.0.0.100-10.0.0.199\n");
	CHECK_ERR(parse("pool = 10.0.0.0/24"), e, "line 1: pool must be a range");
}

TEST(mistakes_name_their_line)
{
	CHECK_ERR(parse("\r\n\r\njion = a"), e, "line 3: there is no setting \"jion\"");
	CHECK_ERR(parse("[other]\naddress = 10.0.0.1"), e, "line 2: address must be");
	CHECK_ERR(parse("erase = sda"), e, "line 1: erase must be serial numbers");
	CHECK_ERR(parse("disk = A B C"), e, "line 1: disk must be");
	CHECK_ERR(parse("disk = A\ndisk = B"), e, "line 2: disk is set twice");
	CHECK_ERR(parse("datacenter = a\njoin = b"), e, "line 2: set datacenter");
	CHECK_ERR(parse("token = triton-12"), e, "line 1: token must be");
	CHECK_ERR(parse("bond = 802.3ad"), e, "a bond needs");
	CHECK_ERR(parse("{\\rtf1"), e, "plain text");
}

static void put(const char *name, const char *text)
{
	REQUIRE_OK(file_store(arena_printf(&a, "%s/%s", test_dir(), name).p, str_of(text), &e), e);
}

TEST(a_stick_creates_its_data_center_once)
{
	put("triton.conf", "#datacenter = dc1\n");
	put("Triton.conf.TXT", "datacenter = rack");
	put("id.pub", KEY);
	put("._id.pub", "\5\26\7");
	REQUIRE_OK(stick_read(&a, test_dir(), &c, &e), e);
	CHECK_STR(conf_format(&a, &c), "datacenter = rack\nkey = " KEY "\n");
	REQUIRE_OK(stick_remember(&a, test_dir(), "rack", "10.0.0.1", "", &e), e);
	REQUIRE_OK(stick_read(&a, test_dir(), &c, &e), e);
	CHECK_STR(conf_format(&a, &c), "join = 10.0.0.1\nkey = " KEY "\n");
	put("triton.conf", "name = x");
	CHECK_ERR(stick_read(&a, test_dir(), &c, &e), e, "remove one");
}

TEST(a_lease_keeps_only_valid_values)
{
	struct lease l = lease_parse(
		&a, STR("bound|eth0|10.0.0.5/8|10.0.0.1 10.0.0.2|x 10.0.0.3||-f|a;b\n"));

	CHECK_STR(lease_format(&a, &l), "bound|eth0|10.0.0.5/8|10.0.0.1|10.0.0.3|||||\n");
}

TEST(a_lease_has_an_mtu_and_classless_routes)
{
	struct lease l = lease_parse(&a, STR("bound|eth0|10.0.0.5/32|10.0.0.9|||||1450|"
	                                     "10.0.0.1/32 0.0.0.0 10.7.1.1/12 10.0.0.1 -x 10.0.0.1 "
	                                     "0.0.0.0/0 10.0.0.1 10.9.0.0/16\n"));

	CHECK_STR(l.mtu, "1450");
	CHECK_STR(l.gateway, "10.0.0.1");
	CHECK_STR(l.routes, "10.0.0.1/32 0.0.0.0 10.0.0.0/12 10.0.0.1");
	CHECK_STR(lease_parse(&a, lease_format(&a, &l)).routes, l.routes);
	CHECK_STR(lease_parse(&a, STR("bound|eth0|||||||576|")).mtu, "");
}

TEST(a_bad_pool_or_price_for_tenants_stops_the_boot)
{
	const char *own = "tenants = On\ndatacenter = dc1\naddress = 10.0.0.13/24\n";

	REQUIRE_OK(
		parse(arena_printf(&a, "%spool = 10.0.0.20-10.0.0.29\nprice = 0.02\ncurrency = EUR",
	                           own)
	                      .p),
		e);
	CHECK_STR(c.tenants, "yes");
	CHECK_ERR(parse(arena_printf(&a, "%spool = 10.0.1.20-10.0.1.29", own).p), e, "not inside");
	CHECK_ERR(parse(arena_printf(&a, "%spool = 10.0.0.10-10.0.0.29", own).p), e, "own address");
	CHECK_ERR(parse("tenants = yes\npool = 10.0.0.9-10.0.0.1"), e, "comes before");
	CHECK_ERR(parse("price = 0,02\ncurrency = EUR"), e, "line 1: price must be");
	CHECK_ERR(parse("price = 1\ncurrency = euro"), e, "line 2: currency must be");
	CHECK_ERR(parse("price = 1"), e, "go together");
	CHECK_ERR(parse("dedicated_managers = yes"), e, "goes with tenants");
	REQUIRE_OK(parse("tenants = yes\nDedicated-Managers = on"), e);
	CHECK_STR(c.dedicated_managers, "yes");
	REQUIRE_OK(parse("tenants = True\nprice = 1\ncurrency = eur\npool = 10.0.0.20 - 10.0.0.29\n"
	                 "ssh = Off"),
	           e);
	CHECK_STR(arena_printf(&a, "%s %s %s %s", c.tenants, c.currency, c.pool, c.ssh).p,
	          "yes EUR 10.0.0.20-10.0.0.29 no");
	CHECK_INT(parse("pool = 10.0.0.9-10.0.0.1"), 0);
}
