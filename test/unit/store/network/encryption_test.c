/* Switching encryption, as the leader sees it: three nodes that report their stages. */
#include "model/network/encryption.h"
#include "model/node/failover.h"
#include "unit/store/fixture.h"

#include <errno.h>
#include <stdlib.h>

static struct fixture f;

static struct str name_of(int i)
{
	return arena_printf(&f.a, "node%d", i);
}

static struct str key_of(int i)
{
	return arena_printf(&f.a, "%064d", i);
}

static struct cluster cluster(void)
{
	struct cluster dc = { 0 };

	REQUIRE(fixture_get(&f, STR("m/cluster"), cluster_fields, &dc));
	return dc;
}

static struct node record_of(int i)
{
	struct node n = { 0 };

	REQUIRE(fixture_get(&f, key_make(&f.a, "d", name_of(i), STR_NONE, STR_NONE), node_fields,
	                    &n));
	return n;
}

/* As a node that has joined, and so has a place in the log. */
static void node_has(int i, const char *wireguard)
{
	struct node n;
	struct txn t;

	f.node = name_of(i);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = f.node,
	                 .name = f.node,
	                 .records = triton_records,
	                 .wireguard = str_of(wireguard) }),
	           f.e);
	n = record_of(i);
	n.server = i;
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(
		txn_put(&t, key_make(&f.a, "d", n.id, STR_NONE, STR_NONE), node_fields, &n, &f.e),
		f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static void begin(void)
{
	fixture_open(&f);
	f.operator_ = true;
	for (int i = 1; i <= 3; i++)
		node_has(i, WIREGUARD_READY);
}

static int set(const char *value)
{
	f.node = name_of(1);
	return RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .encryption = str_of(value) });
}

static int report(int i, struct str key, int64_t stage)
{
	f.node = name_of(i);
	return RUN(&f, CMD_TUNNEL_REPORT, tunnel_report, { .key = key, .stage = stage });
}

static void follows(int i)
{
	REQUIRE_OK(report(i, key_of(i), cluster().encryption_stage), f.e);
}

TEST(a_node_without_wireguard_refuses_the_switch)
{
	begin();
	node_has(2, "no module");
	CHECK_ERR(set("on"), f.e, "node node2 cannot encrypt: no module");
	CHECK_ERR(set("yes"), f.e, "use on or off");
	CHECK(!cluster().encrypt);
	CHECK_OK(set("off"), f.e);
	node_has(2, WIREGUARD_READY);
	f.operator_ = false;
	CHECK(set("on") && f.e.code == EPERM);
	fixture_close(&f);
}

TEST(a_node_that_loses_wireguard_does_not_turn_it_off)
{
	begin();
	REQUIRE_OK(set("on"), f.e);
	for (int i = 0; i < 9; i++)
		follows(1 + i % 3);
	node_has(2, "no module");
	CHECK_INT(record_of(2).tunnel.stage, ENCRYPTION_ENFORCED);
	CHECK_OK(report(2, STR_NONE, ENCRYPTION_OFF), f.e);
	CHECK_INT(cluster().encryption_stage, ENCRYPTION_ENFORCED);
	fixture_close(&f);
}

/* Nodes follow in any order, while the operator changes their mind. */
TEST(nodes_are_never_more_than_one_stage_apart)
{
	unsigned seed = 51;

	begin();
	for (int round = 0; round < 20; round++) {
		const char *goal = round % 2 ? "off" : "on";
		int steps = round % 5 ? rand_r(&seed) % 12 : 60;

		REQUIRE_OK(set(goal), f.e);
		for (int step = 0; step < steps; step++) {
			follows(1 + rand_r(&seed) % 3);
			for (int i = 1; i <= 3; i++)
				REQUIRE(llabs(record_of(i).tunnel.stage -
				              record_of(1 + i % 3).tunnel.stage) <= 1);
		}
		if (steps == 60) {
			struct cluster dc = cluster();

			CHECK(str_is(encryption_state(&dc), goal));
		}
	}
	fixture_close(&f);
}

TEST(a_lost_or_removed_node_is_not_waited_for)
{
	begin();
	REQUIRE_OK(set("on"), f.e);
	follows(1);
	follows(2);
	CHECK_INT(cluster().encryption_stage, ENCRYPTION_LINKED);
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = name_of(3), .state = STR("lost") }),
	           f.e);
	CHECK_INT(cluster().encryption_stage, ENCRYPTION_ROUTED);
	follows(1);
	REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { .id = name_of(2), .force = true }), f.e);
	CHECK_INT(cluster().encryption_stage, ENCRYPTION_ENFORCED);
	fixture_close(&f);
}

TEST(a_node_cannot_claim_the_key_of_another)
{
	begin();
	REQUIRE_OK(report(1, key_of(1), ENCRYPTION_OFF), f.e);
	CHECK(fixture_event(&f, "update"));
	CHECK_ERR(report(2, key_of(1), ENCRYPTION_OFF), f.e, "has this WireGuard key");
	CHECK_ERR(report(2, STR("abc"), ENCRYPTION_OFF), f.e, "64 hex digits");
	CHECK_ERR(report(2, arena_printf(&f.a, "A%063d", 0), ENCRYPTION_OFF), f.e, "64 hex digits");
	CHECK_ERR(report(2, key_of(2), 4), f.e, "no stage 4");
	CHECK_OK(RUN(&f, CMD_NODE_REGISTER, node,
	             { .id = f.node, .records = triton_records, .tunnel.key = key_of(1) }),
	         f.e);
	CHECK_INT(record_of(2).tunnel.key.n, 0);
	fixture_close(&f);
}

TEST(a_machine_without_wireguard_cannot_join_and_keeps_the_token)
{
	struct node_join j = { .node = { .id = STR("0123456789abcdef0123456789abcdef"),
		                         .name = STR("new"),
		                         .records = triton_records } };

	begin();
	j.node.key = key_of(9);
	REQUIRE_OK(set("on"), f.e);
	REQUIRE_OK(
		RUN(&f, CMD_TOKEN_CREATE, join_token,
	            { .hash = j.node.key, .for_key = true, .expires.ns = f.now_ns + 60000000000 }),
		f.e);
	CHECK_ERR(fixture_run(&f, CMD_NODE_JOIN, node_join_fields, &j, NULL, NULL), f.e,
	          "this data center encrypts");
	j.node.wireguard = STR(WIREGUARD_READY);
	CHECK_OK(fixture_run(&f, CMD_NODE_JOIN, node_join_fields, &j, NULL, NULL), f.e);
	fixture_close(&f);
}
