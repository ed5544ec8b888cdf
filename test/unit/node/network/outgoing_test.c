#include "node/network/outgoing.h"

#include "base/version.h"
#include "image/address_filter.h"
#include "model/account/grant.h"
#include "model/account/tenancy.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct node_role n = { .private_registries = true };

/* A node role that has just started, and has not applied this setting yet. */
static void first_request(const char *block)
{
	struct tenancy tenancy = { .on = true, .block_outgoing = str_of(block) };
	struct txn txn;

	fixture_open(&f);
	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&txn, STR(KEY_TENANCY), tenancy_fields, &tenancy, &f.e), f.e);
	REQUIRE_OK(txn_commit(&txn, (uint64_t)++f.revision, 1, &f.e), f.e);
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((n.view = view_open(test_dir(), 1000, &f.e)));
	CHECK(!outgoing_allows_private(&n, f.account));
}

static bool is_open(const char *address, int port, bool udp)
{
	const struct address_scope scope = { .most = ADDRESS_PRIVATE, .is_filtered = true };
	enum address_class class;
	struct str found;

	return !address_choose(&f.a, &scope, str_of(address), port, udp, &found, &class, &f.e);
}

TEST(the_first_request_after_a_restart_is_filtered)
{
	first_request("198.51.100.0/24,tcp/25");
	CHECK(!is_open("198.51.100.7", 443, false));
	CHECK(!is_open("203.0.113.7", 25, false));
	CHECK(is_open("203.0.113.7", 443, false));
}

TEST(everything_is_closed_while_the_setting_cannot_be_read)
{
	first_request("no list");
	CHECK(!is_open("203.0.113.7", 443, false));
	CHECK(!is_open("2001:db8::7", 514, true));
}

TEST(a_request_reaches_a_private_address_only_by_an_exception)
{
	first_request("tcp/25,10.1.2.0/24,except:10.1.0.0/16");
	CHECK(is_open("10.1.9.9", 443, false));
	CHECK(!is_open("10.1.9.9", 25, false) && !is_open("10.1.2.9", 443, false));
	CHECK(!is_open("10.2.0.1", 443, false) && !is_open("fd00::1", 443, false));
}

TEST(loopback_stands_for_the_published_ports_in_every_spelling)
{
	static const char *const hosts[] = { "127.0.0.1",       "127.1",    "2130706433",
		                             "127.9.9.9",       "::1",      "::ffff:127.0.0.1",
		                             "64:ff9b::7f00:1", "localhost" };
	struct localhost_port ports[] = { { 5000, STR(""), STR("198.19.0.2") },
		                          { 5001, STR("127.0.0.7"), STR("198.19.0.6") } };
	const struct localhost own = { .ports = { ports, 2 } };
	const struct address_scope scope = { ADDRESS_LOOPBACK, true, false, &own };
	enum address_class class;
	struct str found;

	for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++) {
		struct str host = str_of(hosts[i]);

		REQUIRE_OK(address_choose(&f.a, &scope, host, 5000, false, &found, &class, &f.e),
		           f.e);
		CHECK_STR(found, "198.19.0.2");
		CHECK_ERR(address_choose(&f.a, &scope, host, 5001, false, &found, &class, &f.e),
		          f.e, "publishes");
	}
	CHECK_OK(address_choose(&f.a, &scope, STR("127.0.0.7"), 5001, false, &found, &class, &f.e),
	         f.e);
}

static void account_put(struct account a)
{
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&txn, key_make(&f.a, KEY_ACCOUNT, a.login), account_fields, &a, &f.e),
	           f.e);
	REQUIRE_OK(txn_commit(&txn, (uint64_t)++f.revision, 1, &f.e), f.e);
}

TEST(an_account_of_an_earlier_release_keeps_the_loopback_until_that_is_denied)
{
	const struct str old = STR("old");

	first_request("none");
	account_put((struct account){ .login = old });
	CHECK(!outgoing_localhost(&n, &f.a, old).is_confined);
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"), .name = STR("n1"), .records = triton_records }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_GRANT, grant_change,
	               { .login = old, .grant = STR(GRANT_UNFILTERED) }),
	           f.e);
	CHECK(outgoing_localhost(&n, &f.a, old).is_confined);
}
