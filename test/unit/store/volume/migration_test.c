/* What follows when the check of a move has found a difference. */
#include "model/volume/migration.h"

#include "base/clock.h"
#include "model/object/object.h"
#include "object/reserved.h"
#include "store/volume/places.h"
#include "store/volume/snapshot_list.h"
#include "unit/store/fixture.h"

static struct fixture f;

static void begin(void)
{
	fixture_open(&f);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"),
	                 .name = STR("n1"),
	                 .cpus = 8,
	                 .memory = 8LL << 30,
	                 .disk = 800LL << 30,
	                 .records = triton_records }),
	           f.e);
}

/* The volume db has come from node0. */
static void damage_report(void)
{
	struct pair volume = { STR("db"), STR("1") };
	const struct migration m = { .id = STR("move"),
		                     .account = f.account,
		                     .name = volume.key,
		                     .volume = volume.key,
		                     .volumes = { &volume, 1 },
		                     .source = STR("node0"),
		                     .target = STR("node1"),
		                     .state = STR("running"),
		                     .switched = true };

	fixture_put(&f, key_make(&f.a, KEY_MIGRATION, f.account, m.id), migration_fields, &m);
	f.node = m.source;
	REQUIRE_OK(RUN(&f, CMD_MIGRATION_STEP, migration_step,
	               { .id = m.id, .action = STR("damaged"), .error = STR("it is wrong") }),
	           f.e);
}

static struct str run_with(const char *volume)
{
	struct mount_point mount = { .type = STR("volume"),
		                     .name = str_of(volume),
		                     .destination = STR("/d") };
	const struct container_create q = { .c = { .image_id = f.image_id,
		                                   .mounts = { &mount, 1 } } };
	struct container ct = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &ct),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { ct.id }), f.e);
	fixture_started(&f, ct.id);
	return ct.id;
}

TEST(a_wrong_copy_pauses_its_users)
{
	struct str user, ended, other;

	begin();
	user = run_with("db");
	ended = run_with("db");
	other = run_with("other");
	fixture_exited(&f, ended, 0);
	damage_report();
	CHECK(fixture_container(&f, user).want_paused);
	CHECK(!fixture_container(&f, ended).want_paused);
	CHECK(!fixture_container(&f, other).want_paused);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_UNPAUSE, by_id, { user }), f.e);
	fixture_close(&f);
}

static void snapshot_add(const char *name, const char *tracker, bool is_audited)
{
	struct pair headers[] = { { STR(SNAPSHOT_TRACKER_HEADER), str_of(tracker) },
		                  { STR(SNAPSHOT_AUDITED_HEADER), STR("true") } };

	f.now_ns += NS_PER_SECOND;
	REQUIRE_OK(RUN(&f, CMD_OBJECT_PUT, object_change,
	               { .path = arena_printf(&f.a, "/alice/stor/volume-snapshots/%s", name),
	                 .object = { .md5 = STR("0123456789abcdef"),
	                             .copies = 1,
	                             .meta.headers = { headers, is_audited ? 2 : 1 } },
	                 .parents = true }),
	           f.e);
}

static struct str suspects(void)
{
	struct volume_snapshots all;
	struct strs names = { 0 };
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(snapshots_list(command_state(&(struct command_env){ .t = &t, .a = &f.a }),
	                          f.account, STR(""), &all, &f.e),
	           f.e);
	txn_abort(&t);
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].suspect)
			strs_add(&f.a, &names, all.v[i].name);
	return strs_join(&f.a, &names, ' ');
}

TEST(a_wrong_copy_casts_doubt_on_all_that_its_source_has_tracked)
{
	begin();
	snapshot_add("archive/idle", "node0", false);
	snapshot_add("db/checked", "node0", false);
	snapshot_add("db/audit", "node0", true);
	snapshot_add("db/last", "node0", false);
	snapshot_add("web/elsewhere", "node1", false);
	damage_report();
	CHECK_STR(suspects(), "idle audit last");
	fixture_close(&f);
}
