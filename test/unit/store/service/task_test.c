#include "model/service/task_ended.h"
#include "store/service/task.h"

#include "codec/rec.h"
#include "model/billing/billing.h"
#include "model/node/failover.h"
#include "model/node/room.h"
#include "model/object/object.h"
#include "model/volume/migration.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;
static struct service_put put;

static void open_datacenter(void)
{
	fixture_open(&f);
	for (int i = 1; i <= 2; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .name = f.node,
		                 .cpus = 8,
		                 .memory = 8LL << 30,
		                 .disk = 800LL << 30,
		                 .records = triton_records }),
		           f.e);
	}
	put.spec = (struct service_spec){ .name = STR("web"),
		                          .replicas = 1,
		                          .template = STR("one"),
		                          .restart.condition = RESTART_NONE };
	put.template.container.image_id = f.image_id;
}

static int deploy(void)
{
	struct by_id done = { 0 };

	if (fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &done))
		return -1;
	put.id = done.id;
	put.version++;
	return 0;
}

static void step(void)
{
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
}

static struct task task_with(int64_t serial)
{
	struct task t = { 0 };
	struct strs keys;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&txn, &f.a, STR(KEY_TASK "/"), SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&txn);
	for (size_t i = 0; i < keys.n && t.serial != serial; i++) {
		t = (struct task){ 0 };
		fixture_get(&f, keys.v[i], task_fields, &t);
	}
	REQUIRE(t.serial == serial);
	return t;
}

static struct task started(int64_t serial)
{
	f.node = task_with(serial).node;
	fixture_started(&f, task_with(serial).container);
	step();
	return task_with(serial);
}

static int64_t booked(struct str node)
{
	struct node_room room = { 0 };

	fixture_get(&f, key_make(&f.a, "R", node, STR_NONE, STR_NONE), node_room_fields, &room);
	return room.containers;
}

TEST(an_update_of_an_older_version_is_refused)
{
	open_datacenter();
	REQUIRE_OK(deploy(), f.e);
	put.version = 0;
	CHECK_ERR(deploy(), f.e, "out of sequence");
}

TEST(an_ended_task_keeps_its_container_but_no_room_address_or_tally)
{
	struct task t;

	open_datacenter();
	REQUIRE_OK(deploy(), f.e);
	t = started(1);
	CHECK(t.serving && fixture_event(&f, "serving"));
	CHECK_INT(booked(t.node) + fixture_count(&f, "A/") + fixture_count(&f, KEY_TALLY), 3);
	fixture_exited(&f, t.container, 1);
	step();
	CHECK(fixture_container(&f, t.container).task.retired);
	CHECK_INT(booked(t.node) + fixture_count(&f, "A/") + fixture_count(&f, KEY_TALLY), 0);
	CHECK_ERR(RUN(&f, CMD_CONTAINER_START, by_id, { t.container }), f.e, "task of a service");

	REQUIRE_OK(RUN(&f, CMD_TASK_LOG_KEEP, task_log_keep, { .service = put.id, .task = t.id }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { put.id }), f.e);
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = t.container, .removed = true }),
	           f.e);
	step();
	CHECK_INT(booked(t.node), 0);
	CHECK_INT(fixture_count(&f, KEY_SERVICE "/") + fixture_count(&f, KEY_TASK_TEMPLATE "/") +
	                  fixture_count(&f, KEY_SERVICE_DUE "/"),
	          0);
}

static int64_t minutes_charged(void)
{
	int64_t sum = 0;
	struct strs keys;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&txn, &f.a, STR(KEY_CHARGE "/"), SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&txn);
	for (size_t i = 0; i < keys.n; i++) {
		struct charge charge = { 0 };

		fixture_get(&f, keys.v[i], charge_fields, &charge);
		sum += charge.minutes;
	}
	return sum;
}

TEST(a_crash_loop_costs_no_more_minutes_than_it_lasts)
{
	open_datacenter();
	put.spec.restart =
		(struct task_restart){ .condition = RESTART_ANY, .delay_ns = 5 * NS_PER_SECOND };
	REQUIRE_OK(deploy(), f.e);
	for (int64_t serial = 1; serial <= 15; serial++) {
		struct task t = started(serial);

		f.now_ns += NS_PER_SECOND;
		fixture_exited(&f, t.container, 1);
		step();
		f.now_ns += 6 * NS_PER_SECOND;
		step();
	}
	CHECK_INT(minutes_charged(), 2); /* for 105 s */
}

TEST(the_labels_and_the_device_of_a_volume_get_the_slot)
{
	struct mount_point m = { .type = STR("volume"),
		                 .name = STR("data-{{.Task.Slot}}"),
		                 .destination = STR("/data") };
	struct volume v = { 0 };

	open_datacenter();
	f.operator_ = true;
	pairs_add(&f.a, &m.labels, STR("slot"), STR("{{.Task.Slot}} {{other}}"));
	pairs_add(&f.a, &m.options, STR("type"), STR("none"));
	pairs_add(&f.a, &m.options, STR("device"), STR("/srv/{{.Task.Slot}}"));
	put.template.container.mounts = (struct mount_points){ &m, 1 };
	put.spec.replicas = 2;
	REQUIRE_OK(deploy(), f.e);
	REQUIRE(fixture_get(&f, STR(KEY_VOLUME "/alice/data-2"), volume_fields, &v));
	CHECK_STR(pairs_value(&v.labels, "slot"), "2 {{other}}");
	CHECK_STR(pairs_value(&v.options, "device"), "/srv/2");
}

TEST(max_replicas_holds_during_an_update)
{
	struct task old;

	open_datacenter();
	put.spec.replicas = 3;
	put.spec.max_per_node = 1;
	put.spec.update = (struct update_policy){ .parallelism = 1, .start_first = true };
	REQUIRE_OK(deploy(), f.e);
	CHECK(strstr(arena_cstr(&f.a, task_with(3).error), "2 have the most replicas"));
	old = started(1);
	started(2);
	put.spec.replicas = 2;
	put.spec.template = STR("two");
	REQUIRE_OK(deploy(), f.e);
	CHECK(task_with(4).fits && !task_with(4).container.n);
	CHECK_INT(booked(STR("node1")) + booked(STR("node2")), 2);

	step();
	for (int i = 1; i <= 2; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_TASK_RELEASE, task_release, { .revision = 1 }), f.e);
		step();
		REQUIRE_OK(RUN(&f, CMD_TASK_RELEASE, task_release, { INT64_MAX, { &old.id, 1 } }),
		           f.e);
		step();
		CHECK(!task_with(1).serving && !task_with(1).signalled);
		REQUIRE_OK(RUN(&f, CMD_TASK_RELEASE, task_release, { .revision = INT64_MAX }), f.e);
		step();
	}
	CHECK_INT(fixture_container(&f, old.container).want, WANT_STOPPED);
	f.node = old.node;
	fixture_exited(&f, old.container, 0);
	step();
	CHECK_STR(task_with(4).node, old.node);
}

TEST(a_task_with_a_named_volume_waits_for_its_lost_node)
{
	struct mount_point mount = { .type = STR("volume"), .name = STR("data-{{.Task.Slot}}") };
	struct task t;

	open_datacenter();
	put.template.container.mounts = (struct mount_points){ &mount, 1 };
	REQUIRE_OK(deploy(), f.e);
	t = started(1);
	CHECK(fixture_has(&f, STR("v/alice/data-1")));
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = t.node, .state = STR("lost") }),
	           f.e);
	CHECK_ERR(RUN(&f, CMD_CONTAINER_MOVE, container_move,
	              { t.container, t.account, t.node, true, false }),
	          f.e, "cannot move");
	step();
	CHECK(!task_with(1).serving);
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = t.node, .state = STR("up") }), f.e);
	step();
	CHECK(task_with(1).serving);
	CHECK_INT(fixture_count(&f, KEY_TASK "/"), 1);
}

static int deploy_schedule(const char *interval)
{
	static struct mount_point m;

	m = (struct mount_point){ .type = STR("volume"),
		                  .name = STR("data"),
		                  .destination = STR("/d") };
	pairs_set(&f.a, &m.options, STR("snapshot"), str_of(interval));
	put.template.container.mounts = (struct mount_points){ &m, 1 };
	put.spec.template = str_of(interval);
	return deploy();
}

static int set_failover(const char *value)
{
	struct pair option = { STR("failover"), str_of(value) };

	return RUN(&f, CMD_VOLUME_SET, volume, { .name = STR("data"), .options = { &option, 1 } });
}

TEST(a_change_of_schedule_reaches_running_containers)
{
	struct task t;

	open_datacenter();
	REQUIRE_OK(deploy_schedule("1h"), f.e);
	t = started(1);
	REQUIRE_OK(set_failover("snapshot"), f.e);
	CHECK(volume_fails_over(&fixture_container(&f, t.container).mounts.v[0].options));
	REQUIRE_OK(set_failover("off"), f.e);
	CHECK(!volume_fails_over(&fixture_container(&f, t.container).mounts.v[0].options));
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = t.node, .state = STR("lost") }),
	           f.e);
	CHECK_ERR(set_failover("snapshot"), f.e, "too late");
}

TEST(a_second_deploy_of_the_same_version_does_not_stall_its_trial)
{
	open_datacenter();
	put.spec.update = (struct update_policy){ .start_first = true, .monitor_ns = 5000000000 };
	REQUIRE_OK(deploy(), f.e);
	started(1);
	put.spec.template = STR("two");
	REQUIRE_OK(deploy(), f.e);
	started(2);
	REQUIRE_OK(deploy(), f.e);
	step();
	CHECK(task_with(1).serving);
	f.now_ns += put.spec.update.monitor_ns;
	step();
	CHECK(!task_with(1).serving && task_with(2).serving);
}

/* --- kept logs --- */

/* Without a path it says that the log is complete. */
static int keep(const struct task *t, int64_t from, int64_t to, const char *path)
{
	struct object_change change = {
		.path = arena_printf(&f.a, "/%.*s/%s", STR_ARG(f.account), path ?: ""),
		.object = { .md5 = STR("0123456789abcdef"), .copies = 1 },
	};

	return RUN(
		&f, CMD_TASK_LOG_KEEP, task_log_keep,
		{ put.id, t->id, .from.offset = from, .to.offset = to,
	          .put = path ? rec_encode_arena(&f.a, object_change_fields, &change) : STR_NONE });
}

TEST(a_log_advances_only_together_with_its_object)
{
	struct task t;

	open_datacenter();
	REQUIRE_OK(deploy(), f.e);
	t = started(1);
	REQUIRE_OK(keep(&t, 0, 10, "reports/first"), f.e);
	CHECK(keep(&t, 0, 20, "reports/twice") && f.e.code == ESTALE);
	CHECK(keep(&t, 10, 20, "reports/first/below") && f.e.code == ENOTDIR);
	CHECK_INT(task_with(1).kept.offset, 10);
	CHECK_INT(fixture_count(&f, KEY_OBJECT "/"), 2);
	fixture_close(&f);
}

TEST(a_removal_waits_for_the_log_but_not_for_a_store_that_fails)
{
	struct task kept, stuck;

	open_datacenter();
	put.spec.replicas = 2;
	REQUIRE_OK(deploy(), f.e);
	kept = started(1);
	stuck = started(2);
	for (const struct task *t = &kept; t; t = t == &kept ? &stuck : NULL) {
		f.node = t->node;
		fixture_exited(&f, t->container, 1);
	}
	put.spec.replicas = 0;
	REQUIRE_OK(deploy(), f.e);
	CHECK(fixture_container(&f, kept.container).want != WANT_REMOVED);
	CHECK_INT(booked(kept.node) + booked(stuck.node), 0);
	CHECK_INT(fixture_count(&f, KEY_TASK_ENDED "/"), 2);

	REQUIRE_OK(keep(&kept, 0, 0, NULL), f.e);
	CHECK_INT(fixture_count(&f, KEY_TASK_ENDED "/"), 1);
	step();
	CHECK(fixture_container(&f, kept.container).want == WANT_REMOVED);
	CHECK(fixture_container(&f, stuck.container).want != WANT_REMOVED);
	f.now_ns += LOG_PATIENCE_NS;
	step();
	CHECK(fixture_container(&f, stuck.container).want == WANT_REMOVED);
	fixture_close(&f);
}

/* The newest task on a node. */
static struct task task_on(const char *node)
{
	struct task newest = { 0 };
	struct strs keys;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&txn, &f.a, STR(KEY_TASK "/"), SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&txn);
	for (size_t i = 0; i < keys.n; i++) {
		struct task t = { 0 };

		fixture_get(&f, keys.v[i], task_fields, &t);
		if (str_is(t.node, node) && t.serial > newest.serial)
			newest = t;
	}
	return newest;
}

/* Returns the task that follows the failed one. */
static struct task fail_on(const char *node)
{
	f.now_ns += NS_PER_SECOND;
	fixture_exited(&f, started(task_on(node).serial).container, 1);
	for (int i = 0; i < 3; i++) {
		f.now_ns += 60 * NS_PER_SECOND;
		step();
	}
	return task_on(node);
}

TEST(a_task_waits_for_a_move_after_two_failures_of_its_own)
{
	struct mount_point mount = { .type = STR("volume"),
		                     .name = STR("data"),
		                     .destination = STR("/data") };
	struct migration m = { 0 };
	struct task t;

	open_datacenter();
	put.spec.mode = MODE_GLOBAL;
	put.spec.restart.condition = RESTART_ANY;
	put.template.container.mounts.v = &mount;
	put.template.container.mounts.n = 1;
	REQUIRE_OK(deploy(), f.e);
	step();
	REQUIRE(fail_on("node1").container.n);
	REQUIRE_OK(fixture_run(&f, CMD_MIGRATION_BEGIN, migration_begin_fields,
	                       &(struct migration_begin){ .volume = mount.name, .automatic = true },
	                       migration_fields, &m),
	           f.e);
	CHECK(fail_on("node2").container.n);
	CHECK(fail_on("node1").container.n);
	t = fail_on("node1");
	CHECK(!t.container.n && str_contains(t.error, "waits until"));
	REQUIRE_OK(RUN(&f, CMD_MIGRATION_ACTION, migration_step,
	               { .id = m.id, .action = STR("abort") }),
	           f.e);
	f.now_ns += 60 * NS_PER_SECOND;
	step();
	CHECK(task_on("node1").container.n);
}
