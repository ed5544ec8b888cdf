#include "store/volume/drbd_volume.h"

#include "codec/rec.h"
#include "model/node/failover.h"
#include "model/volume/volume_restore.h"
#include "sched/limits.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;

static void open_datacenter(int nodes, int with_drbd)
{
	fixture_open(&f);
	for (int i = 1; i <= nodes; i++) {
		struct node n = {
			.id = f.node = arena_printf(&f.a, "node%d", i),
			.name = f.node,
			.cpus = 8,
			.memory = 8LL << 30,
			.disk = 800LL << 30,
			.records = triton_records,
			.drbd = i > nodes - with_drbd ? STR(DRBD_READY) : STR("no module"),
		};

		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	}
	f.operator_ = true;
	REQUIRE_OK(
		RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .on_partition = STR("keep") }),
		f.e);
}

static int create(const char *name, bool mirrored)
{
	struct volume v = { .name = str_of(name), .size = 1 << 30 };

	if (mirrored)
		pairs_set(&f.a, &v.options, STR("copies"), STR("2"));
	return fixture_run(&f, CMD_VOLUME_CREATE, volume_fields, &v, NULL, NULL);
}

static struct drbd_volume mirror(const char *name)
{
	struct drbd_volume m = { 0 };

	fixture_get(&f, drbd_volume_key(&f.a, f.account, str_of(name)), drbd_volume_fields, &m);
	return m;
}

/* 0 or the error's code. */
static int send_step(int cmd, struct drbd_volume_step q)
{
	return fixture_run(&f, cmd, drbd_volume_step_fields, &q, NULL, NULL) ? f.e.code : 0;
}

static int home_says(const char *name, enum drbd_volume_verb verb)
{
	struct drbd_volume m = mirror(name);

	f.node = m.home;
	return send_step(CMD_DRBD_VOLUME_STEP, drbd_volume_step_of(&m, verb));
}

static int leader_sends(int cmd, const char *name)
{
	struct drbd_volume m = mirror(name);

	return send_step(cmd, drbd_volume_step_of(&m, DRBD_VOLUME_PROMOTE));
}

/* It runs with "aa", which is in sync, and with `second` if that is given. */
static struct container run(const char *second, const char *on_partition)
{
	struct mount_point m[] = {
		{ .type = STR("volume"), .name = STR("aa"), .destination = STR("/a") },
		{ .type = STR("volume"), .name = str_of(second), .destination = STR("/b") },
	};
	struct container_create q = { .c = { .image_id = f.image_id,
		                             .mounts = { m, second ? 2 : 1 } } };
	struct container c = { 0 };

	if (on_partition)
		pairs_set(&f.a, &q.c.config.labels, STR(LABEL_ON_PARTITION), str_of(on_partition));
	REQUIRE_OK(create("aa", true), f.e);
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
	REQUIRE(!home_says("aa", DRBD_VOLUME_FORMATTED) && !home_says("aa", DRBD_VOLUME_IN_SYNC));
	return fixture_container(&f, c.id);
}

static void lose(struct str id)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = id, .state = STR("lost") }), f.e);
}

TEST(options_are_split_and_checked)
{
	static const char *const bad[][2] = {
		{ "3", "1 or 2 copies" },
		{ "2,size=1g,size=2g", "size is given twice" },
		{ "2,failover=snapshot", "leave out failover" },
		{ "2,type=tmpfs", "without a type" },
	};
	auto_arena a = ARENA_INIT;
	struct pairs o = { 0 };
	struct err e;

	pairs_add(&a, &o, STR("size"), STR("20g,copies=2"));
	drbd_volume_options_split(&a, &o);
	CHECK(volume_has_two_copies(&o) && str_is(*pairs_get(&o, STR("size")), "20g"));
	CHECK_OK(drbd_volume_options_check(&o, 1 << 30, &e), e);
	CHECK_ERR(drbd_volume_options_check(&o, 0, &e), e, "needs a size");
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		o = (struct pairs){ 0 };
		pairs_add(&a, &o, STR("copies"), str_of(bad[i][0]));
		drbd_volume_options_split(&a, &o);
		CHECK_ERR(drbd_volume_options_check(&o, 1 << 30, &e), e, bad[i][1]);
	}
}

TEST(it_needs_three_nodes)
{
	open_datacenter(2, 2);
	CHECK_ERR(create("aa", true), f.e, "needs 3 nodes");
	fixture_close(&f);
}

TEST(a_refusal_says_what_a_node_lacks)
{
	open_datacenter(3, 1);
	CHECK_ERR(create("aa", true), f.e, "node node2 cannot hold a copy: no module");
	fixture_close(&f);
}

TEST(both_copies_are_on_nodes_with_drbd_and_count)
{
	struct holdings held = { 0 };
	struct volume v = { 0 };
	struct drbd_volume m;

	open_datacenter(4, 2);
	run(NULL, NULL);
	m = mirror("aa");
	CHECK(str_cmp(m.home, STR("node3")) >= 0 && str_cmp(m.standby, STR("node3")) >= 0);
	REQUIRE(fixture_get(&f, STR("v/alice/aa"), volume_fields, &v));
	CHECK_OK(holdings_add(&held, 'v', rec_encode_arena(&f.a, volume_fields, &v), &f.e), f.e);
	CHECK_INT(holdings_sum(&held).disk, 2LL << 30);
	CHECK_OK(create("plain", false), f.e);
	CHECK_ERR(create("plain", true), f.e, "exists without two copies");
	fixture_close(&f);
}

/* Gives a new volume its home, and so its two copies. */
static int use_new(struct str name)
{
	struct mount_point m = { .type = STR("volume"), .name = name, .destination = STR("/a") };

	return create(name.p, true)
	               ?: RUN(&f, CMD_CONTAINER_CREATE, container_create,
	                      { .c = { .image_id = f.image_id, .mounts = { &m, 1 } } });
}

TEST(the_last_quarter_of_a_nodes_copies_is_shared)
{
	int count = 0;

	open_datacenter(3, 2);
	f.operator_ = false;
	for (int slot = 0; slot < DRBD_VOLUME_SLOTS * 3 / 4; slot++) {
		const struct drbd_volume m = { .account = arena_printf(&f.a, "other%d", slot % 3),
			                       .volume = arena_printf(&f.a, "v%d", slot),
			                       .id = arena_printf(&f.a, "%032d", slot),
			                       .slot = slot,
			                       .home = STR("node2"),
			                       .standby = STR("node3") };

		fixture_put(&f, drbd_volume_key(&f.a, m.account, m.volume), drbd_volume_fields, &m);
	}
	while (use_new(arena_printf(&f.a, "own%d", count)) == 0)
		count++;
	CHECK_INT(count, 5);
	CHECK_ERR(-1, f.e, "can have only 5 there now");
	f.operator_ = true;
	REQUIRE_OK(use_new(STR("granted")), f.e);
}

TEST(a_container_fails_over_with_its_last_volume_and_the_old_home_is_refused)
{
	struct drbd_volume before;
	struct container c;

	open_datacenter(4, 4);
	REQUIRE_OK(create("bb", true), f.e);
	c = run("bb", NULL);
	before = mirror("aa");
	CHECK(str_eq(before.standby, mirror("bb").standby) && before.slot != mirror("bb").slot);
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_PROMOTE, "aa"), EALREADY);
	lose(c.node);
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_PROMOTE, "bb"), EALREADY);
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_PROMOTE, "aa"), 0);
	CHECK(str_eq(mirror("aa").home, c.node) && mirror("aa").stuck.n);
	REQUIRE(!home_says("bb", DRBD_VOLUME_FORMATTED) && !home_says("bb", DRBD_VOLUME_IN_SYNC));
	CHECK(!leader_sends(CMD_DRBD_VOLUME_PROMOTE, "aa") &&
	      !leader_sends(CMD_DRBD_VOLUME_PROMOTE, "bb"));
	c = fixture_container(&f, c.id);
	CHECK(str_eq(c.node, before.standby) && !c.held && c.start_gen > c.gen);
	CHECK_INT(fixture_count(&f, "orphan/"), 0);
	f.node = before.home;
	CHECK_INT(send_step(CMD_DRBD_VOLUME_STEP, drbd_volume_step_of(&before, DRBD_VOLUME_ALONE)),
	          ESTALE);
	fixture_close(&f);
}

TEST(a_fenced_container_waits_for_the_lease)
{
	struct drbd_volume m;
	struct drbd_volume_step q;

	open_datacenter(3, 3);
	lose(run(NULL, "stop").node);
	m = mirror("aa");
	q = drbd_volume_step_of(&m, DRBD_VOLUME_PROMOTE);
	CHECK_INT(send_step(CMD_DRBD_VOLUME_PROMOTE, q), EAGAIN);
	q.lease_over = true;
	CHECK(send_step(CMD_DRBD_VOLUME_PROMOTE, q) == 0 && str_eq(mirror("aa").home, m.standby));
	fixture_close(&f);
}

TEST(a_home_with_a_failed_disk_yields)
{
	struct drbd_volume m;
	struct container c;

	open_datacenter(3, 3);
	c = run(NULL, NULL);
	m = mirror("aa");
	CHECK_INT(home_says("aa", DRBD_VOLUME_YIELD), 0);
	CHECK(str_eq(fixture_container(&f, c.id).node, m.standby) && !mirror("aa").in_sync);
	fixture_close(&f);
}

TEST(a_standby_is_replaced_after_ten_minutes_apart)
{
	struct drbd_volume m;

	open_datacenter(3, 3);
	run(NULL, NULL);
	m = mirror("aa");
	lose(m.standby);
	CHECK_INT(home_says("aa", DRBD_VOLUME_ALONE), 0);
	f.now_ns += DRBD_VOLUME_APART_NS / 10 * 9;
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_TEND, "aa"), EALREADY);
	f.now_ns += DRBD_VOLUME_APART_NS / 10;
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_TEND, "aa"), 0);
	CHECK(!str_eq(mirror("aa").standby, m.standby) && !str_eq(mirror("aa").standby, m.home));
	CHECK(fixture_has(&f, key_make(&f.a, KEY_DRBD_DISCARD, m.standby, m.id, STR_NONE)));
	fixture_close(&f);
}

TEST(a_drain_begins_a_move_to_the_standby)
{
	struct drbd_volume m;

	open_datacenter(4, 4);
	run(NULL, NULL);
	m = mirror("aa");
	REQUIRE_OK(RUN(&f, CMD_NODE_UPDATE, node_update,
	               { .id = m.home, .availability = STR("drain") }),
	           f.e);
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_TEND, "aa"), 0);
	CHECK_ERR(RUN(&f, CMD_MIGRATION_BEGIN, migration_begin, { .volume = STR("aa") }), f.e,
	          arena_printf(&f.a, "already moving to node %.*s", STR_ARG(m.standby)).p);
	fixture_close(&f);
}

TEST(a_move_that_gives_way_to_a_restore_says_so)
{
	struct migration_begin q = { .volume = STR("aa") };
	struct mount_point mount = { .type = STR("volume"),
		                     .name = q.volume,
		                     .destination = STR("/a") };
	struct migration m = { 0 };

	open_datacenter(3, 0);
	REQUIRE_OK(create("aa", false), f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_CREATE, container_create,
	               { .c = { .image_id = f.image_id, .mounts = { &mount, 1 } } }),
	           f.e);
	REQUIRE_OK(fixture_run(&f, CMD_MIGRATION_BEGIN, migration_begin_fields, &q,
	                       migration_fields, &m),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = m.source, .state = STR("lost") }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = q.volume, .snapshot = STR("s") }),
	           f.e);
	fixture_get(&f, key_make(&f.a, KEY_MIGRATION, f.account, m.id), migration_fields, &m);
	CHECK(str_is(m.state, "aborted"));
	CHECK(str_contains(m.error, "a failover or restore of volume aa took over"));
	fixture_close(&f);
}

TEST(removing_the_home_keeps_the_volume)
{
	struct drbd_volume m;
	struct container c;

	open_datacenter(3, 3);
	c = run(NULL, NULL);
	m = mirror("aa");
	f.node = m.standby;
	CHECK_ERR(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = m.home }), f.e, "drain it");
	REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = m.home, .force = true }), f.e);
	CHECK(str_eq(fixture_container(&f, c.id).node, m.standby) && !mirror("aa").standby.n);
	CHECK(leader_sends(CMD_DRBD_VOLUME_TEND, "aa") == 0 && mirror("aa").standby.n);
	CHECK_INT(fixture_count(&f, KEY_DRBD_DISCARD), 0);
	fixture_close(&f);
}

TEST(a_restore_from_a_lost_home_makes_new_copies_and_deletes_no_old_one)
{
	struct volume_restore q = { .volume = STR("aa"), .snapshot = STR("aa@x") }, r = { 0 };
	struct drbd_volume m;

	open_datacenter(4, 3);
	run(NULL, NULL);
	m = mirror("aa");
	lose(m.home);
	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q,
	                       volume_restore_fields, &r),
	           f.e);
	f.node = r.target;
	REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
	               { .volume = r.volume, .id = r.id, .action = STR("switch") }),
	           f.e);
	CHECK(str_eq(mirror("aa").home, r.target) && !str_eq(mirror("aa").id, m.id));
	CHECK(mirror("aa").standby.n && !mirror("aa").formatted);
	CHECK_INT(fixture_count(&f, KEY_DRBD_DISCARD), 0);
	fixture_close(&f);
}

static bool waits_for(struct str node)
{
	struct node n = { 0 };
	struct str remedy;

	REQUIRE(fixture_get(&f, key_make(&f.a, KEY_NODE, node, STR_NONE, STR_NONE), node_fields,
	                    &n));
	remedy = arena_printf(&f.a, "`triton node remove --force %.*s`", STR_ARG(n.name));
	return str_find_str(mirror("aa").stuck, remedy) >= 0;
}

TEST(a_standby_that_has_restarted_takes_over_only_when_the_home_is_removed)
{
	struct drbd_volume m;
	struct drbd_volume_step q;
	struct container c;

	open_datacenter(3, 3);
	c = run(NULL, NULL);
	m = mirror("aa");
	lose(m.home);
	q = drbd_volume_step_of(&m, DRBD_VOLUME_REPORT);
	q.restarted = true;
	f.node = m.standby;
	CHECK_INT(send_step(CMD_DRBD_VOLUME_STEP, q), 0);
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_PROMOTE, "aa"), 0);
	CHECK(str_eq(mirror("aa").home, m.home) && waits_for(m.home));
	REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = m.home, .force = true }), f.e);
	CHECK_STR(fixture_container(&f, c.id).node, m.standby);
	CHECK_INT(home_says("aa", DRBD_VOLUME_ALONE), 0);
	fixture_close(&f);
}

TEST(a_standby_that_is_promoted_before_it_reports_its_restart_gives_the_volume_back)
{
	struct drbd_volume m;
	struct container c;

	open_datacenter(3, 3);
	c = run(NULL, NULL);
	m = mirror("aa");
	lose(m.home);
	CHECK_INT(leader_sends(CMD_DRBD_VOLUME_PROMOTE, "aa"), 0);
	CHECK_INT(home_says("aa", DRBD_VOLUME_DECLINE), 0);
	CHECK(str_eq(mirror("aa").home, m.standby) && waits_for(m.home));
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = m.home, .state = STR("up") }), f.e);
	CHECK_INT(home_says("aa", DRBD_VOLUME_DECLINE), 0);
	c = fixture_container(&f, c.id);
	CHECK(str_eq(mirror("aa").home, m.home) && str_eq(c.node, m.home) &&
	      c.want == WANT_RUNNING);
	CHECK_INT(home_says("aa", DRBD_VOLUME_DECLINE), ESTALE);
	fixture_close(&f);
}
