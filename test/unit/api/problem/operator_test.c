/* What an operator is told to type when nodes are missing, and during a restore. */
#include "unit/api/problem/reader.h"

#include "base/clock.h"
#include "model/node/failover.h"
#include "model/node/group.h"
#include "model/node/node_ssh.h"
#include "model/object/object.h"
#include "object/disk.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct view *view;
static struct status dc;
static struct str service_id;

static void put(struct str key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key, fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

/* One letter for each node: m for a manager, w for a worker. Node N has the address NETWORK.N. */
static void open_datacenter(const char *roles, const char *network)
{
	fixture_open(&f);
	f.now_ns = clock_wall_ns() - 10 * NS_PER_MINUTE;
	dc = (struct status){ .quorum = true };
	for (int i = 1; roles[i - 1]; i++) {
		struct node n = { .cpus = 8, .memory = 8LL << 30, .records = triton_records };

		f.node = n.id = n.name = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
		n.server = i;
		n.worker = roles[i - 1] == 'w';
		n.address = arena_printf(&f.a, "%s.%d:2377", network, i);
		put(key_make(&f.a, KEY_NODE, n.id), node_fields, &n);
		ARENA_APPEND(
			&f.a, &dc.nodes,
			(struct node_status){ n.id, n.name, .state = STR("up"), .server = i,
		                              .role = str_of(n.worker ? "worker" : "manager") });
	}
	f.node = STR("node1");
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings,
	               { .default_snapshot = STR("off") }),
	           f.e);
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
}

static const char *listed(void)
{
	return reader_all_problems(view, &f.a, &dc);
}

#define CHECK_LISTED(part) CHECK_STR(strstr(listed(), part) ? (part) : listed(), part)

static void label_as_install_does(void)
{
	for (size_t i = 0; i < dc.nodes.n; i++) {
		struct node_update q = { .id = dc.nodes.v[i].id };

		pairs_add(&f.a, &q.labels, STR(LABEL_SSH), arena_printf(&f.a, "root@h%zu", i + 1));
		REQUIRE_OK(fixture_run(&f, CMD_NODE_UPDATE, node_update_fields, &q, NULL, NULL),
		           f.e);
	}
}

static void service_step(void)
{
	f.now_ns += 11 * NS_PER_SECOND;
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { service_id }), f.e);
}

static void service_create(void)
{
	struct service_put q = {
		.spec = { .name = STR("web"), .replicas = 1, .template = STR("one") },
		.template.container = { .image_id = f.image_id, .config.image = STR("shop") },
	};
	struct by_id done = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &q, by_id_fields, &done),
	           f.e);
	service_id = done.id;
}

static struct task only_task(void)
{
	struct service s = { 0 };
	struct tasks all;

	REQUIRE(fixture_get(&f, service_key(&f.a, f.account, service_id), service_fields, &s));
	all = reader_tasks(view, &f.a, s);
	REQUIRE(all.n == 1);
	return all.v[0];
}

/* --- nodes --- */

TEST(a_lost_node_is_removed_by_install_only_where_that_knows_the_way)
{
	open_datacenter("mmmww", "10.0.0");
	CHECK_STR(listed(), "");
	dc.nodes.v[1].state = STR("lost");
	CHECK_LISTED("node node2: it is lost; bring it back, or run `triton node remove node2` if");
	label_as_install_does();
	CHECK_LISTED("run `triton install --remove node2 root@h1 root@h3 root@h4` if");
}

TEST(two_lost_nodes_are_removed_by_one_command)
{
	open_datacenter("mmm", "10.0.0");
	dc.nodes.v[0].state = dc.nodes.v[1].state = STR("lost");
	label_as_install_does();
	CHECK_LISTED("run `triton install --remove node1,node2 root@h3` if all of those are gone");
	CHECK(!strstr(listed(), "--remove node1 ") && !strstr(listed(), "--remove node2 "));
}

TEST(a_full_disk_is_one_problem_however_many_logs_it_costs)
{
	struct task t;

	open_datacenter("m", "10.0.0");
	service_create();
	fixture_started(&f, only_task().container);
	t = only_task();
	t.log_error = STR("node node1 cannot store a copy: " BLOB_DISK_FULL);
	put(task_key(&f.a, t.account, t.service, t.id), task_fields, &t);
	CHECK_LISTED("an operator must make room there");
	dc.nodes.v[0].disk = 1 << 30;
	CHECK_LISTED("`triton node df node1`");
	CHECK(!strstr(listed(), "its logs are not kept"));
}

TEST(an_image_is_without_content_once_its_last_node_is_removed)
{
	struct str key, name;

	open_datacenter("mmm", "10.0.0");
	key = key_make(&f.a, KEY_IMAGE, f.account, f.image_id);
	name = str_drop(key, strlen(KEY_IMAGE "/"));
	for (size_t i = 1; i < 3; i++) {
		f.node = dc.nodes.v[i].id;
		REQUIRE_OK(RUN(&f, CMD_IMAGE_HOLDINGS, image_holdings, { .added = { &name, 1 } }),
		           f.e);
	}
	f.node = STR("node1");
	for (size_t i = 1; i < 3; i++) {
		struct image image = { 0 };

		REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = dc.nodes.v[i].id }), f.e);
		REQUIRE(fixture_get(&f, key, image_fields, &image));
		CHECK_INT(image.restored_on.n > 0, i == 2);
	}
	CHECK_INT(fixture_count(&f, KEY_IMAGE_COPY "/"), 0);
}

TEST(without_a_quorum_the_silent_managers_are_removed_together)
{
	open_datacenter("mmmw", "10.0.0");
	dc.quorum = false;
	dc.nodes.v[0].state = STR("lost");
	dc.nodes.v[1].state = STR("unreachable");
	CHECK_LISTED("node node1: there is no quorum; bring it back, or see `triton help recover`");
	label_as_install_does();
	CHECK_LISTED("node node2: there is no quorum; bring it back, or run "
	             "`triton install --remove node1,node2 root@h3 root@h4`");
	CHECK(!strstr(listed(), "--remove node1 "));
}

TEST(without_a_quorum_the_services_on_silent_nodes_are_listed)
{
	open_datacenter("mmm", "10.0.0");
	service_create();
	f.node = only_task().node;
	fixture_started(&f, only_task().container);
	service_step();
	CHECK_STR(listed(), "");
	dc.quorum = false;
	for (size_t i = 0; i < dc.nodes.n; i++)
		if (str_eq(dc.nodes.v[i].id, f.node))
			dc.nodes.v[i].state = STR("unreachable");
	CHECK_LISTED("service web: 0 of 1 tasks run: the rest are on nodes that do not answer");
}

TEST(one_voter_among_three_nodes_is_a_problem)
{
	open_datacenter("mww", "10.0.0");
	CHECK_LISTED("run `triton node promote node2` and `triton node promote node3`");
	dc.nodes.v[2].group = STR("tenants"); /* a manager has the keys of all groups */
	CHECK_STR(listed(), "");
	dc.nodes.n = 2;
	CHECK_STR(listed(), "");
}

TEST(links_in_clear_text_are_a_problem_on_a_public_network)
{
	open_datacenter("mm", "198.51.100");
	dc.encryption = STR("off");
	CHECK_LISTED("run `triton datacenter set encryption on`");
	dc.encryption = STR("on");
	CHECK_STR(listed(), "");
}

TEST(links_in_clear_text_are_no_problem_on_a_private_network)
{
	open_datacenter("mm", "10.0.0");
	dc.encryption = STR("off");
	CHECK_STR(listed(), "");
}

/* --- backups and restores --- */

TEST(a_backup_whose_lease_has_run_out_is_reported_as_broken_off)
{
	struct backup_run run = { .expires.ns = clock_wall_ns() + NS_PER_HOUR };

	open_datacenter("m", "10.0.0");
	dc.backup = (struct backup_status){ .runs = { &run, 1 }, .unfinished = true };
	CHECK_STR(listed(), "");
	run.expires.ns = f.now_ns;
	CHECK_LISTED("the last one was broken off");
}

static void image_set_content(bool is_there)
{
	struct str key = key_make(&f.a, KEY_IMAGE, f.account, f.image_id);
	struct image image = { 0 };

	REQUIRE(fixture_get(&f, key, image_fields, &image));
	image.restored_on = is_there ? STR_NONE : STR("node1");
	put(key, image_fields, &image);
}

TEST(a_task_is_not_started_until_the_restore_has_brought_its_image)
{
	open_datacenter("m", "10.0.0");
	image_set_content(false);
	service_create();
	for (int i = 0; i < 10; i++)
		service_step();
	CHECK_INT(only_task().state, TASK_PENDING);
	CHECK_INT(fixture_count(&f, KEY_CONTAINER "/"), 0);
	CHECK_LISTED("No such image: shop: its content was not in the backup");
	image_set_content(true);
	service_step();
	CHECK_INT(fixture_count(&f, KEY_CONTAINER "/"), 1);
}

TEST(during_a_restore_no_remedy_gives_up_what_it_will_bring_back)
{
	open_datacenter("m", "10.0.0");
	image_set_content(false);
	service_create();
	service_step();
	dc.storage.lost = 3;
	CHECK_LISTED("`triton storage prune`");
	dc.backup.restoring = STR("20990101");
	put(STR(KEY_BACKUP), backup_status_fields, &dc.backup);
	CHECK_LISTED("its data is not restored yet");
	CHECK_LISTED("service web: it waits for the data of the backup");
	CHECK(!strstr(listed(), "prune") && !strstr(listed(), "build it again"));
}

TEST(a_restore_sends_no_alert_about_its_own_work)
{
	open_datacenter("mm", "10.0.0");
	image_set_content(false);
	service_create();
	service_step();
	CHECK(*reader_urgent_problems(view, &f.a, &dc));
	dc.nodes.v[1].server = 0;
	dc.nodes.v[1].state = STR("lost");
	dc.backup.restoring = STR("20990101");
	put(STR(KEY_BACKUP), backup_status_fields, &dc.backup);
	CHECK_LISTED("node node2: it is known only from the backup");
	CHECK_STR(reader_urgent_problems(view, &f.a, &dc), "");
}

TEST(a_node_that_was_drained_for_its_removal_is_a_problem_until_it_is_activated)
{
	struct pair label = { STR(LABEL_RETIRING), STR("true") };
	struct node_update q = { STR("node3"), .availability = STR("drain") };

	open_datacenter("mmm", "10.0.0");
	label_as_install_does();
	REQUIRE_OK(fixture_run(&f, CMD_NODE_UPDATE, node_update_fields, &q, NULL, NULL), f.e);
	CHECK(!strstr(listed(), "removal"));
	REQUIRE_OK(RUN(&f, CMD_NODE_UPDATE, node_update, { q.id, .labels = { &label, 1 } }), f.e);
	CHECK_LISTED("finish with `triton install --remove node3 root@h1 root@h2 root@h3`");
	REQUIRE_OK(RUN(&f, CMD_NODE_UPDATE, node_update, { q.id, .availability = STR("active") }),
	           f.e);
	REQUIRE_OK(fixture_run(&f, CMD_NODE_UPDATE, node_update_fields, &q, NULL, NULL), f.e);
	CHECK(!strstr(listed(), "removal"));
}

static void regroup(int cmd, const char *name, const char *group, bool settles)
{
	REQUIRE_OK(RUN(&f, cmd, group_change, { str_of(name), str_of(group), settles }), f.e);
}

TEST(an_account_runs_on_a_manager_until_its_last_container_has_left)
{
	struct container c;

	open_datacenter("mw", "10.0.0");
	regroup(CMD_NODE_GROUP, "node2", "shop", false);
	regroup(CMD_NODE_GROUP, "node2", "shop", true);
	CHECK_LISTED("account alice runs on a manager");
	REQUIRE_OK(fixture_create(&f, "", &c), f.e);
	regroup(CMD_ACCOUNT_GROUP, "alice", "shop", false);
	CHECK_LISTED("account alice runs on a manager");
	fixture_put(&f, key_make(&f.a, KEY_CONTAINER, c.account, c.id), container_fields, NULL);
	CHECK(!strstr(listed(), "runs on a manager"));
}

TEST(a_change_of_groups_names_the_copies_that_it_waits_for)
{
	struct blob_group g = { .id = STR("g"), .copies.wanted = 2, .blobs = 32 };
	const struct str key = STR(KEY_GROUP "/g");

	open_datacenter("mmw", "10.0.0");
	strs_add(&f.a, &g.copies.holders, STR("node2"));
	strs_add(&f.a, &g.copies.holders, STR("node3"));
	put(key, blob_group_fields, &g);
	regroup(CMD_NODE_GROUP, "node3", "shop", false);
	CHECK_LISTED("copies of objects are moving off node node3");
	strs_add(&f.a, &g.copies.holders, STR("node1"));
	put(key, blob_group_fields, &g);
	REQUIRE_OK(
		RUN(&f, CMD_NODE_STATE, node_update, { .id = STR("node2"), .state = STR("lost") }),
		f.e);
	CHECK_LISTED("copies of objects cannot leave node node3 while node node2 is lost");
}
