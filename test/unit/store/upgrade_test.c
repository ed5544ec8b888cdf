#include "unit/store/fixture.h"

#include "model/project/operation.h"

static struct fixture f;

static int node_register(const char *id, int64_t records)
{
	f.node = str_of(id);
	return RUN(&f, CMD_NODE_REGISTER, node,
	           { .id = f.node, .name = f.node, .records = records });
}

static struct cluster cluster(void)
{
	struct cluster dc = { 0 };

	fixture_get(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
	return dc;
}

/* Two nodes, as the release with that record format has left them. */
static void open_from(int64_t records)
{
	struct cluster dc;

	fixture_open(&f);
	f.from_node = true;
	dc = cluster();
	dc.records = records;
	fixture_put(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
	for (int i = 1; i <= 2; i++) {
		struct str id = arena_printf(&f.a, "node%d", i);

		fixture_put(
			&f, key_make(&f.a, KEY_NODE, id), node_fields,
			&(struct node){ .id = id, .name = id, .server = i, .records = records });
	}
}

TEST(upgrade_refuses_a_node_from_before_0_8_0_with_the_remedy)
{
	open_from(13);
	CHECK_ERR(node_register("node1", 13), f.e, "upgrade all nodes at once");
	CHECK_INT(cluster().records, 13);
	fixture_close(&f);
}

TEST(upgrade_writes_the_newest_format_only_after_the_last_node)
{
	for (int64_t from = 7; from <= RECORDS_0_8; from++) {
		open_from(from);
		REQUIRE_OK(node_register("node1", triton_records), f.e);
		CHECK_INT(cluster().records, RECORDS_0_8);
		REQUIRE_OK(node_register("node2", triton_records), f.e);
		CHECK_INT(cluster().records, triton_records);
		fixture_close(&f);
	}
}

TEST(upgrade_turns_what_a_client_has_left_into_a_failed_operation)
{
	const struct {
		struct deploy_begin left;
		int64_t kind;
		const char *remedy;
	} cases[] = {
		{ { .inputs.json = STR("{}") }, OPERATION_DEPLOY, "deploy it again" },
		{ { .release = 1 }, OPERATION_ROLLBACK, "deploy it again" },
		{ { .release = 2, .stops = true }, OPERATION_RESTORE, "before the data went back" },
		{ { .release = 2, .stops = true, .restored = true }, OPERATION_RESTORE, "--to 2" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct project_record p = { STR("alice"), STR("shop"), .current = 2 };
		struct deploy_begin left = cases[i].left;
		struct operation op = { 0 };

		open_from(13);
		left.project = p.name;
		p.deploy_began.ns = 1;
		fixture_put(&f, project_key(&f.a, p.account, p.name), project_record_fields, &p);
		fixture_put(&f, STR(KEY_DEPLOYING "/alice/shop"), deploy_begin_fields, &left);
		REQUIRE_OK(node_register("node1", triton_records), f.e);
		REQUIRE_OK(node_register("node2", triton_records), f.e);

		CHECK_INT(fixture_count(&f, KEY_DEPLOYING "/"), 0);
		REQUIRE(fixture_get(&f, operation_key(&f.a, p.account, p.name, 1), operation_fields,
		                    &op));
		CHECK(op.kind == cases[i].kind && op.progress.phase == PHASE_FAILED);
		CHECK(str_contains(op.progress.error, cases[i].remedy));
		p = (struct project_record){ 0 };
		fixture_get(&f, project_key(&f.a, op.account, op.project), project_record_fields,
		            &p);
		CHECK(p.current == 2 && !p.deploy_began.ns);
		CHECK(str_eq(p.last_inputs.json, left.inputs.json));
		fixture_close(&f);
	}
}
