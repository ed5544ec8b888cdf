/* Which commands leave a loss record, and what an account reads of them. */
#include "model/account/loss.h"
#include "model/account/suspension.h"

#include "base/clock.h"
#include "model/node/node_removal.h"
#include "model/node/shutdown.h"
#include "model/volume/removed_volume.h"
#include "unit/api/problem/reader.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct view *view;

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
	f.now_ns = clock_wall_ns() - NS_PER_MINUTE; /* each command advances it */
	for (int i = 3; i >= 1; i--) {
		struct node n = { .cpus = 8,
			          .memory = 800LL << 30,
			          .disk = 1LL << 50,
			          .records = triton_records };

		f.node = n.id = n.name = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
		REQUIRE(fixture_get(&f, key_make(&f.a, KEY_NODE, n.id), node_fields, &n));
		n.server = i;
		put(key_make(&f.a, KEY_NODE, n.id), node_fields, &n);
	}
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
}

static void close_datacenter(void)
{
	view_close(view);
	fixture_close(&f);
}

static struct str losses(void)
{
	return str_of(reader_losses(view, &f.a, STR("alice")));
}

static struct container run_on(const char *node, const char *name, const char *policy)
{
	struct container_create q = { .name = str_of(name),
		                      .c = { .image_id = f.image_id,
		                             .config.image = STR("busybox"),
		                             .host.restart_policy.name = str_of(policy) } };
	struct container c = { 0 };

	pairs_add(&f.a, &q.c.config.labels, STR("com.docker.swarm.constraints"),
	          arena_printf(&f.a, "[\"node==~%s\"]", node));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE(str_is(c.node, node));
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
	f.node = STR_NONE;
	return c;
}

static struct volume volume_on(const char *node, const char *name)
{
	struct volume v = { str_of(name), f.account, str_of(node), .created.ns = f.now_ns };

	put(key_make(&f.a, KEY_VOLUME, v.account, v.name), volume_fields, &v);
	return v;
}

static void state_set(const char *node, const char *state)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update,
	               { .id = str_of(node), .state = str_of(state) }),
	           f.e);
}

static int reschedule(const struct container *c)
{
	return RUN(&f, CMD_CONTAINER_MOVE, container_move,
	           { .id = c->id, .account = c->account, .node = c->node, .lost = true });
}

static void node_remove(const char *node)
{
	const struct node_update q = { .id = str_of(node), .force = true };
	struct removal progress;

	f.account = STR(OPERATOR_ACCOUNT);
	f.operator_ = true;
	do {
		progress = (struct removal){ 0 };
		REQUIRE_OK(fixture_run(&f, CMD_NODE_REMOVE, node_update_fields, &q, removal_fields,
		                       &progress),
		           f.e);
	} while (progress.more);
	f.account = STR("alice");
	f.operator_ = false;
}

/* The driver's steps, for a restore from a snapshot that is an hour old. */
static void restore(const char *volume)
{
	static const char *const actions[] = { "switch", "release", "end" };
	const struct volume_restore q = { .volume = str_of(volume),
		                          .snapshot = STR("data@old"),
		                          .taken.ns = f.now_ns - NS_PER_HOUR + NS_PER_SECOND };
	struct volume_restore r = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &q,
	                       volume_restore_fields, &r),
	           f.e);
	f.actor = STR_NONE;
	f.node = r.target;
	for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
		REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
		               { r.volume, r.id, .action = str_of(actions[i]) }),
		           f.e);
	f.node = STR_NONE;
}

static void object_put(const char *name, const char *blob, struct strs holders)
{
	const struct object_change q = { .path = arena_printf(&f.a, "/alice/stor/%s", name),
		                         .object = { .blob = str_of(blob),
		                                     .size = 5000,
		                                     .md5 = STR("0123456789abcdef"),
		                                     .copies = (int64_t)holders.n },
		                         .holders = holders };

	REQUIRE_OK(fixture_run(&f, CMD_OBJECT_PUT, object_change_fields, &q, NULL, NULL), f.e);
}

TEST(what_an_account_orders_is_no_loss_and_what_an_operator_orders_is)
{
	open_datacenter();
	for (int by_operator = 0; by_operator <= 1; by_operator++) {
		struct container c = run_on("node2", by_operator ? "web" : "own", "always");
		const struct str actor = by_operator ? STR("boss") : STR_NONE;

		volume_on("node2", "data");
		object_put("file",
		           by_operator ? "aaaaaaaaaaaaaaaaaaaaaaaa" : "bbbbbbbbbbbbbbbbbbbbbbbb",
		           (struct strs){ &c.node, 1 });
		CHECK_STR(losses(), "");
		f.actor = actor;
		restore("data");
		f.actor = actor;
		REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = c.id }), f.e);
		CHECK_INT(
			str_contains(losses(), "stopped it. To start it again: `docker start web`"),
			by_operator);
		REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { c.id, .force = true }),
		           f.e);
		REQUIRE_OK(RUN(&f, CMD_VOLUME_REMOVE, by_name, { STR("data") }), f.e);
		REQUIRE_OK(RUN(&f, CMD_OBJECT_REMOVE, object_change,
		               { .path = STR("/alice/stor/file") }),
		           f.e);
		f.actor = STR_NONE;
	}
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 5);
	CHECK(str_contains(losses(),
	                   "volume data rolled-back: the operator boss replaced its files"));
	CHECK(str_contains(losses(), "container web stopped: the operator boss stopped it\n"));
	CHECK(str_contains(losses(),
	                   "container web deleted: the operator boss removed it with its files"));
	CHECK(str_contains(losses(), "removed it with all its files. For a limited time"));
	CHECK(str_contains(losses(), "object /alice/stor/file deleted"));
	close_datacenter();
}

TEST(a_container_that_a_reboot_ends_for_good_is_a_loss)
{
	open_datacenter();
	for (int i = 0; i < 4; i++) {
		struct container c = run_on("node2", arena_printf(&f.a, "c%d", i).p, "no");

		c = fixture_container(&f, c.id);
		c.host.auto_remove = i > 0;
		f.node = c.node;
		put(key_make(&f.a, KEY_CONTAINER, c.account, c.id), container_fields, &c);
		REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report,
		               { .id = c.id,
		                 .exited = true,
		                 .gen = c.gen,
		                 .interrupted = i % 2 == 0,
		                 .unseen = i == 3 }),
		           f.e);
	}
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 3);
	CHECK(str_contains(losses(), "container c0 stopped: it ended when node node2 went down"));
	CHECK(str_contains(losses(), "container c2 deleted: it ended when node node2 went down"));
	CHECK(str_contains(losses(), "container c3 deleted"));
	close_datacenter();
}

TEST(a_suspension_is_one_loss_however_much_it_stops)
{
	open_datacenter();
	run_on("node1", "web", "always");
	run_on("node2", "db", "always");
	f.account = STR(OPERATOR_ACCOUNT);
	f.operator_ = true;
	f.from_node = false;
	for (int step = 0; step < 2; step++)
		REQUIRE_OK(RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { .login = STR("alice") }),
		           f.e);
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 1);
	CHECK(str_contains(losses(), "account alice stopped: an operator suspended it"));
	close_datacenter();
}

TEST(a_removed_node_leaves_a_record_of_all_that_it_took)
{
	struct str nodes[] = { STR("node2"), STR("node3") };
	struct image built = { .id = STR("sha256:1"),
		               .account = STR("alice"),
		               .made_on = nodes[0] };
	const struct image_tag tag = { built.account, STR("app:1"), .image_id = built.id };

	open_datacenter();
	run_on("node2", "web", "no");
	run_on("node3", "elsewhere", "no");
	volume_on("node2", "data");
	object_put("single", "aaaaaaaaaaaaaaaaaaaaaaaa", (struct strs){ nodes, 1 });
	object_put("double", "bbbbbbbbbbbbbbbbbbbbbbbb", (struct strs){ nodes, 2 });
	put(STR(KEY_IMAGE "/alice/sha256:1"), image_fields, &built);
	put(STR(KEY_IMAGE_TAG "/alice/app:1"), image_tag_fields, &tag);
	put(STR(KEY_IMAGE_COPY "/node2/alice/sha256:1"), by_id_fields, &(struct by_id){ 0 });
	state_set("node2", "lost");
	node_remove("node2");
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 4);
	CHECK(str_contains(losses(), "container web deleted: it was deleted with its files and its "
	                             "log when node node2 was removed\n"));
	CHECK(str_contains(losses(), "volume data deleted: it was deleted with all its files when "
	                             "node node2 was removed\n"));
	CHECK(str_contains(losses(),
	                   "objects  deleted: 1 can no longer be read, since node node2 had the "
	                   "last copy and was removed, except those that a backup has given back "
	                   "since. Their names include: single\n"));
	CHECK(str_contains(losses(), "image app:1 emptied"));
	close_datacenter();
}

TEST(objects_are_searched_in_steps)
{
	struct str node = STR("node2");
	struct object small = { .data = STR("x") };
	struct txn t;

	open_datacenter();
	object_put("first", "aaaaaaaaaaaaaaaaaaaaaaaa", (struct strs){ &node, 1 });
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (int i = 0; i < 45000; i++)
		REQUIRE_OK(txn_put(&t, arena_printf(&f.a, KEY_OBJECT "/alice/x/%d", i),
		                   object_fields, &small, &f.e),
		           f.e);
	REQUIRE_OK(txn_put(&t, STR(KEY_OBJECT "/alice/y/last"), object_fields,
	                   &(struct object){ .blob = STR("aaaaaaaaaaaaaaaaaaaaaaaa") }, &f.e),
	           f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	node_remove("node2");
	CHECK(str_contains(losses(), "2 can no longer be read"));
	CHECK_INT(fixture_count(&f, KEY_LOSS "/") + fixture_count(&f, "m/lost-objects"), 1);
	close_datacenter();
}

static void removed_purge(struct str prefix)
{
	struct removed_volumes all = { 0 };
	auto_view t = { 0 };

	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(view_list(&t, &f.a, prefix, removed_volume_fields, sizeof *all.v, &all, &f.e),
	           f.e);
	view_end(&t);
	for (size_t i = 0; i < all.n; i++)
		REQUIRE_OK(
			RUN(&f, CMD_VOLUME_PURGE, removed_request, { .ids = { &all.v[i].id, 1 } }),
			f.e);
}

TEST(each_failover_is_a_record_that_offers_the_files_while_they_are_kept)
{
	struct volume v;

	open_datacenter();
	v = volume_on("node2", "data");
	for (int round = 0; round < 2; round++) {
		const char *home = arena_cstr(&f.a, v.node);

		state_set(home, "lost");
		restore("data");
		/* The second time, it was equal to that snapshot a moment ago. */
		CHECK_INT(str_contains(losses(), "of the last 60 minutes. If that node returns"),
		          !round);
		state_set(home, "up");
		REQUIRE(fixture_get(&f, STR(KEY_VOLUME "/alice/data"), volume_fields, &v));
	}
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 2);
	CHECK(str_contains(
		losses(),
		"For a limited time, you get the old files as a volume: `triton volume undelete"));
	removed_purge(STR(KEY_REMOVED "/"));
	CHECK(!str_contains(losses(), "undelete"));
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 2);
	close_datacenter();
}

TEST(a_rescheduled_container_leaves_its_files_but_none_leaves_a_node_that_has_shut_down)
{
	struct container c;

	open_datacenter();
	c = run_on("node2", "web", "always");
	state_set("node2", "lost");
	put(STR(KEY_ABSENCE "/node2"), by_id_fields, &(struct by_id){ 0 });
	CHECK_ERR(reschedule(&c), f.e, "waits for its node");
	REQUIRE_OK(RUN(&f, CMD_NODE_PRESENT, by_id, { c.node }), f.e);
	REQUIRE_OK(reschedule(&c), f.e);
	CHECK(str_contains(losses(), "container web emptied: node node2 was lost"));
	CHECK_INT(fixture_count(&f, KEY_REMOVED "/alice/node2/"), 1);
	close_datacenter();
}

TEST(beyond_the_limit_the_least_grave_are_only_counted_and_all_expire)
{
	struct container c;

	open_datacenter();
	volume_on("node3", "data");
	node_remove("node3");
	for (int i = 0; i < LOSSES_MAX + 9; i++)
		run_on("node2", "", "no");
	node_remove("node2");
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), LOSSES_MAX + 1);
	CHECK(str_contains(losses(), "volume data deleted"));
	CHECK(str_contains(losses(), "10 further losses"));

	c = run_on("node1", "web", "no");
	f.now_ns += LOSS_KEEP_NS;
	f.actor = STR("boss");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = c.id }), f.e);
	CHECK_INT(fixture_count(&f, KEY_LOSS "/"), 1);
	close_datacenter();
}

TEST(an_operators_list_keeps_an_old_loss_of_a_volume)
{
	struct loss l = { .account = STR("alice"),
		          .kind = STR("volume"),
		          .name = STR("data"),
		          .effect = STR(EFFECT_DELETED),
		          .time.ns = clock_wall_ns() };

	open_datacenter();
	for (l.revision = 1; l.revision <= 210; l.revision++) {
		l.id = loss_id(&f.a, l.revision, 0);
		put(loss_key(&f.a, &l), loss_fields, &l);
		l.kind = STR("container");
	}
	CHECK(strstr(reader_losses(view, &f.a, STR(OPERATOR_ACCOUNT)), "volume data deleted"));
	close_datacenter();
}
