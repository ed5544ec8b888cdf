/* What nodes report of accounts' files, and what the leader makes of it. */
#include "model/node/disk_holding.h"

#include "model/account/loss.h"
#include "model/volume/migration.h"
#include "unit/store/fixture.h"

#define MIB (INT64_C(1) << 20)

static struct fixture f;

static void open_with_limit(int64_t disk)
{
	fixture_open(&f);
	f.operator_ = f.from_node = true;
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node, { .id = f.node, .records = triton_records }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit,
	               { .login = f.account, .limits.disk = disk }),
	           f.e);
}

static int report(struct disk_holding it)
{
	it.account = it.account.n ? it.account : f.account;
	f.from_node = true;
	return RUN(&f, CMD_DISK_HOLDINGS, disk_holdings_report, { { &it, 1 } });
}

static int64_t held_on(const char *node)
{
	struct disk_holding it = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_DISK_HOLDING, f.account, str_of(node)),
	            disk_holding_fields, &it);
	return it.bytes;
}

static int restore(const char *name, int64_t bytes)
{
	return RUN(&f, CMD_VOLUME_CREATE, volume,
	           { .name = str_of(name),
	             .node = STR("node1"),
	             .hold = STR(HOLD_RESTORE),
	             .arriving = bytes });
}

TEST(an_account_at_its_limit_can_still_create_containers_and_volumes)
{
	struct container c;

	open_with_limit(50 * MIB);
	REQUIRE_OK(report((struct disk_holding){ .bytes = 60 * MIB }), f.e);
	REQUIRE_OK(fixture_create(&f, "web", &c), f.e);
	CHECK_INT(c.resources.disk, 25 * 1024 * MIB);
	CHECK_OK(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("data"), .size = MIB << 20 }),
	         f.e);
}

TEST(what_is_on_its_way_counts_with_the_files_and_the_nodes_hear_of_it)
{
	int64_t images;

	open_with_limit(500 * MIB);
	images = held_on(HOLDING_OF_BOOKS);
	REQUIRE_OK(report((struct disk_holding){ .bytes = 300 * MIB }), f.e);
	REQUIRE_OK(restore("first", 150 * MIB), f.e);
	CHECK_INT(held_on(HOLDING_OF_BOOKS), images + 150 * MIB);
	CHECK_ERR(restore("second", 150 * MIB), f.e, "its limit is 500 MiB");
	REQUIRE_OK(RUN(&f, CMD_VOLUME_REMOVE, by_name, { STR("first") }), f.e);
	CHECK_INT(held_on(HOLDING_OF_BOOKS), images);
	REQUIRE_OK(report((struct disk_holding){ 0 }), f.e);
	CHECK(!fixture_has(&f, key_make(&f.a, KEY_DISK_HOLDING, f.account, STR("node1"))));
	CHECK_OK(restore("second", 450 * MIB), f.e);
}

TEST(a_report_pauses_a_writer_until_a_later_one_leaves_it_out)
{
	struct container c;
	struct str twice[2];

	open_with_limit(0);
	REQUIRE_OK(fixture_create(&f, "writer", &c), f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	fixture_started(&f, c.id);
	twice[0] = twice[1] = c.id;
	REQUIRE_OK(report((struct disk_holding){ .bytes = MIB, .paused = { twice, 1 } }), f.e);
	CHECK(fixture_container(&f, c.id).want_paused);

	REQUIRE_OK(RUN(&f, CMD_CONTAINER_UNPAUSE, by_id, { c.id }), f.e);
	REQUIRE_OK(report((struct disk_holding){ .bytes = 2 * MIB, .paused = { twice, 1 } }), f.e);
	CHECK(!fixture_container(&f, c.id).want_paused);
	REQUIRE_OK(report((struct disk_holding){ .bytes = 9 * MIB, .paused = { twice, 2 } }), f.e);
	CHECK(fixture_container(&f, c.id).want_paused);

	REQUIRE_OK(report((struct disk_holding){ .bytes = MIB }), f.e);
	CHECK(!fixture_container(&f, c.id).want_paused);
}

TEST(a_report_is_believed_only_within_bounds)
{
	struct str id = STR("../other");

	open_with_limit(0);
	CHECK_ERR(report((struct disk_holding){ .paused = { &id, 1 } }), f.e, "invalid report");
	REQUIRE_OK(report((struct disk_holding){ .account = STR("nobody"), .bytes = 1 }), f.e);
	CHECK_INT(fixture_count(&f, KEY_DISK_HOLDING "/"), 0);
	REQUIRE_OK(report((struct disk_holding){ .node = STR("other"), .bytes = INT64_MAX }), f.e);
	CHECK_INT(held_on("node1"), HOLDING_BYTES_MAX);
	CHECK_INT(held_on("other"), 0);
}
