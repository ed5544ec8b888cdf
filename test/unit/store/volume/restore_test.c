#include "store/volume/restore.h"

#include "base/version.h"
#include "model/node/disk_holding.h"
#include "model/node/failover.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;

static void open_datacenter(void)
{
	fixture_open(&f);
	for (int i = 1; i <= 3; i++) {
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
	REQUIRE_OK(
		RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .on_partition = STR("keep") }),
		f.e);
}

static void set_node(struct str id, const char *state)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = id, .state = str_of(state) }), f.e);
}

/* It runs with the volumes "aa" and, unless there is only one, "bb". */
static struct container service(size_t volumes, const char *type, const char *on_partition)
{
	struct mount_point m[] = {
		{ .type = STR("volume"), .name = STR("aa"), .destination = STR("/a") },
		{ .type = STR("volume"), .name = STR("bb"), .destination = STR("/b") },
	};
	struct container_create q = { .c = { .image_id = f.image_id, .mounts = { m, volumes } } };
	struct container c = { 0 };

	q.c.host.restart_policy.name = STR("always");
	if (type)
		pairs_set(&f.a, &m[0].options, STR("type"), str_of(type));
	if (on_partition && !type) { /* else the policy would not apply */
		pairs_set(&f.a, &m[0].options, STR("snapshot"), STR("1h"));
		pairs_set(&f.a, &m[0].options, STR("failover"), STR("snapshot"));
	}
	if (on_partition)
		pairs_set(&f.a, &q.c.config.labels, STR(LABEL_ON_PARTITION), str_of(on_partition));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
	return fixture_container(&f, c.id);
}

static int begin(const char *volume, struct volume_restore *out)
{
	struct volume_restore q = { .volume = str_of(volume), .snapshot = STR("aa@x") };

	*out = (struct volume_restore){ 0 };
	return fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q, volume_restore_fields,
	                   out);
}

/* 0 or the error's code. */
static int step(const struct volume_restore *r, const char *action)
{
	f.node = r->target;
	return RUN(&f, CMD_RESTORE_STEP, restore_step,
	           { .volume = r->volume, .id = r->id, .action = str_of(action) })
	               ? f.e.code
	               : 0;
}

static int reschedule(const struct container *c, bool leased)
{
	return RUN(&f, CMD_CONTAINER_MOVE, container_move,
	           { c->id, c->account, c->node, true, leased })
	               ? f.e.code
	               : 0;
}

TEST(a_container_leaves_a_lost_node_with_its_last_volume_and_waits_for_all)
{
	struct volume_restore a, b;
	struct container c;

	open_datacenter();
	c = service(2, NULL, NULL);
	set_node(c.node, "lost");
	REQUIRE_OK(begin("aa", &a), f.e);
	REQUIRE_OK(begin("bb", &b), f.e);
	CHECK(str_eq(a.target, b.target));
	CHECK(step(&a, "switch") == 0 && str_eq(fixture_container(&f, c.id).node, c.node));
	CHECK(step(&b, "switch") == 0 && str_eq(fixture_container(&f, c.id).node, b.target));
	CHECK(fixture_count(&f, "removed/alice/node") == 2);
	CHECK(step(&b, "release") == 0 && fixture_container(&f, c.id).held);
	CHECK(step(&a, "release") == 0 && !fixture_container(&f, c.id).held);
	fixture_close(&f);
}

static struct volume_restore after(const struct volume_restore *r, const char *action)
{
	struct restore_step q = { .volume = r->volume, .id = r->id, .action = str_of(action) };
	struct volume_restore now = { 0 };

	f.node = r->target;
	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_STEP, restore_step_fields, &q, volume_restore_fields,
	                       &now),
	           f.e);
	return now;
}

TEST(a_snapshot_under_way_learns_that_its_files_were_discarded)
{
	struct volume_restore never = { 0 }, first, second;

	open_datacenter();
	service(1, NULL, NULL);
	REQUIRE_OK(begin("aa", &first), f.e);
	CHECK(!restore_has_discarded(&never, &first));
	first = after(&first, "switch");
	CHECK(restore_has_discarded(&never, &first));
	after(&first, "release");
	first = after(&first, "end");
	CHECK(restore_has_discarded(&never, &first));
	REQUIRE_OK(begin("aa", &second), f.e);
	CHECK(restore_has_discarded(&never, &second));
	CHECK(!restore_has_discarded(&first, &second));
	fixture_close(&f);
}

TEST(a_restore_is_given_up_when_a_node_comes_or_goes_before_the_switch)
{
	struct volume_restore r;
	struct container c;

	open_datacenter();
	c = service(1, NULL, NULL);
	REQUIRE_OK(begin("aa", &r), f.e);
	set_node(c.node, "lost");
	CHECK(step(&r, "switch") == ESTALE);
	REQUIRE_OK(begin("aa", &r), f.e);
	set_node(c.node, "up");
	CHECK(step(&r, "switch") == EBUSY);
	CHECK(fixture_container(&f, c.id).start_gen == c.start_gen);
	CHECK(fixture_count(&f, "orphan/") == 0);
	fixture_close(&f);
}

TEST(after_the_switch_only_files_in_place_end_the_hold)
{
	struct volume_restore r;
	struct container c;

	open_datacenter();
	c = service(1, NULL, NULL);
	REQUIRE_OK(begin("aa", &r), f.e);
	CHECK(step(&r, "switch") == 0 && step(&r, "end") == 0 && fixture_container(&f, c.id).held);
	REQUIRE_OK(begin("aa", &r), f.e);
	CHECK(step(&r, "switch") == 0 && step(&r, "release") == 0);
	CHECK(!fixture_container(&f, c.id).held);
	fixture_close(&f);
}

TEST(a_restore_waits_for_the_lease_of_a_container_that_must_not_run_twice)
{
	struct volume_restore r;

	open_datacenter();
	set_node(service(1, NULL, "stop").node, "lost");
	REQUIRE_OK(begin("aa", &r), f.e);
	CHECK(step(&r, "switch") == ETIME);
	f.now_ns += INT64_C(16000000000);
	CHECK(step(&r, "switch") == 0);
	fixture_close(&f);
}

TEST(a_container_with_only_nfs_volumes_is_rescheduled_after_its_lease)
{
	static const struct {
		size_t volumes;
		const char *label;
		int early, late;
	} cases[] = {
		{ 1, NULL, EAGAIN, 0 },
		{ 1, "keep", EPERM, EPERM },
		{ 2, NULL, EPERM, EPERM },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct container c;

		open_datacenter();
		c = service(cases[i].volumes, "nfs4", cases[i].label);
		set_node(c.node, "lost");
		CHECK(reschedule(&c, true) == cases[i].early);
		CHECK(reschedule(&c, false) == cases[i].late);
		CHECK(str_eq(fixture_container(&f, c.id).node, c.node) == (cases[i].late != 0));
		fixture_close(&f);
	}
}

TEST(an_account_at_its_disk_limit_gets_no_copy_of_another_volume)
{
	struct volume_restore q = { .volume = STR("aa"), .snapshot = STR("other@x") };
	struct disk_holding held = { STR("alice"), STR("node1"), .bytes = 2LL << 30 };
	struct str key;

	open_datacenter();
	key = key_make(&f.a, KEY_DISK_HOLDING, held.account, held.node);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit,
	               { .login = STR("alice"), .limits.disk = 2LL << 30 }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("aa") }), f.e);
	fixture_put(&f, key, disk_holding_fields, &held);
	CHECK_ERR(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q, NULL, NULL), f.e,
	          "its limit is 2048 MiB");
	q.snapshot = STR("aa@x");
	CHECK_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q, NULL, NULL), f.e);
	fixture_close(&f);
}
