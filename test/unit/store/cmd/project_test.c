/* The limit of projects, and records that are damaged or too large. */
#include "unit/store/fixture.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/account/rbac.h"
#include "model/node/failover.h"
#include "model/object/object.h"
#include "model/project/deploy.h"
#include "model/project/operation.h"
#include "model/project/project.h"
#include "model/volume/binds.h"
#include "model/volume/removed_volume.h"
#include "object/tree.h"

static struct fixture f;

static void begin(void)
{
	fixture_open(&f);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"), .name = STR("n1"), .records = triton_records }),
	           f.e);
}

static int lock(const char *project)
{
	return RUN(&f, CMD_PROJECT_LOCK, project_lock,
	           { str_of(project), STR("me"), .waits = true });
}

static struct str key_of(int number)
{
	return project_key(&f.a, STR("alice"), arena_printf(&f.a, "p%d", number));
}

/* Each runs a release, but for the one whose services have been removed. */
static void projects_store(int retired)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (int i = 0; i < PROJECTS_PER_ACCOUNT; i++) {
		const struct project_record p = { STR("alice"), arena_printf(&f.a, "p%d", i),
			                          .current = i != retired };

		REQUIRE_OK(txn_put(&t, key_of(i), project_record_fields, &p, &f.e), f.e);
	}
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

TEST(project_beyond_the_limit_displaces_only_one_that_has_nothing)
{
	begin();
	projects_store(7);
	REQUIRE_OK(lock("new"), f.e);
	CHECK(!fixture_has(&f, key_of(7)));
	CHECK_ERR(lock("newer"), f.e, "has 1000 projects, which is the limit");
	CHECK_INT(fixture_count(&f, KEY_PROJECT "/"), PROJECTS_PER_ACCOUNT);
	fixture_close(&f);
}

TEST(project_whose_record_is_damaged_is_not_taken_for_a_new_one)
{
	struct txn t;

	begin();
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put_raw(&t, key_of(1), STR("\xff\xff\xff"), &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	CHECK_ERR(lock("p1"), f.e, "the record of project p1");
	CHECK_ERR(RUN(&f, CMD_PROJECT_REMOVE, project_remove, { STR("p1"), .holder = STR("me") }),
	          f.e, "the record of project p1");
	CHECK(fixture_has(&f, key_of(1)));
	REQUIRE_OK(lock("p2"), f.e);
	fixture_close(&f);
}

TEST(project_whose_specs_are_too_large_begins_no_deploy)
{
	struct raw goal;

	begin();
	goal.json = arena_printf(&f.a, "\"%*s\"", RELEASE_SPECS_MAX, "");
	REQUIRE_OK(lock("p1"), f.e);
	CHECK_ERR(
		RUN(&f, CMD_OPERATION_BEGIN, operation_begin,
	            { STR("p1"), STR("me"), STR("deploy"), .request = { { .goal = goal }, 1000 } }),
		f.e, "at most 1000 KiB of specs");
	CHECK_INT(fixture_count(&f, KEY_OPERATION "/"), 0);
	fixture_close(&f);
}

TEST(project_folder_is_a_second_name_of_its_files_and_of_nothing_else)
{
	struct pair folder = { STR("shop"), STR("/home/ann/shop") };
	const struct pairs all = { &folder, 1 };
	auto_arena a = ARENA_INIT;

	CHECK_STR(tree_path_resolve(&a, &all, folder.val), "/deploy/shop/files");
	CHECK_STR(tree_path_resolve(&a, &all, STR("/home/ann/shop/db")), "/deploy/shop/files/db");
	CHECK_STR(tree_path_resolve(&a, &all, STR("/home/ann/shop2")), "/home/ann/shop2");
	CHECK_STR(tree_path_resolve(&a, &all, STR("/home/ann")), "/home/ann");
}

TEST(project_takes_no_folder_that_is_unclean_or_of_another_project)
{
	const struct project_record other = { STR("alice"), STR("p2"), .has_volume = true,
		                              .folder = STR("/srv/blog") };
	struct str rest = STR("/ srv /a/ //a /a/../b /deploy /deploy/p2 /srv /srv/blog/sub"), path;
	struct txn t;

	begin();
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key_of(2), project_record_fields, &other, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	REQUIRE_OK(lock("p1"), f.e);
	while (str_next(&rest, ' ', &path))
		CHECK_ERR(RUN(&f, CMD_PROJECT_VOLUME_ENSURE, project_volume_ensure,
		              { STR("p1"), STR("me"), .folder = path }),
		          f.e, "the folder cannot move");
	fixture_close(&f);
}

TEST(project_knows_a_deploy_that_overlaps_a_backup)
{
	struct release_period periods[] = { { 1, .since.ns = 20, .began.ns = 10 },
		                            { 2, .since.ns = 60, .began.ns = 50 } };
	const struct project_record p = { .periods = { periods, 2 } };

	CHECK_INT(release_deployed_during(&p, 30, 40), 0);
	CHECK_INT(release_deployed_during(&p, 30, 55), 2);
	CHECK_INT(release_deployed_during(&p, 55, 70), 2);
	CHECK_INT(release_deployed_during(&p, 65, 70), 0);
	CHECK_INT(release_current_at(&p, 55), 1);
	CHECK_INT(release_current_at(&p, 65), 2);
}

static void record_store(struct str key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key, fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

/* A new volume of the project p1, in place of any other with its name. */
static void data_create(void)
{
	struct pair label = { STR(LABEL_STACK), STR("p1") };

	record_store(key_make(&f.a, KEY_VOLUME, STR("alice"), STR("data")), volume_fields,
	             &(struct volume){ STR("data"), STR("alice"), STR("node1"),
	                               .labels = { &label, 1 }, .created.ns = f.now_ns += 1000 });
}

static void data_snapshot(struct str label)
{
	REQUIRE_OK(RUN(&f, CMD_OBJECT_PUT, object_change,
	               { .path = key_join(&f.a, STR("/alice/stor/volume-snapshots/data/"), label),
	                 .object = { .md5 = STR("0123456789abcdef"), .copies = 1 },
	                 .parents = true }),
	           f.e);
}

/* p1 has its volume and no service, and lists one snapshot. */
static void saved_project_begin(struct str label)
{
	struct str volume = STR("data");
	struct project_snapshot listed = { label, .volumes = { &volume, 1 } };

	begin();
	data_create();
	data_snapshot(label);
	record_store(key_of(1), project_record_fields,
	             &(struct project_record){ STR("alice"), STR("p1"), .current = 1,
	                                       .snapshots = { &listed, 1 } });
}

static int copy_as(struct str user, const char *label)
{
	struct pair volume = { STR("p2_data"), STR("data") };
	const struct project_copy q = {
		STR("p2"), STR("me"), { STR("p1"), .snapshot = str_of(label) }, { &volume, 1 }
	};

	return RUN(&f, CMD_AS_USER, user_command,
	           { CMD_PROJECT_COPY, rec_encode_arena(&f.a, project_copy_fields, &q),
	             .user = user });
}

static struct str lost_writes_leave(const char *volume, const char *id)
{
	struct pair label = { STR(LABEL_STACK), STR("p1") };
	const struct removed_volume it = {
		STR("node1"),
		str_of(id),
		STR(REASON_LOST),
		{ str_of(volume), STR("alice"), STR("node1"), .labels = { &label, 1 } },
		.label = STR(LOST_WRITES_LABEL "1"),
		.unsaved = true,
		.set_aside.ns = 1,
	};

	record_store(removed_volume_key(&f.a, &it), removed_volume_fields, &it);
	return removed_volume_key(&f.a, &it);
}

TEST(project_rescue_is_not_offered_again_for_a_volume_that_it_has_left)
{
	struct pair volume = { STR("p2_data"), STR("data") };
	struct removed_volume left = { 0 };
	struct str key;

	saved_project_begin(STR("listed"));
	lost_writes_leave("data", "aaaaaaaaaaaa");
	key = lost_writes_leave("unmounted", "bbbbbbbbbbbb");
	REQUIRE_OK(lock("p2"), f.e);
	REQUIRE_OK(RUN(&f, CMD_PROJECT_COPY, project_copy,
	               { STR("p2"),
	                 STR("me"),
	                 { STR("p1"), .snapshot = STR(LOST_WRITES_LABEL "1") },
	                 { &volume, 1 } }),
	           f.e);
	REQUIRE(fixture_get(&f, key, removed_volume_fields, &left));
	CHECK(left.unsaved && !left.label.n);
	fixture_close(&f);
}

TEST(project_copy_takes_only_the_snapshots_of_its_source)
{
	const struct rbac_change ci = { .kind = STR(KEY_USER), .name = STR("ci") };
	struct rbac_entry user = { 0 };

	saved_project_begin(STR("listed"));
	REQUIRE_OK(fixture_run(&f, CMD_RBAC_PUT, rbac_change_fields, &ci, rbac_entry_fields, &user),
	           f.e);
	REQUIRE_OK(lock("p2"), f.e);
	data_snapshot(STR("unlisted"));
	CHECK_ERR(copy_as(STR_NONE, "unlisted"), f.e, "p1 has no snapshot data@unlisted");
	data_snapshot(STR(COPY_SNAPSHOT "20270101000000000"));
	data_create();
	CHECK_ERR(copy_as(user.id, "listed"), f.e, "has been removed since");
	CHECK_ERR(copy_as(user.id, COPY_SNAPSHOT "20270101000000000"), f.e,
	          "has been removed since");
	fixture_close(&f);
}

static struct str pinned_tag_add(const char *repository)
{
	struct str digits = str_head(str_drop(f.image_id, strlen("sha256:")), PINNED_DIGITS);
	struct str ref = arena_printf(&f.a, "%s:" PINNED_TAG "%.*s", repository, STR_ARG(digits));

	REQUIRE_OK(RUN(&f, CMD_IMAGE_TAG, image_tag, { .ref = ref, .image_id = f.image_id }), f.e);
	return key_make(&f.a, KEY_IMAGE_TAG, STR("alice"), ref);
}

TEST(project_removes_no_image_name_of_a_project_with_a_longer_name)
{
	struct pair label = { STR(LABEL_DEPLOY_SERVICE), STR("web") };
	struct release_service web = { .spec.labels = { &label, 1 } };
	struct str claimed[] = { STR("api-web"), STR("api-own") }, others, own;

	begin();
	others = pinned_tag_add("p1-api-web");
	own = pinned_tag_add("p1-api-own");
	record_store(release_key(&f.a, STR("alice"), STR("p1-api"), 1), release_record_fields,
	             &(struct release_record){ STR("p1-api"), 1, .services = { &web, 1 } });
	record_store(key_of(1), project_record_fields,
	             &(struct project_record){ STR("alice"), STR("p1"),
	                                       .former_services = { claimed, 2 } });
	REQUIRE_OK(lock("p1"), f.e);
	REQUIRE_OK(RUN(&f, CMD_PROJECT_REMOVE, project_remove, { STR("p1"), .holder = STR("me") }),
	           f.e);
	CHECK(fixture_has(&f, others));
	CHECK(!fixture_has(&f, own));
	fixture_close(&f);
}

TEST(project_lists_a_snapshot_for_as_long_as_its_data_is_there)
{
	const struct str label = STR(DEPLOY_SNAPSHOT "20270101000000000");
	struct project_record p = { 0 };

	saved_project_begin(label);
	REQUIRE_OK(lock("p1"), f.e);
	for (int i = 1; i <= 2 * SNAPSHOTS_AUTOMATIC; i++) {
		REQUIRE(fixture_get(&f, key_of(1), project_record_fields, &p));
		p.current = 1; /* which a project without services loses */
		record_store(key_of(1), project_record_fields, &p);
		p = (struct project_record){ 0 };
		REQUIRE_OK(RUN(&f, CMD_PROJECT_SNAPSHOT, project_snapshot_set,
		               { STR("p1"), STR("me"),
		                 .label = arena_printf(&f.a, DEPLOY_SNAPSHOT "%017d", i) }),
		           f.e);
	}
	REQUIRE_OK(
		RUN(&f, CMD_PROJECT_LOCK, project_lock, { STR("p1"), STR("me"), .leaves = true }),
		f.e);
	REQUIRE(fixture_get(&f, key_of(1), project_record_fields, &p));
	REQUIRE(p.snapshots.n == SNAPSHOTS_AUTOMATIC);
	CHECK(str_eq(p.snapshots.v->label, label));
	fixture_close(&f);
}

TEST(project_copy_has_node_volumes_that_count_as_its_data)
{
	struct pair labels[] = { { STR(LABEL_STACK), STR("p2") }, { STR(LABEL_COPY), STR("p2") } };
	struct pair scope = { STR("scope"), STR("node") };
	struct mount_point cache = { .type = STR("volume"),
		                     .name = STR("cache"),
		                     .destination = STR("/c") };
	struct volume part = { 0 };

	begin();
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"),
	                 .name = STR("n1"),
	                 .cpus = 8,
	                 .memory = 8LL << 30,
	                 .disk = 800LL << 30,
	                 .records = triton_records }),
	           f.e);
	record_store(key_make(&f.a, KEY_VOLUME, STR("alice"), cache.name), volume_fields,
	             &(struct volume){ cache.name, STR("alice"), .labels = { labels, 2 },
	                               .options = { &scope, 1 } });
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_CREATE, container_create,
	               { .c = { .image_id = f.image_id,
	                        .host.network_mode = STR("none"),
	                        .mounts = { &cache, 1 } } }),
	           f.e);
	REQUIRE(fixture_get(&f, key_make(&f.a, KEY_VOLUME, STR("alice"), STR("cache.n1")),
	                    volume_fields, &part));
	CHECK(volume_is_of_copy(&part));
	CHECK(!volume_project(&part).n);
	fixture_close(&f);
}

/* Removes p1, whose release has a service, with its volume. */
static void released_project_remove(void)
{
	struct release_service web = { STR("p1_web"), .spec.json.json = STR("\"TOKEN=live\"") };
	struct str volume = STR("data");

	record_store(release_key(&f.a, STR("alice"), STR("p1"), 1), release_record_fields,
	             &(struct release_record){ STR("p1"), 1, .services = { &web, 1 } });
	record_store(key_of(1), project_record_fields,
	             &(struct project_record){ STR("alice"), STR("p1"), STR(""),
	                                       .lock_holder = STR("me"),
	                                       .lock_renewed.ns = f.now_ns, .current = 1 });
	REQUIRE_OK(RUN(&f, CMD_PROJECT_REMOVE, project_remove,
	               { STR("p1"), STR("me"), .volumes = { &volume, 1 } }),
	           f.e);
}

static size_t former_services(void)
{
	struct release_record former = { 0 };

	fixture_get(&f, release_key(&f.a, STR("alice"), STR("p1"), RELEASE_FORMER),
	            release_record_fields, &former);
	return former.services.n;
}

TEST(project_that_is_removed_keeps_its_variables_only_while_that_can_be_undone)
{
	struct removed_volume kept = { 0 };
	struct strs keys;
	struct txn t;

	begin();
	data_create();
	released_project_remove();
	CHECK_INT(former_services(), 1);

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&t, &f.a, STR(KEY_REMOVED "/"), 1, &keys, &f.e), f.e);
	txn_abort(&t);
	REQUIRE(keys.n && fixture_get(&f, keys.v[0], removed_volume_fields, &kept));
	REQUIRE_OK(RUN(&f, CMD_VOLUME_PURGE, removed_request, { .ids = { &kept.id, 1 } }), f.e);
	CHECK_INT(former_services(), 0);

	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .keep_removed = STR("off") }),
	           f.e);
	data_create();
	released_project_remove();
	CHECK_INT(former_services(), 0);
	fixture_close(&f);
}
