#include "store/volume/removed.h"

#include "model/node/failover.h"
#include "model/node/tidy.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_restore.h"
#include "unit/store/fixture.h"

#include <errno.h>

#define MIB (INT64_C(1) << 20)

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
			          .records = triton_records,
			          .drbd = STR(DRBD_READY) };

		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	}
	f.operator_ = true;
}

static struct volume volume(const char *name)
{
	struct volume v = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_VOLUME, f.account, str_of(name)), volume_fields, &v);
	return v;
}

/* A container that comes and goes gives it a home. Returns that. */
static struct str create(const char *name, bool two_copies)
{
	struct mount_point m = { .type = STR("volume"),
		                 .name = str_of(name),
		                 .destination = STR("/d") };
	struct container_create q = { .c = { .image_id = f.image_id, .mounts = { &m, 1 } } };
	struct volume v = { .name = m.name, .size = 1 << 30 };
	struct container c = { 0 };

	if (two_copies)
		pairs_set(&f.a, &v.options, STR("copies"), STR("2"));
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_CREATE, volume_fields, &v, NULL, NULL), f.e);
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = c.id }), f.e);
	f.node = c.node;
	RUN(&f, CMD_NODE_REPORT, node_report,
	    { .id = c.id, .account = c.account, .removed = true });
	return c.node;
}

static struct removed_volumes kept(const char *name)
{
	struct removed_volumes all = { 0 }, named;
	struct txn t;
	struct command_env c = { .t = &t, .a = &f.a };

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(record_list(&c, STR(KEY_REMOVED "/"), removed_volume_fields, sizeof *all.v, &all,
	                       &f.e),
	           f.e);
	txn_abort(&t);
	removed_volumes_named(&f.a, &all, str_of(name), &named, &f.e);
	return named;
}

static void report(const char *name, int64_t bytes)
{
	struct removed_volumes all = kept(name);

	REQUIRE(all.n);
	f.node = all.v->node;
	REQUIRE_OK(RUN(&f, CMD_REMOVED_REPORT, removed_report, { all.v->id, .bytes = bytes }), f.e);
}

static void remove_volume(const char *name)
{
	f.now_ns += NS_PER_SECOND;
	REQUIRE_OK(RUN(&f, CMD_VOLUME_REMOVE, by_name, { str_of(name) }), f.e);
}

static void tidy(struct str node, int64_t lacking)
{
	f.node = node;
	REQUIRE_OK(
		RUN(&f, CMD_REMOVED_TIDY, tidy, { .bytes = lacking, .payers = { &f.account, 1 } }),
		f.e);
}

static void set_node(struct str id, const char *state)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = id, .state = str_of(state) }), f.e);
}

static int undelete(const char *name, bool replace, struct volume_restore *out)
{
	struct removed_request q = { { &kept(name).v->id, 1 }, str_of(name), .replace = replace };
	struct undeleted done = { 0 };

	if (fixture_run(&f, CMD_VOLUME_UNDELETE, removed_request_fields, &q, undeleted_fields,
	                &done))
		return -1;
	*out = done.restores.v[0];
	return 0;
}

static void step(const struct volume_restore *r, const char *action)
{
	f.node = r->target;
	REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
	               { .volume = r->volume, .id = r->id, .action = str_of(action) }),
	           f.e);
}

static void finish(const struct volume_restore *r)
{
	step(r, "switch");
	step(r, "release");
	step(r, "end");
}

static struct volume_restore restore(const char *name)
{
	struct volume_restore q = { .volume = str_of(name), .snapshot = STR("aa@x") }, r = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q,
	                       volume_restore_fields, &r),
	           f.e);
	finish(&r);
	return r;
}

static struct drbd_volume mirror(const char *name)
{
	struct drbd_volume m = { 0 };

	fixture_get(&f, drbd_volume_key(&f.a, f.account, str_of(name)), drbd_volume_fields, &m);
	return m;
}

static void home_says(const char *name, enum drbd_volume_verb verb)
{
	struct drbd_volume m = mirror(name);
	struct drbd_volume_step q = drbd_volume_step_of(&m, verb);

	f.node = m.home;
	REQUIRE_OK(fixture_run(&f, CMD_DRBD_VOLUME_STEP, drbd_volume_step_fields, &q, NULL, NULL),
	           f.e);
}

TEST(the_day_counts_from_the_report_of_the_node)
{
	struct str home;

	open_datacenter();
	home = create("aa", false);
	remove_volume("aa");
	f.now_ns += 3 * NS_PER_DAY;
	tidy(home, MIB);
	report("aa", MIB);
	f.now_ns += NS_PER_DAY - NS_PER_MINUTE;
	tidy(home, 0);
	CHECK_INT(kept("aa").n, 1);
	f.now_ns += NS_PER_MINUTE;
	tidy(str_is(home, "node1") ? STR("node2") : STR("node1"), MIB);
	CHECK_INT(kept("aa").n, 1);
	tidy(home, 0);
	CHECK_INT(kept("aa").n, 0);
	fixture_close(&f);
}

TEST(files_that_are_being_brought_back_are_never_given_up)
{
	struct volume_restore r;
	struct str home;

	open_datacenter();
	home = create("aa", false);
	remove_volume("aa");
	report("aa", 10 * MIB);
	REQUIRE_OK(undelete("aa", false, &r), f.e);
	f.now_ns += 2 * NS_PER_DAY;
	tidy(home, 100 * MIB);
	REQUIRE_OK(RUN(&f, CMD_REMOVED_REPORT, removed_report, { r.removed, .missing = true }),
	           f.e);
	CHECK_ERR(RUN(&f, CMD_VOLUME_PURGE, removed_request, { .ids = { &r.removed, 1 } }), f.e,
	          "being brought back");
	step(&r, "end"); /* it has failed */
	tidy(home, 100 * MIB);
	REQUIRE_OK(undelete("aa", true, &r), f.e);
	finish(&r);
	CHECK(str_eq(volume("aa").node, home) && !volume("aa").hold.n);
	CHECK(!fixture_has(&f, key_make(&f.a, KEY_REMOVED, f.account, home, r.removed)));
	fixture_close(&f);
}

TEST(what_a_lost_node_had_stays_while_it_may_be_the_last_copy)
{
	struct volume_restore r;
	struct str home;

	open_datacenter();
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .keep_removed = STR("off") }),
	           f.e);
	home = create("aa", false);
	set_node(home, "lost");
	r = restore("aa");
	set_node(home, "up");
	report("aa", MIB);
	f.now_ns += NS_PER_HOUR;
	tidy(home, 0);
	CHECK_INT(kept("aa").n, 1);
	set_node(r.target, "lost");
	f.now_ns += NS_PER_DAY;
	tidy(home, MIB);
	CHECK_INT(kept("aa").n, 1);
	set_node(r.target, "up");
	tidy(home, 0);
	CHECK_INT(kept("aa").n, 0);
	fixture_close(&f);
}

TEST(what_a_lost_node_had_goes_only_from_a_disk_that_is_nearly_full)
{
	struct str home;

	open_datacenter();
	home = create("aa", false);
	set_node(home, "lost");
	restore("aa");
	set_node(home, "up");
	report("aa", MIB);
	f.node = home;
	REQUIRE_OK(RUN(&f, CMD_REMOVED_TIDY, tidy,
	               { .bytes = MIB, .spare_lost = true, .payers = { &f.account, 1 } }),
	           f.e);
	CHECK_INT(kept("aa").n, 1);
	tidy(home, MIB);
	CHECK_INT(kept("aa").n, 0);
	fixture_close(&f);
}

TEST(a_disk_limit_purges_no_last_copy)
{
	struct account_limit limit = { .limits = { -1, -1, 7000 * MIB, -1, -1, -1 } };
	struct volume_restore r;
	struct str home;

	open_datacenter();
	home = create("aa", false);
	set_node(home, "lost");
	r = restore("aa");
	set_node(home, "up");
	set_node(r.target, "lost");
	limit.login = f.account;
	REQUIRE_OK(fixture_run(&f, CMD_ACCOUNT_LIMIT, account_limit_fields, &limit, NULL, NULL),
	           f.e);
	report("aa", 9000 * MIB);
	CHECK_INT(kept("aa").n, 1);
	set_node(r.target, "up");
	report("aa", 9000 * MIB);
	CHECK_INT(kept("aa").n, 0);
	fixture_close(&f);
}

TEST(one_that_exceeds_the_disk_limit_takes_no_other_with_it)
{
	static const char *const names[] = { "oldest", "older", "huge", "newest" };
	static const int64_t sizes[] = { 3000, 3000, 9000, 3000 };
	struct account_limit limit = { .limits = { -1, -1, 7000 * MIB, -1, -1, -1 } };

	open_datacenter();
	for (size_t i = 0; i < 4; i++) {
		create(names[i], false);
		remove_volume(names[i]);
	}
	limit.login = f.account;
	REQUIRE_OK(fixture_run(&f, CMD_ACCOUNT_LIMIT, account_limit_fields, &limit, NULL, NULL),
	           f.e);
	for (size_t i = 0; i < 4; i++)
		report(names[i], sizes[i] * MIB);
	CHECK(!kept("oldest").n && kept("older").n && !kept("huge").n && kept("newest").n);
	fixture_close(&f);
}

TEST(a_node_that_is_up_stays_until_their_time_is_over)
{
	struct str home;

	open_datacenter();
	home = create("aa", false);
	remove_volume("aa");
	report("aa", MIB);
	f.node = STR("another");
	CHECK_ERR(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = home }), f.e,
	          "removed volume alice/aa");
	f.now_ns += NS_PER_DAY;
	CHECK_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = home }), f.e);
	fixture_close(&f);
}

TEST(they_go_with_their_node)
{
	struct str home;

	open_datacenter();
	home = create("aa", false);
	remove_volume("aa");
	set_node(create("bb", false), "lost");
	f.node = STR("another");
	REQUIRE_OK(
		RUN(&f, CMD_NODE_REMOVE, node_update, { .id = volume("bb").node, .force = true }),
		f.e);
	RUN(&f, CMD_NODE_REMOVE, node_update, { .id = home, .force = true });
	CHECK_INT(fixture_count(&f, KEY_REMOVED "/"), 0);
	fixture_close(&f);
}

TEST(the_image_of_a_volume_with_two_copies_comes_back_with_a_new_standby)
{
	struct drbd_volume before, after;
	struct volume_restore r;

	open_datacenter();
	create("aa", true);
	home_says("aa", DRBD_VOLUME_FORMATTED);
	home_says("aa", DRBD_VOLUME_IN_SYNC);
	before = mirror("aa");
	remove_volume("aa");
	REQUIRE(kept("aa").n == 1);
	CHECK(str_eq(kept("aa").v->copy, before.id) && str_eq(kept("aa").v->node, before.home));
	CHECK_ERR(undelete("aa", false, &r), f.e, "still has aa open");
	report("aa", before.size);
	REQUIRE_OK(undelete("aa", false, &r), f.e);
	CHECK(!mirror("aa").id.n); /* the home would make an empty image */
	finish(&r);
	after = mirror("aa");
	CHECK(str_eq(after.id, r.removed) && str_eq(after.home, before.home));
	CHECK(after.formatted && !after.in_sync && after.standby.n && after.size == before.size);
	fixture_close(&f);
}

TEST(a_restore_of_two_copies_overwrites_the_image_only_if_that_is_not_kept)
{
	struct drbd_volume before;

	open_datacenter();
	create("aa", true);
	home_says("aa", DRBD_VOLUME_FORMATTED);
	before = mirror("aa");
	restore("aa");
	CHECK(kept("aa").n == 1 && str_eq(kept("aa").v->copy, before.id));
	CHECK(!str_eq(mirror("aa").id, before.id) && mirror("aa").slot != before.slot);
	CHECK(!mirror("aa").formatted && str_eq(mirror("aa").home, before.home));

	home_says("aa", DRBD_VOLUME_FORMATTED);
	before = mirror("aa");
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .keep_removed = STR("off") }),
	           f.e);
	restore("aa");
	CHECK(kept("aa").n == 1 && str_eq(mirror("aa").id, before.id) && !mirror("aa").formatted);
	fixture_close(&f);
}
