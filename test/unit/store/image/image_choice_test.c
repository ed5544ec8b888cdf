/* node1 and node2 are x86-64, node3 is arm64. */
#include "store/image/image_choice.h"

#include "model/volume/migration.h"
#include "sched/rules.h"
#include "store/service/task.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct image amd, arm;

static void put(struct image image)
{
	REQUIRE_OK(RUN(&f, CMD_IMAGE_PUT, image_put, { .image = image }), f.e);
}

static struct image image_for(const char *architecture)
{
	struct image i = { .id = arena_printf(&f.a, "sha256:000000000000%s", architecture),
		           .architecture = str_of(architecture) };

	strs_add(&f.a, &i.layers, i.architecture);
	strs_add(&f.a, &i.config.env, arena_printf(&f.a, "LIB=%s", architecture));
	put(i);
	return i;
}

static void open_mixed(bool as_one_index)
{
	if (f.revision)
		fixture_close(&f);
	fixture_open(&f);
	f.operator_ = true;
	for (int i = 1; i <= 3; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		struct node n = { .id = f.node,
			          .name = f.node,
			          .arch = str_of(i < 3 ? "x86_64" : "aarch64"),
			          .cpus = 8,
			          .memory = 8LL << 30,
			          .disk = 800LL << 30,
			          .records = triton_records };

		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	}
	amd = image_for("amd64");
	arm = image_for("arm64");
	amd.alternates = (struct strs){ &arm.id, as_one_index };
	put(amd);
}

static struct container wish(struct image i, const char *node)
{
	struct container c = { .image_id = i.id,
		               .layers = i.layers,
		               .config = { .image = STR("app"), .env = i.config.env },
		               .host.restart_policy.name = STR("always") };

	pairs_set(&f.a, &c.config.labels, STR(LABEL_CONSTRAINTS),
	          arena_printf(&f.a, "[\"node==%s\"]", node));
	return c;
}

static int refused(struct container c)
{
	return RUN(&f, CMD_CONTAINER_CREATE, container_create, { .c = c });
}

static struct container started(struct container c)
{
	struct container out = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields,
	                       &(struct container_create){ .c = c }, container_fields, &out),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { out.id }), f.e);
	f.node = out.node;
	fixture_started(&f, out.id);
	return out;
}

static int fail_over(struct container c)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = c.node, .state = STR("lost") }),
	           f.e);
	return RUN(&f, CMD_CONTAINER_MOVE, container_move,
	           { c.id, c.account, c.node, true, false });
}

static int drain(struct container c)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_UPDATE, node_update,
	               { .id = c.node, .availability = STR("drain") }),
	           f.e);
	return RUN(&f, CMD_CONTAINER_MOVE, container_move,
	           { c.id, c.account, c.node, false, false });
}

static void check_image(struct container c, struct image i)
{
	c = fixture_container(&f, c.id);
	CHECK(str_eq(c.image_id, i.id) && str_eq(c.layers.v[0], i.layers.v[0]));
	CHECK(c.config.env.n == 1 && str_eq(c.config.env.v[0], i.config.env.v[0]));
}

TEST(a_container_goes_only_where_its_image_runs)
{
	open_mixed(false);
	CHECK_STR(started(wish(arm, "~node1")).node, "node3");
	CHECK_STR(started(wish(image_for("arm"), "~node1")).node, "node3");
	CHECK(!str_is(started(wish(image_for("386"), "~node3")).node, "node3"));
	CHECK_STR(started(wish(image_for(""), "~node3")).node, "node3");
	CHECK_ERR(refused(wish(amd, "node3")), f.e,
	          "1 has another architecture; image app is for amd64: use such a node, or pull");
	CHECK_ERR(drain(started(wish(arm, "*"))), f.e, "image app is for arm64");
	open_mixed(false);
	struct container c = started(wish(arm, "*"));

	REQUIRE_OK(fail_over(c), f.e);
	c = fixture_container(&f, c.id);
	CHECK_STR(c.node, "node3");
	CHECK(strstr(arena_cstr(&f.a, c.error), "image app is for arm64"));
}

TEST(a_failover_switches_to_the_alternate)
{
	open_mixed(true);
	struct container c = started(wish(amd, "~node3"));

	check_image(c, arm);
	CHECK(str_eq(container_named_image(&c), amd.id));
	REQUIRE_OK(fail_over(c), f.e);
	check_image(c, amd);
}

TEST(a_variable_of_the_user_stays)
{
	open_mixed(true);
	amd.config.env.v[0] = STR("LIB=mine");
	arm.config.env = amd.config.env;
	check_image(started(wish(amd, "node3")), arm);
}

TEST(an_alternate_with_another_command_is_not_taken)
{
	open_mixed(true);
	strs_add(&f.a, &arm.config.entrypoint, STR("/app-arm64"));
	put(arm);
	CHECK_ERR(refused(wish(amd, "node3")), f.e, "is for amd64:");
}

TEST(a_writable_layer_stays_with_its_architecture)
{
	open_mixed(true);
	struct container c = started(wish(amd, "~node3"));

	CHECK_ERR(RUN(&f, CMD_MIGRATION_BEGIN, migration_begin, { .container = c.id }), f.e,
	          "is for arm64");
	CHECK_ERR(drain(c), f.e, "is for arm64");
}

TEST(an_image_that_no_node_runs_goes_anywhere)
{
	open_mixed(false);
	struct container c = wish(image_for("s390x"), "~node1");

	c = started(c);
	REQUIRE_OK(fail_over(c), f.e);
	CHECK_STR(fixture_container(&f, c.id).node, "node2");
}

TEST(a_global_service_has_tasks_where_its_image_runs)
{
	for (int both = 0; both < 2; both++) {
		struct service_put q = {
			.spec = { .name = STR("web"), .mode = MODE_GLOBAL, .template = STR("one") }
		};

		open_mixed(both);
		q.template.container = wish(amd, "*");
		REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &q, NULL, NULL),
		           f.e);
		CHECK_INT(fixture_count(&f, KEY_TASK "/"), 2 + both);
		CHECK_INT(fixture_count(&f, "S/alice/node3"), both);
	}
}

TEST(an_alternate_goes_with_its_image_unless_it_has_a_tag)
{
	for (int tagged = 0; tagged < 2; tagged++) {
		open_mixed(true);
		struct str key = key_make(&f.a, "i", f.account, arm.id, STR_NONE);

		image_for("amd64"); /* again, as a load would */
		REQUIRE_OK(RUN(&f, CMD_IMAGE_PRUNE, image_prune, { .image_ids = { &arm.id, 1 } }),
		           f.e);
		CHECK(fixture_has(&f, key));
		if (tagged)
			REQUIRE_OK(RUN(&f, CMD_IMAGE_TAG, image_tag,
			               { .ref = STR("a:1"), .image_id = arm.id }),
			           f.e);
		REQUIRE_OK(RUN(&f, CMD_IMAGE_REMOVE, image_remove, { .image_id = amd.id }), f.e);
		CHECK_INT(fixture_has(&f, key), tagged);
	}
}
