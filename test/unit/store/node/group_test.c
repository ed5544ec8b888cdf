/* node1 is a manager, and node2 and node3 are workers. Alice has the group of node2. */
#include "store/node/groups.h"
#include "unit/store/fixture.h"

#include "codec/rec.h"
#include "model/node/disk_holding.h"
#include "model/node/node_kind.h"
#include "store/node/sight.h"
#include "store/scan.h"

#include "model/command_list.h" /* for the payloads */
#undef DECLARE

#define GIB  (1ll << 30)
#define MARK "zqmark"

static struct fixture f;

static int regroup(int cmd, const char *name, const char *group, bool settles)
{
	return RUN(&f, cmd, group_change, { str_of(name), str_of(group), settles });
}

static void regroup_at_once(int cmd, const char *name, const char *group)
{
	REQUIRE_OK(regroup(cmd, name, group, false), f.e);
	REQUIRE_OK(regroup(cmd, name, group, true), f.e);
}

static void begin(void)
{
	fixture_open(&f);
	f.operator_ = true;
	for (int i = 1; i <= 3; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .name = f.node,
		                 .records = triton_records,
		                 .cpus = 8,
		                 .memory = 8 * GIB,
		                 .disk = 800 * GIB }),
		           f.e);
	}
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_KIND, node_kind_change, { STR("node2"), true }), f.e);
	REQUIRE_OK(RUN(&f, CMD_NODE_KIND, node_kind_change, { STR("node3"), true }), f.e);
	regroup_at_once(CMD_NODE_GROUP, "node2", "red");
	regroup_at_once(CMD_ACCOUNT_GROUP, "alice", "red");
}

static int marks_seen_by(const char *node)
{
	struct sight sight = { 0 };
	int found = 0;

	REQUIRE_OK(sight_open(&sight, &f.db, str_of(node), &f.e), f.e);
	for (const struct key_kind *k = key_kinds; k->prefix; k++) {
		auto_scan s = scan_keys(&sight.t, str_of(k->prefix), &f.e);

		while (scan_keys_next(&s)) {
			struct str seen = sight_record(&sight, &f.a, s.key, s.val);

			found += seen.p && (str_contains(s.key, MARK) || str_contains(seen, MARK));
		}
	}
	sight_close(&sight);
	return found;
}

TEST(every_kind_of_key_says_which_workers_get_it)
{
	for (const struct key_kind *k = key_kinds; k->prefix; k++)
		CHECK_STR(str_of(k->sight ? "" : k->name), "");
}

TEST(a_worker_sees_an_account_until_its_work_has_left)
{
	struct container c;

	begin();
	REQUIRE_OK(fixture_create(&f, MARK, &c), f.e);
	CHECK_STR(c.node, "node2");
	CHECK(marks_seen_by("node1") && marks_seen_by("node2") && !marks_seen_by("node3"));
	CHECK_OK(regroup(CMD_ACCOUNT_GROUP, "alice", GROUP_DEFAULT, false), f.e);
	CHECK(marks_seen_by("node2") && marks_seen_by("node3"));
	CHECK_ERR(regroup(CMD_ACCOUNT_GROUP, "alice", "blue", false), f.e, "is still going");
	CHECK_OK(regroup(CMD_ACCOUNT_GROUP, "alice", GROUP_DEFAULT, true), f.e);
	CHECK(!marks_seen_by("node2"));
	fixture_close(&f);
}

TEST(a_node_gets_nothing_of_its_new_group_until_the_old_work_has_left)
{
	struct container c;

	begin();
	REQUIRE_OK(fixture_create(&f, MARK, &c), f.e);
	CHECK_OK(regroup(CMD_NODE_GROUP, "node3", "red", false), f.e);
	CHECK_OK(regroup(CMD_NODE_GROUP, "node2", "blue", false), f.e);
	CHECK(!marks_seen_by("node3"));
	CHECK_ERR(fixture_create(&f, "", &c), f.e, "group");
	CHECK_OK(regroup(CMD_NODE_GROUP, "node3", "red", true), f.e);
	CHECK_OK(fixture_create(&f, "", &c), f.e);
	CHECK_STR(c.node, "node3");
	fixture_close(&f);
}

TEST(a_move_that_the_group_prevents_names_the_group)
{
	struct container c;

	begin();
	REQUIRE_OK(fixture_create(&f, "", &c), f.e);
	CHECK_ERR(RUN(&f, CMD_MIGRATION_BEGIN, migration_begin, { .container = c.id }), f.e,
	          "no other active node in group red of account alice to move");
	CHECK(strstr(f.e.msg, "`triton node group NODE red`"));
	fixture_close(&f);
}

TEST(only_an_operator_on_a_manager_changes_groups)
{
	begin();
	f.operator_ = false;
	CHECK_ERR(regroup(CMD_ACCOUNT_GROUP, "alice", "blue", false), f.e, "operator");
	CHECK_ERR(regroup(CMD_NODE_GROUP, "node3", "red", false), f.e, "operator");
	f.operator_ = true;
	f.node = STR("node3");
	CHECK_ERR(regroup(CMD_NODE_GROUP, "node3", "red", false), f.e, "is a worker");
	fixture_close(&f);
}

/* Or it could have the account's containers paused for their disk limit. */
TEST(a_worker_reports_no_disk_use_of_another_group)
{
	struct disk_holding claim = { .account = STR("alice"), .bytes = 500 * GIB };

	begin();
	f.account = STR(OPERATOR_ACCOUNT);
	for (int i = 2; i <= 3; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		CHECK_OK(RUN(&f, CMD_DISK_HOLDINGS, disk_holdings_report, { { &claim, 1 } }), f.e);
		CHECK_INT(fixture_has(&f, key_make(&f.a, KEY_DISK_HOLDING, claim.account, f.node)),
		          i == 2);
	}
	fixture_close(&f);
}
