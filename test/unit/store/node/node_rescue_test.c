/* What the state says and refuses about data whose node is lost. */
#include "store/node/node_rescue.h"

#include "base/clock.h"
#include "model/account/loss.h"
#include "model/backup/backup.h"
#include "model/backup/backup_schedule.h"
#include "model/container/instance.h"
#include "model/node/failover.h"
#include "model/node/node_removal.h"
#include "model/service/service.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_default.h"
#include "model/volume/volume_restore.h"
#include "object/reserved.h"
#include "store/image/image_census.h"
#include "store/volume/places.h"
#include "store/volume/volume_copy.h"
#include "unit/api/problem/reader.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;
static struct view *view;
static struct volume data; /* two hours old, on node2 */

static void put(struct str key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key, fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static void open_datacenter(void)
{
	fixture_open(&f);
	f.now_ns = clock_wall_ns() - NS_PER_SECOND; /* each command advances it */
	for (int i = 3; i >= 1; i--) {
		struct node n = { .cpus = 8, .memory = 8LL << 30, .records = triton_records };

		f.node = n.id = n.name = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
		n.server = i;
		put(key_make(&f.a, KEY_NODE, n.id), node_fields, &n);
	}
	f.operator_ = true;
	data = (struct volume){ STR("data"), f.account, STR("node2"),
		                .created.ns = f.now_ns - 2 * NS_PER_HOUR };
	put(STR(KEY_VOLUME "/alice/data"), volume_fields, &data);
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
}

static void close_datacenter(void)
{
	view_close(view);
	fixture_close(&f);
}

static void lose_home(void)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = data.node, .state = STR("lost") }),
	           f.e);
}

static void leave_files(const char *node, const char *id, const char *reason)
{
	struct removed_volume it = { str_of(node), str_of(id), str_of(reason), data,
		                     .removed.ns = f.now_ns };

	it.unsaved = str_is(it.reason, REASON_LOST);
	put(removed_volume_key(&f.a, &it), removed_volume_fields, &it);
}

static bool is_listed(const char *words)
{
	return strstr(reader_problems(view, &f.a, f.account), words);
}

TEST(a_forced_removal_deletes_only_the_volumes_that_it_names)
{
	struct node_update q = { .id = STR("node2"), .force = true, .step = REMOVAL_FINISH };

	open_datacenter();
	lose_home();
	strs_add(&f.a, &q.given_up, STR("alice/cache"));
	CHECK_ERR(fixture_run(&f, CMD_NODE_REMOVE, node_update_fields, &q, NULL, NULL), f.e,
	          "volume data of account alice is still on node");
	strs_add(&f.a, &q.given_up, STR("alice/data"));
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REMOVE, node_update_fields, &q, NULL, NULL), f.e);
	CHECK_INT(fixture_count(&f, KEY_VOLUME "/"), 0);
	close_datacenter();
}

TEST(an_instance_with_deletion_protection_goes_only_by_force)
{
	struct container box = { 0 };
	struct container_create q = { .name = STR("box"), .c = { .config.image = STR("busybox") } };

	open_datacenter();
	f.node = STR("node1");
	q.c.image_id = f.image_id;
	pairs_add(&f.a, &q.c.config.labels, STR("com.docker.swarm.constraints"),
	          STR("[\"node==~node3\"]"));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &box),
	           f.e);
	REQUIRE(str_is(box.node, "node3"));
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { box.id }), f.e);
	put(key_make(&f.a, KEY_INSTANCE, box.account, box.id), instance_fields,
	    &(struct instance){ .protected = true });
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = box.node, .state = STR("lost") }),
	           f.e);
	CHECK(is_listed("`docker rm -f box`. It is protected, so before that run `triton instance "
	                "disable-deletion-protection box`"));
	CHECK_ERR(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = box.node }), f.e,
	          "instance box of account alice has deletion protection");
	CHECK_ERR(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = box.node, .step = REMOVAL_FINISH }),
	          f.e, "has deletion protection");
	REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update,
	               { .id = box.node, .force = true, .step = REMOVAL_FINISH }),
	           f.e);
	CHECK_INT(fixture_count(&f, KEY_CONTAINER "/"), 0);
	close_datacenter();
}

static struct volume_restore restore_of(const char *volume)
{
	struct volume_restore r = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_RESTORE, f.account, str_of(volume)),
	            volume_restore_fields, &r);
	return r;
}

/* 0 or the error's code. */
static int restore_step(const char *volume, const char *action)
{
	const struct volume_restore r = restore_of(volume);

	f.node = r.target;
	return RUN(&f, CMD_RESTORE_STEP, restore_step,
	           { .volume = r.volume, .id = r.id, .action = str_of(action) })
	               ? f.e.code
	               : 0;
}

TEST(a_removal_switches_all_volumes_of_a_project_or_none)
{
	struct str names[] = { STR("rows"), STR("uploads") };
	const struct volume_restore q = { .volume = names[0], .with = { names, 2 } };

	open_datacenter();
	pairs_add(&f.a, &data.labels, STR(LABEL_STACK), STR("shop"));
	for (size_t i = 0; i < 2; i++) {
		data.name = names[i];
		data.created.ns++;
		put(key_make(&f.a, KEY_VOLUME, f.account, data.name), volume_fields, &data);
		leave_files("node3", i ? "aaaaaaaaaaaa" : "bbbbbbbbbbbb", REASON_MOVED);
	}
	lose_home();
	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q, NULL, NULL), f.e);
	CHECK(restore_step("rows", "stage") == 0 && restore_step("rows", "switch") == ETIME);
	CHECK(restore_step("uploads", "end") == 0 && str_is(restore_of("rows").state, "failed"));
	CHECK(!restore_of("rows").switched);

	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q, NULL, NULL), f.e);
	CHECK(restore_step("rows", "stage") == 0 && restore_step("uploads", "switch") == 0);
	CHECK(restore_of("rows").switched && restore_of("uploads").switched);
	CHECK_INT(fixture_count(&f, KEY_LOSS "/alice/"), 1);
	close_datacenter();
}

TEST(the_node_with_the_last_copy_of_a_lost_volume_is_not_removed)
{
	open_datacenter();
	leave_files("node3", "aaaaaaaaaaaa", REASON_MOVED);
	lose_home();
	CHECK_ERR(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = STR("node3") }), f.e,
	          "has the newest copy of volume data");
	close_datacenter();
}

TEST(giving_up_the_objects_overrides_no_other_refusal)
{
	struct node_update q = { .id = STR("node3") };

	open_datacenter();
	leave_files("node3", "aaaaaaaaaaaa", REASON_MOVED);
	lose_home();
	strs_add(&f.a, &q.given_up, STR(GIVEN_UP_OBJECTS));
	CHECK_ERR(fixture_run(&f, CMD_NODE_REMOVE, node_update_fields, &q, NULL, NULL), f.e,
	          "has the newest copy of volume data");
	close_datacenter();
}

static struct volume_copy copy_for(struct copy_query q)
{
	struct txn t;
	struct command_env c = { .t = &t, .a = &f.a };
	struct volume_copy copy;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(volume_newest_copy(command_state(&c), &data, q, &copy, &f.e), f.e);
	txn_abort(&t);
	return copy;
}

static struct volume_copy newest_copy(void)
{
	return copy_for((struct copy_query){ 0 });
}

static void snapshot_put_as(const char *name, int64_t began_ns)
{
	struct object_change q = { .path = arena_printf(
					   &f.a, "/alice/stor/volume-snapshots/data/%s", name),
		                   .object = { .md5 = STR("0123456789abcdef"), .copies = 1 },
		                   .parents = true };

	pairs_add(&f.a, &q.object.meta.headers, STR(SNAPSHOT_BEGAN_HEADER),
	          arena_printf(&f.a, "%lld", (long long)began_ns));
	REQUIRE_OK(fixture_run(&f, CMD_OBJECT_PUT, object_change_fields, &q, NULL, NULL), f.e);
}

static void snapshot_put(int64_t began_ns)
{
	snapshot_put_as("old", began_ns);
}

TEST(a_snapshot_is_as_old_as_its_beginning)
{
	int64_t began_ns;

	open_datacenter();
	began_ns = f.now_ns - NS_PER_HOUR;
	snapshot_put(began_ns);
	CHECK_INT(newest_copy().time_ns, began_ns);
	close_datacenter();
}

TEST(what_a_failover_would_cost_goes_by_the_snapshot)
{
	const struct copy_query unattended = { .unattended = true };

	open_datacenter();
	snapshot_put(f.now_ns);
	f.now_ns += NS_PER_MINUTE;
	leave_files("node3", "aaaaaaaaaaaa", REASON_MOVED);
	CHECK_STR(copy_for(unattended).ref, "aaaaaaaaaaaa");
	pairs_add(&f.a, &data.options, STR("failover"), STR("snapshot"));
	CHECK_STR(copy_for(unattended).ref, "data@old");
	CHECK_STR(newest_copy().ref, "aaaaaaaaaaaa");
	close_datacenter();
}

TEST(a_failover_takes_no_upload_of_a_user)
{
	open_datacenter();
	snapshot_put(f.now_ns);
	f.now_ns += NS_PER_MINUTE;
	REQUIRE_OK(RUN(&f, CMD_OBJECT_PUT, object_change,
	               { .path = STR("/alice/stor/volume-snapshots/data/planted"),
	                 .object = { .md5 = STR("0123456789abcdef"), .copies = 1 },
	                 .for_client = true }),
	           f.e);
	CHECK_STR(copy_for((struct copy_query){ .unattended = true }).ref, "data@old");
	close_datacenter();
}

TEST(a_copy_whose_restore_has_failed_gives_way_to_an_older_one)
{
	const struct volume_restore failed = { .id = STR("1"),
		                               .state = STR("failed"),
		                               .removed = STR("aaaaaaaaaaaa") };

	open_datacenter();
	snapshot_put(f.now_ns);
	f.now_ns += NS_PER_MINUTE;
	leave_files("node3", "aaaaaaaaaaaa", REASON_MOVED);
	CHECK_STR(newest_copy().ref, "aaaaaaaaaaaa");
	put(STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &failed);
	CHECK_STR(newest_copy().ref, "data@old");
	close_datacenter();
}

TEST(if_a_restores_origin_is_lost_an_earlier_snapshot_is_the_last_resort)
{
	struct volume_restore done = { .id = STR("1"),
		                       .installed = true,
		                       .origin = STR("data@new") };
	struct object_change only_at_home = { .path = STR("/alice/stor/volume-snapshots/data/new"),
		                              .object = { .blob = STR("aaaaaaaaaaaaaaaaaaaaaaaa"),
		                                          .size = 5000,
		                                          .md5 = STR("0123456789abcdef"),
		                                          .copies = 1 },
		                              .holders = { &data.node, 1 } };
	int64_t old_ns;

	open_datacenter();
	snapshot_put(old_ns = f.now_ns);
	f.now_ns += NS_PER_MINUTE;
	REQUIRE_OK(fixture_run(&f, CMD_OBJECT_PUT, object_change_fields, &only_at_home, NULL, NULL),
	           f.e);
	done.origin_installed.ns = f.now_ns + NS_PER_MINUTE;
	put(STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &done);
	CHECK_STR(newest_copy().ref, "data@old");
	CHECK_INT(newest_copy().time_ns, old_ns);
	CHECK_INT(copy_for((struct copy_query){ .unattended = true }).kind, VOLUME_COPY_NONE);
	close_datacenter();
}

static void backup_send(const char *action, const char *repository, struct backup_step q)
{
	q.action = str_of(action);
	q.name = q.name.n ? q.name : STR(BACKUP_JOB);
	q.place.repository = str_of(repository);
	f.now_ns += NS_PER_SECOND;
	REQUIRE_OK(fixture_run(&f, CMD_BACKUP_STEP, backup_step_fields, &q, NULL, NULL), f.e);
}

static void backup_store(const char *repository, const char *name, bool by_job)
{
	backup_send("begin", repository,
	            (struct backup_step){ .name = str_of(name), .by_job = by_job });
	backup_send("end", repository, (struct backup_step){ .name = str_of(name) });
}

static void backup_read(const char *repository, const char *name, const char *damage)
{
	backup_send("read", repository,
	            (struct backup_step){
			    .name = str_of(name), .error = str_of(damage), .parts = BACKUP_WHOLE });
}

static void schedule_set(const char *repository)
{
	struct service job = { .spec.name = STR(BACKUP_JOB) };

	pairs_add(&f.a, &job.spec.labels, STR(LABEL_BACKUP_NODES), STR(""));
	put(STR(KEY_SERVICE "/operator/1"), service_fields, &job);
	backup_send("scheduled", repository, (struct backup_step){ 0 });
}

TEST(a_backup_counts_from_its_reading_until_damage_is_found)
{
	open_datacenter();
	schedule_set("bucket");
	backup_store("bucket", "first", true);
	CHECK_INT(newest_copy().kind, VOLUME_COPY_NONE);
	backup_read("bucket", "first", NULL);
	CHECK_STR(newest_copy().ref, "first");
	backup_store("bucket", "second", true);
	backup_read("bucket", "second", "a file is missing");
	backup_store("bucket", "by-hand", false);
	CHECK_INT(newest_copy().kind, VOLUME_COPY_NONE);
	schedule_set("other");
	CHECK_INT(newest_copy().kind, VOLUME_COPY_NONE);
	close_datacenter();
}

/* Without a holder, its bytes are in its record, and so always within reach. */
static void snapshot_put_on(const char *volume, const char *name, struct str holder)
{
	struct object_change q = {
		.path = arena_printf(&f.a, "/alice/stor/volume-snapshots/%s/%s", volume, name),
		.object = { .md5 = STR("0123456789abcdef"), .copies = 1 },
		.parents = true,
	};

	if (holder.n) {
		q.object.blob = arena_printf(&f.a, "%024llx", (unsigned long long)f.revision);
		q.object.size = 5000;
		q.holders = (struct strs){ &holder, 1 };
	}
	f.now_ns += NS_PER_SECOND;
	REQUIRE_OK(fixture_run(&f, CMD_OBJECT_PUT, object_change_fields, &q, NULL, NULL), f.e);
}

static void backup_take(const char *name)
{
	backup_store("bucket", name, true);
	backup_read("bucket", name, NULL);
}

TEST(a_failover_takes_no_last_resort_that_is_older_than_the_backup)
{
	const struct copy_query failover = { .snapshots = true, .unattended = true };

	open_datacenter();
	pairs_add(&f.a, &data.options, STR("snapshot"), STR("1m"));
	pairs_add(&f.a, &data.options, STR("failover"), STR("snapshot"));
	schedule_set("bucket");
	snapshot_put_on("data", "old", STR_NONE);
	backup_take("first");
	lose_home();
	CHECK_STR(copy_for(failover).ref, "data@old");
	snapshot_put_on("data", "out-of-reach", data.node);
	CHECK_INT(copy_for(failover).kind, VOLUME_COPY_BACKUP);
	snapshot_put_on("data", "new", STR_NONE);
	CHECK_STR(copy_for(failover).ref, "data@new");
	f.now_ns += 2 * NS_PER_HOUR; /* in which all snapshots have failed */
	backup_take("second");
	CHECK_STR(copy_for(failover).ref, "second");
	close_datacenter();
}

static struct str copies_of_shop(void)
{
	struct str rows;

	data.name = STR("rows");
	rows = newest_copy().ref;
	data.name = STR("uploads");
	return arena_printf(&f.a, "%.*s %.*s", STR_ARG(rows), STR_ARG(newest_copy().ref));
}

TEST(a_removal_restores_a_project_as_of_one_instant)
{
	open_datacenter();
	schedule_set("bucket");
	pairs_add(&f.a, &data.labels, STR(LABEL_STACK), STR("shop"));
	for (int i = 0; i < 2; i++) {
		data.name = i ? STR("rows") : STR("uploads");
		put(key_make(&f.a, KEY_VOLUME, f.account, data.name), volume_fields, &data);
	}
	lose_home();
	snapshot_put_on("uploads", "a", STR_NONE);
	snapshot_put_on("rows", "a", data.node);
	CHECK_STR(copies_of_shop(), " uploads@a");
	snapshot_put_on("uploads", "b", STR_NONE);
	snapshot_put_on("rows", "b", STR_NONE);
	snapshot_put_on("uploads", "c", STR_NONE); /* the rows have not changed */
	CHECK_STR(copies_of_shop(), "rows@b uploads@c");
	snapshot_put_on("uploads", "d", STR_NONE);
	snapshot_put_on("rows", "d", data.node);
	CHECK_STR(copies_of_shop(), "rows@b uploads@c");
	backup_take("first");
	snapshot_put_on("uploads", "e", STR_NONE);
	CHECK_STR(copies_of_shop(), "first first");
	close_datacenter();
}

TEST(a_backup_counts_with_its_repository_and_name)
{
	const struct volume_restore *restore;
	struct volume_copy copy;

	open_datacenter();
	schedule_set("bucket");
	backup_store("bucket", "nightly", true);
	backup_read("bucket", "nightly", NULL);
	backup_store("laptop", "elsewhere", false);
	copy = newest_copy();
	restore = volume_copy_restore(&f.a, &data, &copy).payload;
	CHECK_STR(restore->backup, "nightly");

	snapshot_put(f.now_ns);
	backup_store("laptop", "elsewhere-again", false);
	CHECK_STR(newest_copy().ref, "data@old");
	backup_store("bucket", "by-hand", false);
	CHECK_STR(newest_copy().ref, "by-hand");
	schedule_set("other");
	CHECK_STR(newest_copy().ref, "data@old");
	close_datacenter();
}

TEST(a_failed_restore_discredits_only_its_own_backup_and_an_interrupted_one_none)
{
	struct volume_restore last = { .id = STR("1"),
		                       .state = STR("failed"),
		                       .from_backup = true,
		                       .backup = STR("first"),
		                       .interrupted = true };

	open_datacenter();
	snapshot_put(f.now_ns);
	schedule_set("bucket");
	backup_store("bucket", "first", true);
	backup_read("bucket", "first", NULL);
	put(STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &last);
	CHECK_STR(newest_copy().ref, "first");
	last.interrupted = false;
	put(STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &last);
	CHECK_STR(newest_copy().ref, "data@old");
	backup_store("bucket", "second", true);
	backup_read("bucket", "second", NULL);
	CHECK_STR(newest_copy().ref, "second");
	close_datacenter();
}

static void schedule_move(const char *repository, const char *from, const char *secret)
{
	backup_send("scheduled", repository,
	            (struct backup_step){ .former = { str_of(from), .secret = str_of(secret) } });
}

TEST(the_former_providers_backup_counts_until_the_new_one_has_any)
{
	open_datacenter();
	schedule_set("first");
	backup_store("first", "old", true);
	backup_read("first", "old", NULL);
	schedule_move("second", "s3://first", "1");
	CHECK_STR(newest_copy().ref, "old");
	backup_store("second", "bad", true);
	backup_read("second", "bad", "a file is missing");
	CHECK_STR(newest_copy().ref, "old");
	schedule_move("third", "s3://second", "2");
	backup_store("third", "new", true);
	CHECK_STR(newest_copy().ref, "old");
	backup_read("third", "new", NULL);
	CHECK_STR(newest_copy().ref, "new");

	schedule_move("", "s3://third", "3");
	CHECK(newest_copy().manual);
	CHECK_STR(newest_copy().place, "s3://third");
	close_datacenter();
}

/* The steps of the driver, for the restore that has just begun. */
static void restore_finish(void)
{
	static const char *const actions[] = { "switch", "release", "end" };
	struct volume_restore r = { 0 };

	fixture_get(&f, STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &r);
	f.node = data.node;
	for (size_t i = 0; i < sizeof actions / sizeof *actions; i++, f.now_ns += NS_PER_SECOND)
		REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
		               { data.name, r.id, .action = str_of(actions[i]) }),
		           f.e);
}

static void restore_from(const char *snapshot)
{
	f.now_ns += NS_PER_MINUTE;
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = data.name, .snapshot = str_of(snapshot) }),
	           f.e);
	restore_finish();
}

static void restore_undo(void)
{
	struct removed_volumes all = { 0 };
	auto_view t = { 0 };

	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(view_list(&t, &f.a, STR(KEY_REMOVED "/"), removed_volume_fields, sizeof *all.v,
	                     &all, &f.e),
	           f.e);
	view_end(&t);
	removed_volumes_sort_newest(&all);
	REQUIRE_OK(RUN(&f, CMD_VOLUME_UNDELETE, removed_request,
	               { .ref = data.name, .replace = true, .ids = { &all.v[0].id, 1 } }),
	           f.e);
	restore_finish();
}

TEST(files_that_an_undelete_puts_back_have_their_snapshots_and_no_others)
{
	int64_t taken_ns;

	open_datacenter();
	schedule_set("bucket");
	backup_store("bucket", "older", true);
	backup_read("bucket", "older", NULL);
	snapshot_put(taken_ns = f.now_ns);
	restore_from("other@gone");
	CHECK_STR(newest_copy().ref, "older");
	restore_undo();
	CHECK_STR(newest_copy().ref, "data@old");
	CHECK_INT(newest_copy().time_ns, taken_ns);
	restore_undo();
	CHECK_STR(newest_copy().ref, "older");
	close_datacenter();
}

static void remove_and_undelete(void)
{
	REQUIRE_OK(RUN(&f, CMD_VOLUME_REMOVE, by_name, { data.name }), f.e);
	restore_undo();
	data = (struct volume){ 0 };
	fixture_get(&f, STR(KEY_VOLUME "/alice/data"), volume_fields, &data);
}

TEST(undeleted_files_keep_the_snapshot_that_they_were_restored_from)
{
	open_datacenter();
	snapshot_put_as("good", f.now_ns);
	snapshot_put_as("discarded", f.now_ns);
	restore_from("data@good");
	for (int round = 0; round < 2; round++) {
		remove_and_undelete();
		CHECK_STR(newest_copy().ref, "data@good");
	}
	restore_from("data@discarded");
	restore_undo();
	CHECK_STR(newest_copy().ref, "data@good");
	close_datacenter();
}

/* A set of files is modelled by the snapshots from which it descends, one bit for each. */
TEST(a_restore_whose_node_is_lost_after_the_switch_is_completed_by_the_next)
{
	struct volume_restore r = { 0 };

	open_datacenter();
	snapshot_put(f.now_ns);
	f.now_ns += NS_PER_MINUTE;
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = data.name, .snapshot = STR("data@old") }),
	           f.e);
	f.now_ns += NS_PER_MINUTE;
	snapshot_put_as("before-restore", f.now_ns);
	CHECK_STR(newest_copy().ref, "data@before-restore");

	f.now_ns += NS_PER_MINUTE;
	fixture_get(&f, STR(KEY_RESTORE "/alice/data"), volume_restore_fields, &r);
	f.node = data.node;
	REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
	               { data.name, r.id, .action = STR("switch") }),
	           f.e);
	f.node = STR("node1");
	lose_home();
	CHECK_STR(newest_copy().ref, "data@old");
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = data.name, .source = data.node, .failover = true }),
	           f.e);
	CHECK_STR(newest_copy().ref, "data@old");
	close_datacenter();
}

TEST(the_newest_copy_is_never_of_discarded_files)
{
	uint64_t present = 0, aside = 0, saved[48];
	unsigned count = 0;

	open_datacenter();
	while (count < sizeof saved / sizeof *saved) {
		unsigned event = count ? test_rand() % 4 : 0,
			 chosen = count ? test_rand() % count : 0;
		uint64_t before = present;
		int64_t number;

		if (event == 0) {
			snapshot_put_as(arena_printf(&f.a, "%u", count).p, f.now_ns);
			present |= 1ULL << count;
			saved[count++] = present;
		} else if (event == 1) {
			restore_from(arena_printf(&f.a, "data@%u", chosen).p);
			present = saved[chosen];
			aside = before;
		} else if (event == 2 && aside) {
			restore_undo();
			present = aside;
			aside = before;
		} else {
			remove_and_undelete();
		}
		if (str_to_i64(str_drop(newest_copy().ref, strlen("data@")), &number))
			REQUIRE(present >> number & 1);
		else
			REQUIRE(event > 1); /* only a second undelete forgets snapshots */
	}
	close_datacenter();
}

TEST(a_restore_is_taken_neither_for_a_new_snapshot_nor_for_a_failed_one)
{
	struct snapshot_plan report = { .volume = STR("data"), .turn.error = STR("overtaken") };
	struct volume_copy copy;

	open_datacenter();
	REQUIRE_OK(
		RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .default_snapshot = STR("5m") }),
		f.e);
	snapshot_put(report.turn.current.ns = f.now_ns);
	restore_from("data@old");
	copy = newest_copy();
	CHECK(str_contains(volume_copy_describe(&f.a, &copy), "data@old that was restored on"));
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &report, NULL,
	                       NULL),
	           f.e);
	CHECK(!is_listed("overtaken"));
	close_datacenter();
}

TEST(restored_files_that_equal_an_earlier_snapshot_have_it_as_their_copy)
{
	struct snapshot_plan report = { .volume = STR("data"), .turn.snapshot = STR("old") };

	open_datacenter();
	snapshot_put(f.now_ns);
	restore_from("other@gone");
	CHECK_INT(newest_copy().kind, VOLUME_COPY_NONE);
	report.turn.current.ns = f.now_ns;
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &report, NULL,
	                       NULL),
	           f.e);
	CHECK_STR(newest_copy().ref, "data@old");
	close_datacenter();
}

TEST(an_undeleted_volume_has_the_copies_from_before_its_removal)
{
	open_datacenter();
	snapshot_put(f.now_ns);
	schedule_set("bucket");
	backup_store("bucket", "before", true);
	backup_read("bucket", "before", NULL);
	data.past = (struct volume_past){
		data.created.ns, data.created, { f.now_ns }, { f.now_ns + NS_PER_HOUR }
	};
	data.created = data.past.returned;
	CHECK_STR(newest_copy().ref, "before");
	backup_store("bucket", "without-it", false);
	CHECK_STR(newest_copy().ref, "data@old");
	close_datacenter();
}

TEST(an_anonymous_volume_lasts_if_a_service_names_it)
{
	struct mount_point mount = { STR("volume"), .name = STR("data") };
	struct task_template template = { .container.mounts = { &mount, 1 } };
	struct node_update q = { .id = STR("node2"), .force = true, .step = REMOVAL_FINISH };

	open_datacenter();
	data.anonymous = true;
	put(STR(KEY_VOLUME "/alice/data"), volume_fields, &data);
	put(STR(KEY_TASK_TEMPLATE "/alice/1/a"), task_template_fields, &template);
	lose_home();
	CHECK_ERR(fixture_run(&f, CMD_NODE_REMOVE, node_update_fields, &q, NULL, NULL), f.e,
	          "volume data of account alice is still on node");
	close_datacenter();
}

TEST(an_upgraded_data_center_is_told_how_to_get_default_snapshots)
{
	open_datacenter();
	fixture_put(&f, STR(KEY_DEFAULT_SNAPSHOT), NULL, NULL);
	CHECK(is_listed("`triton datacenter set default-snapshot 5m`"));
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings,
	               { .default_snapshot = STR("off") }),
	           f.e);
	CHECK(!is_listed("unprotected"));
	close_datacenter();
}

TEST(a_default_snapshot_that_is_late_or_has_failed_is_a_problem_at_once)
{
	struct snapshot_plan report = { .volume = STR("data") };

	open_datacenter();
	REQUIRE_OK(
		RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .default_snapshot = STR("5m") }),
		f.e);
	CHECK(is_listed("its default snapshot is 119 minutes late"));
	f.node = data.node;
	report.turn.current.ns = f.now_ns;
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &report, NULL,
	                       NULL),
	           f.e);
	CHECK(!is_listed("default snapshot"));
	report.turn.error = STR("no room");
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &report, NULL,
	                       NULL),
	           f.e);
	CHECK(is_listed("its last default snapshot failed: no room"));
	close_datacenter();
}

TEST(each_set_of_lost_writes_is_named)
{
	open_datacenter();
	leave_files("node1", "aaaaaaaaaaaa", REASON_LOST);
	leave_files("node3", "bbbbbbbbbbbb", REASON_LOST);
	CHECK(is_listed("undelete aaaaaaaaaaaa") && is_listed("undelete bbbbbbbbbbbb"));
	close_datacenter();
}

TEST(a_build_step_that_was_in_no_backup_is_not_short_of_copies)
{
	struct image step = { .id = STR("sha256:1"),
		              .account = STR("alice"),
		              .restored_on = STR("node1") };
	struct image_census census;
	struct view_txn t = { 0 };

	open_datacenter();
	put(STR(KEY_IMAGE "/alice/sha256:1"), image_fields, &step);
	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(image_census_take(&t, &f.a, &census, &f.e), f.e);
	CHECK_INT(census.images.n, 2);
	CHECK_INT(image_census_short(&census), 1); /* the one that has a tag */
	view_end(&t);
	close_datacenter();
}
