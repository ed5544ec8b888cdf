#include "store/service/task.h"

#include "model/billing/billing.h"
#include "model/node/room.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct service_put put;
static struct mount_point mounts[] = {
	{ .type = STR("volume"), .destination = STR("/anonymous") },
	{ .type = STR("volume"), .name = STR("data"), .destination = STR("/data") },
};

static void boot_nodes(void)
{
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
}

static void step(void)
{
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
}

/* The nodes do at once what the records say. */
static void settle(void)
{
	for (int round = 0; round < 6; round++) {
		struct strs keys;
		struct txn txn;

		f.now_ns += LOG_PATIENCE_NS;
		step();
		REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
		REQUIRE_OK(txn_keys(&txn, &f.a, STR("c/alice/"), SIZE_MAX, &keys, &f.e), f.e);
		txn_abort(&txn);
		for (size_t i = 0; i < keys.n; i++) {
			struct container ct = { 0 };

			fixture_get(&f, keys.v[i], container_fields, &ct);
			f.node = ct.node;
			if (ct.want == WANT_REMOVED)
				RUN(&f, CMD_NODE_REPORT, node_report,
				    { .id = ct.id, .removed = true });
			else if (ct.want == WANT_RUNNING && !container_is_running(&ct))
				fixture_started(&f, ct.id);
			else if (ct.want == WANT_STOPPED && container_is_running(&ct))
				fixture_exited(&f, ct.id, 0);
		}
	}
}

static void deploy(const char *template)
{
	struct by_id done = { 0 };

	put.spec.template = str_of(template);
	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &done),
	           f.e);
	put.id = done.id;
	put.version++;
	settle();
}

/* With `mount_count` 1, it has only the anonymous volume. */
static void begin(size_t mount_count)
{
	fixture_open(&f);
	boot_nodes();
	put.spec = (struct service_spec){ .name = STR("web"),
		                          .replicas = 1,
		                          .restart.condition = RESTART_NONE,
		                          .scale = { .max = 1, .idle_ns = NS_PER_HOUR } };
	put.template.container.image_id = f.image_id;
	put.template.container.mounts = (struct mount_points){ mounts, mount_count };
}

static void report_load(size_t count)
{
	struct service_load load = { arena_printf(&f.a, "alice/%.*s", STR_ARG(put.id)),
		                     .active = true };

	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_SERVICE_LOADS, service_loads, { { &load, count } }), f.e);
	settle();
}

static void wake(void)
{
	report_load(1);
}

static void fall_asleep(void)
{
	report_load(0);
	f.now_ns += NS_PER_HOUR;
	settle();
}

/* Returns the one container that counts as running, or a zeroed one. */
static struct container holder(void)
{
	struct container found = { 0 };
	struct strs keys;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&txn, &f.a, STR("c/alice/"), SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&txn);
	for (size_t i = 0; i < keys.n; i++) {
		struct container ct = { 0 };

		fixture_get(&f, keys.v[i], container_fields, &ct);
		CHECK(!container_is_wanted(&ct) || !found.id.n);
		if (container_is_wanted(&ct))
			found = ct;
	}
	return found;
}

static void check_dormant(void)
{
	struct container ct = holder();
	struct node_room room = { 0 };

	CHECK(ct.task.dormant && !container_is_running(&ct));
	fixture_get(&f, key_make(&f.a, KEY_ROOM, ct.node), node_room_fields, &room);
	CHECK_INT(room.containers + room.kept.memory + room.elastic.memory, 0);
	CHECK_INT(fixture_count(&f, "A/") + fixture_count(&f, KEY_TALLY), 0);
}

static int remove_data(void)
{
	return RUN(&f, CMD_VOLUME_REMOVE, by_name, { STR("data") });
}

TEST(it_wakes_with_its_anonymous_volume_and_collects_no_history)
{
	struct str volume;

	begin(1);
	deploy("one");
	volume = holder().mounts.v[0].name;
	for (int i = 0; i < 3; i++) {
		fall_asleep();
		check_dormant();
		wake();
		REQUIRE(holder().task.serving);
		CHECK(str_eq(holder().mounts.v[0].name, volume));
		CHECK_INT(fixture_count(&f, "c/") + fixture_count(&f, "v/"), 2);
	}
	fall_asleep();
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { put.id }), f.e);
	CHECK(!holder().id.n);
}

TEST(a_forced_removal_and_a_deploy_replace_a_dormant_task)
{
	begin(2);
	deploy("one");
	fall_asleep();
	CHECK_ERR(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = holder().id }), f.e,
	          "docker service rm web");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { holder().id, .force = true }),
	           f.e);
	settle();
	check_dormant();
	CHECK_ERR(remove_data(), f.e, "in use");
	put.template.container.mounts.n = 1;
	deploy("two");
	fall_asleep();
	check_dormant();
	CHECK_INT(fixture_count(&f, "c/"), 1);
	REQUIRE_OK(remove_data(), f.e);
}

static struct service service(void)
{
	struct service s = { 0 };

	REQUIRE(fixture_get(&f, service_key(&f.a, f.account, put.id), service_fields, &s));
	return s;
}

TEST(a_new_version_is_tried_for_its_monitor_period_and_rolled_back)
{
	begin(1);
	put.spec.update = (struct update_policy){ .monitor_ns = 3 * NS_PER_HOUR,
		                                  .failure_action = ON_FAILURE_ROLLBACK };
	deploy("one");
	fall_asleep();
	put.spec.scale.requests = 5;
	deploy("one");
	check_dormant();

	deploy("two");
	fall_asleep();
	REQUIRE(holder().task.serving);
	CHECK_INT(service().status.state, UPDATE_RUNNING);
	f.node = holder().node;
	fixture_exited(&f, holder().id, 3);
	settle();
	CHECK_STR(service().spec.template, "one");
	CHECK_INT(service().status.state, ROLLBACK_COMPLETED);
	fall_asleep();
	check_dormant();
}

TEST(a_job_reserves_its_volume_but_gives_it_no_home_and_needs_no_room)
{
	struct volume v = { 0 };

	begin(2);
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { f.account, { .memory = 1 } }), f.e);
	f.operator_ = false;
	put.spec = (struct service_spec){ .name = STR("dump"),
		                          .mode = MODE_REPLICATED_JOB,
		                          .replicas = 1,
		                          .max_concurrent = 1,
		                          .schedule = STR("0 0 29 2 *") };
	deploy("one");
	check_dormant();
	CHECK(fixture_get(&f, STR("v/alice/data"), volume_fields, &v) && !v.node.n);
	CHECK_INT(fixture_count(&f, "v/"), 1);

	f.operator_ = true;
	REQUIRE_OK(
		RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { f.account, { .memory = 1LL << 40 } }),
		f.e);
	REQUIRE_OK(RUN(&f, CMD_SERVICE_TRIGGER, by_id, { put.id }), f.e);
	settle();
	REQUIRE(holder().status == STATUS_RUNNING);
	f.node = holder().node;
	fixture_exited(&f, holder().id, 0);
	settle();
	check_dormant();
	CHECK(holder().started.ns);
	CHECK_INT(fixture_count(&f, "c/"), 1);
}
