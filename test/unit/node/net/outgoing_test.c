#include "node/net/outgoing.h"

#include "image/address_filter.h"
#include "model/tenancy.h"
#include "unit/store/fixture.h"

static struct fixture f;

/* A node role that has just started, and has not applied this setting yet. */
static void first_request(const char *block)
{
	struct tenancy tenancy = { .on = true, .block_outgoing = str_of(block) };
	struct node_role n = { .private_registries = true };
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
	struct str found = str_of(address);

	return address_filter_apply(&f.a, found, port, udp, &found, &f.e) == 0;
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
