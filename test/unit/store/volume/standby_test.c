#include "store/volume/restore.h"

#include "model/node/group.h"
#include "model/volume/volume_snapshot.h"
#include "sched/rules.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;

static void open_datacenter(int nodes)
{
	fixture_open(&f);
	for (int i = 1; i <= nodes; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		struct node n = { .id = f.node,
			          .name = f.node,
			          .cpus = 8,
			          .memory = 8LL << 30,
			          .disk = 800LL << 30,
			          .records = triton_records };

		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	}
	f.operator_ = true;
}

static void set_node(struct str id, const char *state, const char *availability)
{
	REQUIRE_OK(RUN(&f, state ? CMD_NODE_STATE : CMD_NODE_UPDATE, node_update,
	               { .id = id, .state = str_of(state), .availability = str_of(availability) }),
	           f.e);
}

/* It runs on node1, with a volume for each letter of `volumes`. From x on, they are of a project.
 */
static void run(const char *volumes, const char *constraint)
{
	struct container_create q = { .c.image_id = f.image_id };
	struct container c = { 0 };

	for (const char *v = volumes; *v; v++) {
		struct mount_point m = { .type = STR("volume"),
			                 .name = arena_printf(&f.a, "%c%c", *v, *v),
			                 .destination = arena_printf(&f.a, "/%c", *v) };

		pairs_set(&f.a, &m.options, STR("snapshot"), STR("1h"));
		pairs_set(&f.a, &m.options, STR("failover"), STR("snapshot"));
		if (*v >= 'x')
			pairs_set(&f.a, &m.labels, STR("com.docker.compose.project"), STR("shop"));
		ARENA_APPEND(&f.a, &q.c.mounts, m);
	}
	pairs_set(&f.a, &q.c.config.labels, STR(LABEL_CONSTRAINTS),
	          arena_printf(&f.a, "[\"node==node1\", \"node!=%s\"]", constraint));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
}

static struct volume_standby standby(const char *volume)
{
	struct volume_standby s = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_STANDBY, f.account, str_of(volume)),
	            volume_standby_fields, &s);
	return s;
}

static struct volume_standby after_snapshot(const char *volume)
{
	struct snapshot_plan q = { .volume = str_of(volume), .name = STR("x") };

	f.node = STR("node1");
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_SNAPSHOT, snapshot_plan_fields, &q, NULL, NULL), f.e);
	REQUIRE_OK(
		fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &q, NULL, NULL),
		f.e);
	return standby(volume);
}

static struct volume_standby after_review(const char *volume)
{
	REQUIRE_OK(RUN(&f, CMD_STANDBY_REVIEW, by_name, { str_of(volume) }), f.e);
	return standby(volume);
}

/* Sends the record as `s.node` does. Returns 0 or the error's code. */
static int report(struct volume_standby s)
{
	f.node = s.node;
	return fixture_run(&f, CMD_STANDBY_REPORT, volume_standby_fields, &s, NULL, NULL) ? f.e.code
	                                                                                  : 0;
}

static int report_full(struct volume_standby s)
{
	s.error = STR("no room");
	strs_add(&f.a, &s.full, s.node);
	return report(s);
}

TEST(one_containers_volumes_share_a_standby_within_its_constraints)
{
	struct str node;

	open_datacenter(8);
	run("abc", "/node[2-5]/");
	node = after_snapshot("bb").node;
	CHECK(str_cmp(node, STR("node5")) > 0);
	CHECK_STR(after_snapshot("aa").node, node);
	CHECK_STR(after_snapshot("cc").node, node);
	CHECK_STR(after_snapshot("bb").node, node);
	fixture_close(&f);
}

TEST(a_standby_that_is_lost_or_drained_is_replaced_at_once)
{
	struct volume_standby first, second, third;

	open_datacenter(4);
	run("a", "none");
	first = after_snapshot("aa");
	set_node(first.node, "lost", NULL);
	second = after_review("aa");
	CHECK(second.node.n && !str_eq(second.node, first.node));
	CHECK_INT(report(first), ESTALE);
	set_node(second.node, NULL, "drain");
	third = after_review("aa");
	CHECK(third.node.n && !str_eq(third.node, second.node));
	set_node(third.node, NULL, "drain");
	CHECK_STR(after_review("aa").id, third.id);
	CHECK_STR(standby("aa").problem, "there is no other active node");
	set_node(third.node, NULL, "active");
	CHECK_STR(after_review("aa").problem, "");
	fixture_close(&f);
}

TEST(a_standby_that_the_group_prevents_names_the_group)
{
	open_datacenter(2);
	REQUIRE_OK(RUN(&f, CMD_NODE_GROUP, group_change, { STR("node2"), STR("red"), false }), f.e);
	run("a", "none");
	CHECK(str_contains(after_snapshot("aa").problem, "no other active node in group default"));
	fixture_close(&f);
}

TEST(a_full_node_is_passed_over_for_ten_minutes)
{
	struct volume_standby first;

	open_datacenter(3);
	run("a", "none");
	first = after_snapshot("aa");
	CHECK_INT(report_full(first), 0);
	CHECK(standby("aa").node.n && !str_eq(standby("aa").node, first.node));
	CHECK_INT(report_full(standby("aa")), 0);
	CHECK_STR(after_review("aa").problem, "no other node has room on its disk");
	f.now_ns += STANDBY_PATIENCE_NS;
	CHECK(after_review("aa").node.n);
	fixture_close(&f);
}

TEST(a_snapshot_during_an_update_makes_another_one_due)
{
	struct volume_standby s;

	open_datacenter(3);
	run("a", "none");
	s = after_snapshot("aa");
	s.snapshot = STR("aa@x");
	s.fetching = STR("/path");
	CHECK(report(s) == 0 && !standby("aa").snapshot.n);
	CHECK_STR(after_snapshot("aa").fetching, "/path");
	s.fetching = STR_NONE;
	CHECK_INT(report(s), 0);
	s = standby("aa");
	CHECK(str_is(s.snapshot, "aa@x") && !s.fetching.n && s.done != s.wanted);
	CHECK_INT(report_full(s), 0); /* of a patch, so the same node tries the whole */
	CHECK(str_eq(standby("aa").id, s.id) && !standby("aa").snapshot.n &&
	      standby("aa").retry.ns);
	fixture_close(&f);
}

TEST(a_failover_goes_to_the_standby_and_the_new_home_gets_another)
{
	static const char *const steps[] = { "switch", "release", "end" };
	struct volume_restore q = { .volume = STR("aa"), .source = STR("node1"), .failover = true },
			      r = { 0 };
	struct volume_standby s;

	open_datacenter(8);
	run("a", "none");
	s = after_snapshot("aa");
	set_node(STR("node1"), "lost", NULL);
	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q,
	                       volume_restore_fields, &r),
	           f.e);
	CHECK(str_eq(r.target, s.node) && str_eq(r.staging, s.id));
	f.node = r.target;
	for (size_t i = 0; i < 3; i++) {
		CHECK_STR(after_review("aa").id, s.id);
		REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
		               { .volume = r.volume, .id = r.id, .action = str_of(steps[i]) }),
		           f.e);
	}
	CHECK(standby("aa").node.n && !str_eq(standby("aa").node, s.node));
	fixture_close(&f);
}

TEST(volumes_of_a_project_with_the_option_fail_over_in_one_command)
{
	struct volume_restore q = { .volume = STR("xx"), .source = STR("node1"), .failover = true },
			      x = { 0 }, y = { 0 };

	open_datacenter(8);
	run("x", "none");
	run("y", "none");
	set_node(STR("node1"), "lost", NULL);
	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q,
	                       volume_restore_fields, &x),
	           f.e);
	fixture_get(&f, STR(KEY_RESTORE "/alice/yy"), volume_restore_fields, &y);
	REQUIRE(restore_is_running(&y) && str_eq(x.target, y.target));
	f.node = x.target;
	CHECK_ERR(RUN(&f, CMD_RESTORE_STEP, restore_step,
	              { .volume = x.volume, .id = x.id, .action = STR("switch") }),
	          f.e, "waits for the rest of its project");
	for (int i = 0; i < 2; i++)
		REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
		               { .volume = i ? x.volume : y.volume,
		                 .id = i ? x.id : y.id,
		                 .action = str_of(i ? "switch" : "stage") }),
		           f.e);
	fixture_get(&f, STR(KEY_RESTORE "/alice/yy"), volume_restore_fields, &y);
	CHECK(y.switched);
	fixture_close(&f);
}
