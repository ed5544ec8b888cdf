#include "store/node/shutdown.h"

#include "model/node/node_kind.h"
#include "model/volume/migration.h"
#include "model/volume/volume_snapshot.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;
static struct container db; /* with the volume "data", which fails over */
static struct str others[2];

static void boot(struct str id)
{
	struct node n = { .id = id,
		          .name = id,
		          .cpus = 8,
		          .memory = 8LL << 30,
		          .disk = 800LL << 30,
		          .records = triton_records };

	f.node = id;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
}

static void begin(void)
{
	const struct str ids[] = { STR("node1"), STR("node2"), STR("node3") };
	struct mount_point m = { .type = STR("volume"),
		                 .name = STR("data"),
		                 .destination = STR("/d") };
	struct container_create q = { .c.mounts = { &m, 1 } };

	fixture_open(&f);
	f.operator_ = true;
	for (size_t i = 3; i-- > 0;)
		boot(ids[i]);
	q.c.image_id = f.image_id;
	q.c.host.restart_policy =
		(struct restart_policy){ .name = STR("on-failure"), .max_retries = 1 };
	pairs_set(&f.a, &m.options, STR("snapshot"), STR("1h"));
	pairs_set(&f.a, &m.options, STR("failover"), STR("snapshot"));
	db = (struct container){ 0 };
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &db),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { db.id }), f.e);
	f.node = db.node;
	fixture_started(&f, db.id);
	for (size_t i = 0, n = 0; i < 3; i++)
		if (!str_eq(ids[i], db.node))
			others[n++] = ids[i];
}

/* Returns the number of objects that it waits for. */
static int64_t reach_stage(int64_t stage)
{
	struct shutdown_progress progress = { 0 };

	f.node = db.node;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_SHUTDOWN, node_shutdown_fields,
	                       &(struct node_shutdown){ stage }, shutdown_progress_fields,
	                       &progress),
	           f.e);
	return progress.waiting;
}

static struct str snapshot_ends(const char *error)
{
	struct snapshot_plan plan = { 0 };

	REQUIRE(fixture_get(&f, STR(KEY_SNAPSHOT_PLAN "/alice/data"), snapshot_plan_fields, &plan));
	REQUIRE_OK(RUN(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan,
	               { .volume = plan.volume, .name = plan.name, .error = str_of(error) }),
	           f.e);
	return plan.name;
}

static struct volume_restore restore(void)
{
	struct volume_restore r = { 0 };

	fixture_get(&f, STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &r);
	return r;
}

/* Does what the scheduler does when the home is silent. */
static bool fails_over(void)
{
	f.node = others[0];
	RUN(&f, CMD_NODE_STATE, node_update, { .id = db.node, .state = STR("lost") });
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = STR("data"), .source = db.node, .failover = true }),
	           f.e);
	return str_is(restore().state, "running");
}

TEST(a_power_cut_at_any_stage_leaves_the_volume_waiting_for_its_node)
{
	for (int64_t last = SHUTDOWN_REPLACE; last <= SHUTDOWN_LEAVE; last++) {
		begin();
		for (int64_t stage = SHUTDOWN_REPLACE; stage <= last; stage++)
			reach_stage(stage);
		CHECK(!fails_over());
		boot(db.node);
		CHECK(fixture_count(&f, KEY_HANDOVER "/") == 0);
		fixture_close(&f);
	}
}

TEST(only_a_snapshot_that_began_after_the_stop_and_succeeded_is_the_last)
{
	begin();
	REQUIRE_OK(RUN(&f, CMD_VOLUME_SNAPSHOT, snapshot_plan,
	               { .volume = STR("data"), .name = STR("earlier") }),
	           f.e);
	CHECK(reach_stage(SHUTDOWN_SNAPSHOT) == 1);
	CHECK(str_is(snapshot_ends(""), "earlier"));
	CHECK(reach_stage(SHUTDOWN_SNAPSHOT) == 1);
	snapshot_ends("no room");
	CHECK(reach_stage(SHUTDOWN_SNAPSHOT) == 0);
	reach_stage(SHUTDOWN_LEAVE);
	CHECK(!fails_over());
	fixture_close(&f);
}

TEST(the_last_snapshot_of_an_earlier_shutdown_is_too_old)
{
	struct volume_restore r;
	struct str name;

	begin();
	reach_stage(SHUTDOWN_SNAPSHOT);
	name = snapshot_ends("");
	CHECK(reach_stage(SHUTDOWN_SNAPSHOT) == 0);
	reach_stage(SHUTDOWN_LEAVE);
	r = restore();
	CHECK(restore_is_running(&r) && str_ends(r.snapshot, name));

	boot(db.node);
	reach_stage(SHUTDOWN_LEAVE);
	f.node = r.target;
	CHECK(RUN(&f, CMD_RESTORE_STEP, restore_step,
	          { .volume = r.volume, .id = r.id, .action = STR("switch") }) &&
	      f.e.code == EBUSY);
	fixture_close(&f);
}

TEST(a_shutdown_uses_up_no_restart_attempt)
{
	begin();
	for (int code = 0; code < 3; code++) {
		struct container c = fixture_container(&f, db.id);

		REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report,
		               { .id = c.id,
		                 .exited = true,
		                 .gen = c.gen,
		                 .exit_code = code,
		                 .interrupted = true }),
		           f.e);
		c = fixture_container(&f, db.id);
		CHECK(c.status == STATUS_RESTARTING && c.restart_count == 0);
		fixture_started(&f, db.id);
	}
	fixture_close(&f);
}

TEST(a_worker_has_its_volume_moved_and_speaks_only_for_itself)
{
	begin();
	f.node = others[0];
	REQUIRE_OK(RUN(&f, CMD_NODE_KIND, node_kind_change, { db.node, true }), f.e);
	CHECK(reach_stage(SHUTDOWN_MOVE) == 1);
	CHECK(fixture_count(&f, KEY_MIGRATION "/") == 1 && fixture_count(&f, KEY_ABSENCE "/") == 1);
	boot(db.node);
	CHECK(fails_over());
	fixture_close(&f);
}
