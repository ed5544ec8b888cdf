#include "store/node/failover.h"

#include "unit/store/fixture.h"

static struct fixture f;

static void register_nodes(void)
{
	for (int i = 1; i <= 3; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		struct node n = { .id = f.node,
			          .name = f.node,
			          .cpus = 8,
			          .memory = 8LL << 30,
			          .disk = 800LL << 30,
			          .records = triton_records };

		REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	}
}

/* As upgraded from an earlier release: the default is stop. */
static void open_datacenter(void)
{
	fixture_open(&f);
	register_nodes();
}

static int set_default(const char *policy)
{
	f.operator_ = true;
	return RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .on_partition = str_of(policy) });
}

static struct container service_on_lost_node(const char *label, const char *mac)
{
	struct endpoint_settings ep = { .network = STR("bridge"), .want_mac = str_of(mac) };
	struct container_create q = { .c = { .image_id = f.image_id, .endpoints = { &ep, 1 } } };
	struct container c = { 0 };

	q.c.host.restart_policy.name = STR("always");
	if (label)
		pairs_set(&f.a, &q.c.config.labels, STR(LABEL_ON_PARTITION), str_of(label));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = c.node, .state = STR("lost") }),
	           f.e);
	return fixture_container(&f, c.id);
}

static int move(const struct container *c, bool leased)
{
	return RUN(&f, CMD_CONTAINER_MOVE, container_move,
	           { c->id, c->account, c->node, true, leased });
}

TEST(the_policy_decides_when_a_container_is_replaced_and_at_which_address)
{
	static const struct {
		const char *setting, *label;
		bool fenced;
	} cases[] = {
		{ "stop", NULL, true },
		{ "stop", "keep", false },
		{ "keep", NULL, false },
		{ "keep", "stop", true },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct cluster dc = { 0 };

		open_datacenter();
		fixture_get(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
		dc.on_partition =
			STR_NONE; /* so "stop" is no change, which a node might have missed */
		fixture_put(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
		REQUIRE_OK(set_default(cases[i].setting), f.e);
		struct container c = service_on_lost_node(cases[i].label, ""), now;

		if (cases[i].fenced)
			CHECK_ERR(move(&c, true), f.e, "lease");
		REQUIRE_OK(move(&c, !cases[i].fenced), f.e);
		now = fixture_container(&f, c.id);
		CHECK(!str_eq(now.node, c.node));
		CHECK_INT(str_eq(now.endpoints.v[0].ip, c.endpoints.v[0].ip), cases[i].fenced);
		CHECK_INT(fixture_count(&f, "A/"), cases[i].fenced ? 1 : 2);
		REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = c.id, .removed = true }),
		           f.e);
		CHECK_INT(fixture_count(&f, "A/"), 1);
		CHECK_INT(fixture_count(&f, "M/"), 1);
		CHECK_INT(fixture_count(&f, "O/"), 0);
		fixture_close(&f);
	}
}

TEST(a_lost_node_may_have_missed_the_change_to_stop)
{
	open_datacenter();
	REQUIRE_OK(set_default("keep"), f.e);
	struct container c = service_on_lost_node(NULL, "");

	REQUIRE_OK(set_default("stop"), f.e);
	REQUIRE_OK(move(&c, false), f.e);
	CHECK_INT(fixture_count(&f, "A/"), 2);
	fixture_close(&f);
}

TEST(a_container_on_a_lost_node_cannot_become_fenced)
{
	open_datacenter();
	struct container_update q = { .id = service_on_lost_node("stop", "").id };

	q.host.restart_policy.name = STR("no");
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_UPDATE, container_update_fields, &q, NULL, NULL),
	           f.e);
	q.host.restart_policy.name = STR("always");
	CHECK_ERR(fixture_run(&f, CMD_CONTAINER_UPDATE, container_update_fields, &q, NULL, NULL),
	          f.e, "which is lost");
	fixture_close(&f);
}

TEST(keep_needs_an_operator)
{
	fixture_open(&f);
	register_nodes();
	CHECK_ERR(RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .on_partition = STR("keep") }),
	          f.e, "operator");
	CHECK_ERR(set_default(""), f.e, "keep or stop");
	REQUIRE_OK(set_default("keep"), f.e);
	fixture_close(&f);
}

TEST(a_static_address_is_never_given_to_a_second_instance)
{
	open_datacenter();
	struct container c = service_on_lost_node("keep", "02:00:00:00:00:07"), now;

	REQUIRE_OK(move(&c, false), f.e);
	now = fixture_container(&f, c.id);
	CHECK_STR(now.node, c.node);
	CHECK_INT(now.status, STATUS_RUNNING);
	CHECK(str_find_str(now.error, STR("on-partition=stop")) > 0);
	CHECK_ERR(move(&c, false), f.e, "static address");
	fixture_close(&f);
}

TEST(a_forced_removal_keeps_the_address_until_the_node_is_removed)
{
	open_datacenter();
	struct container c = service_on_lost_node("keep", "");

	REQUIRE_OK(RUN(&f, CMD_IMAGE_HOLDINGS, image_holdings, { .added = { &f.image_id, 1 } }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = c.id, .force = true }),
	           f.e);
	CHECK_INT(fixture_count(&f, "A/"), 1);
	f.node = str_is(c.node, "node1") ? STR("node2") : STR("node1");
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = c.node }), f.e);
	CHECK_INT(fixture_count(&f, "A/") + fixture_count(&f, "O/") + fixture_count(&f, "H/"), 0);
	fixture_close(&f);
}

TEST(a_replacement_goes_to_its_image_and_is_retried_until_it_runs)
{
	open_datacenter();
	struct container c = service_on_lost_node("keep", "");
	struct str image = arena_printf(&f.a, "alice/%.*s", STR_ARG(f.image_id));
	struct node_report failed = {
		.id = c.id, .start_failed = true, .gen = c.gen + 1, .error = STR("no space")
	};

	f.node = str_is(c.node, "node3") ? STR("node2") : STR("node3");
	REQUIRE_OK(RUN(&f, CMD_IMAGE_HOLDINGS, image_holdings, { .added = { &image, 1 } }), f.e);
	REQUIRE_OK(move(&c, true), f.e);
	CHECK_STR(fixture_container(&f, c.id).node, f.node);
	for (int i = 0; i < 7; i++) {
		REQUIRE_OK(
			fixture_run(&f, CMD_NODE_REPORT, node_report_fields, &failed, NULL, NULL),
			f.e);
		c = fixture_container(&f, c.id);
		CHECK(c.want == WANT_RUNNING && c.status == STATUS_RESTARTING);
		CHECK_STR(c.error, "no space");
		CHECK_INT(c.backoff_ms, i < 4 ? 1000 << i : 16000);
	}
	fixture_started(&f, c.id);
	CHECK_STR(fixture_container(&f, c.id).error, "");
	fixture_close(&f);
}
