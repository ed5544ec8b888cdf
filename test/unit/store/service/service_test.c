/* Copies of a Compose service: where they go, and which addresses they keep. */
#include "store/service/service.h"

#include "base/clock.h"
#include "base/version.h"
#include "model/network/address_use.h"
#include "model/network/pool.h"
#include "sched/rules.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;

static void open_nodes(int count)
{
	fixture_open(&f);
	for (int i = 1; i <= count; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .name = f.node,
		                 .cpus = 64,
		                 .memory = 64LL << 30,
		                 .disk = 6400LL << 30,
		                 .records = triton_records }),
		           f.e);
	}
}

static void open_pool(const char *range, int64_t limit)
{
	open_nodes(1);
	f.operator_ = true;
	REQUIRE_OK(
		RUN(&f, CMD_POOL_ADD, pool,
	            { .name = STR("lan"), .subnet = STR("192.0.2.0/24"), .range = str_of(range) }),
		f.e);
	REQUIRE_OK(
		RUN(&f, CMD_POOL_REPORT, pool_report, { .pool = STR("lan"), .link.node = f.node }),
		f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { f.account, { .addresses = limit } }),
	           f.e);
	f.operator_ = false;
}

static struct container copy_of(const char *service, int number)
{
	struct container c = { .image_id = f.image_id, .host.restart_policy.name = STR("always") };

	pairs_set(&f.a, &c.config.labels, STR(LABEL_COMPOSE_PROJECT), STR("shop"));
	pairs_set(&f.a, &c.config.labels, STR(LABEL_COMPOSE_SERVICE), str_of(service));
	pairs_set(&f.a, &c.config.labels, STR(LABEL_COMPOSE_NUMBER),
	          arena_printf(&f.a, "%d", number));
	pairs_set(&f.a, &c.config.labels, STR(LABEL_POOL), STR("lan"));
	return c;
}

static struct container labelled(struct container c, const char *name, const char *value)
{
	pairs_set(&f.a, &c.config.labels, str_of(name), str_of(value));
	return c;
}

static struct container created(struct container wish)
{
	struct container c = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields,
	                       &(struct container_create){ .c = wish }, container_fields, &c),
	           f.e);
	return c;
}

static struct container created_on(struct container wish, const char *node)
{
	return created(
		labelled(wish, LABEL_CONSTRAINTS, arena_printf(&f.a, "[\"node==~%s\"]", node).p));
}

static struct container started(struct container c)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
	return fixture_container(&f, c.id);
}

static void stop(struct container c)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = c.id }), f.e);
	f.node = c.node;
	fixture_exited(&f, c.id, 0);
}

static void removed(struct container c)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = c.id }), f.e);
	f.node = c.node;
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = c.id, .removed = true }), f.e);
}

static void crowd(const char *node)
{
	for (int i = 0; i < 4; i++)
		created_on((struct container){ .image_id = f.image_id }, node);
}

TEST(copies_avoid_each_other_at_create_and_at_failover)
{
	struct mount_point anonymous = { .type = STR("volume"), .destination = STR("/v") };
	struct container one, two, wish;

	open_nodes(3);
	crowd("node1");
	crowd("node2");
	one = started(created(copy_of("web", 1)));
	two = started(created(copy_of("web", 2)));
	CHECK_STR(one.node, "node3");
	CHECK(!str_eq(one.node, two.node));
	CHECK_STR(created_on(copy_of("web", 3), "node3").node, "node3");

	wish = copy_of("cache", 1);
	wish.mounts = (struct mount_points){ &anonymous, 1 };
	one = created(wish);
	CHECK(!str_eq(one.node, created(labelled(wish, LABEL_COMPOSE_NUMBER, "2")).node));

	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = two.node, .state = STR("lost") }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_MOVE, container_move,
	               { two.id, two.account, two.node, true, false }),
	           f.e);
	CHECK_STR(fixture_container(&f, two.id).node,
	          str_is(two.node, "node1") ? "node2" : "node1");
	fixture_close(&f);
}

TEST(replacements_spread_while_the_old_copies_exist)
{
	open_nodes(2);
	crowd("node1");
	created_on(copy_of("web", 1), "node1");
	created_on(copy_of("web", 2), "node1");
	CHECK_STR(created(copy_of("web", 1)).node, "node2");
	CHECK_STR(created(copy_of("web", 2)).node, "node1");
	fixture_close(&f);
}

/* Steps: create and begin the new container, stop and remove the old one. */
static struct container recreated(struct container old, int number, const char *steps)
{
	struct container next = { 0 };

	for (; *steps; steps++) {
		if (*steps == 'c')
			next = created(copy_of("web", number));
		else if (*steps == 'b')
			next = started(next);
		else if (*steps == 's')
			stop(old);
		else
			removed(old);
		if (next.id.n)
			CHECK(fixture_count(&f, "A/") >= 4); /* two in the pool, and private ones */
	}
	return next;
}

TEST(a_recreated_copy_keeps_its_address_in_any_order_at_the_limit)
{
	static const char *const orders[] = { "csrb", "csbr", "scrb", "scbr", "srcb" };
	struct container copies[2];

	for (int full = 0; full < 2; full++) {
		open_pool(full ? "192.0.2.10-192.0.2.11" : "192.0.2.10-192.0.2.99", 2);
		for (int i = 0; i < 2; i++)
			copies[i] = started(created(copy_of("web", i + 1)));
		for (int round = 0; round < 40; round++) {
			int i = (int)(test_rand() % 2);

			copies[i] = recreated(copies[i], i + 1, orders[round % 5]);
			CHECK_STR(copies[i].own.ip, i ? "192.0.2.11" : "192.0.2.10");
		}
		fixture_close(&f);
	}
}

TEST(nobody_else_gets_a_copys_address)
{
	struct container old, next;

	open_pool("192.0.2.10-192.0.2.12", 0);
	old = created(copy_of("web", 1));
	next = created(copy_of("web", 1));
	removed(old);
	CHECK_STR(created(labelled(copy_of("web", 1), LABEL_COMPOSE_ONEOFF, "True")).own.ip,
	          "192.0.2.11");
	CHECK_STR(created(labelled(copy_of("web", 1), LABEL_COMPOSE_PROJECT, "blog")).own.ip,
	          "192.0.2.12");
	CHECK(RUN(&f, CMD_CONTAINER_CREATE, container_create, { .c = copy_of("db", 1) }));
	CHECK_INT(f.e.code, ENOSPC);
	removed(next);
	CHECK_STR(created(copy_of("db", 1)).own.ip, "192.0.2.10");
	CHECK(RUN(&f, CMD_CONTAINER_CREATE, container_create, { .c = copy_of("web", 1) }));
	CHECK_INT(f.e.code, ENOSPC);
	fixture_close(&f);
}

TEST(a_replacement_that_runs_beside_the_old_copy_takes_another_address_within_the_limit)
{
	open_pool("192.0.2.10-192.0.2.99", 2);
	started(created(copy_of("web", 1)));
	CHECK_STR(started(created(copy_of("web", 1))).own.ip, "192.0.2.11");
	CHECK(RUN(&f, CMD_CONTAINER_START, by_id, { created(copy_of("web", 1)).id }));
	CHECK_INT(f.e.code, EPERM);
	fixture_close(&f);
}

TEST(an_address_rests_for_an_hour_before_another_account_gets_it)
{
	struct published_port port = { .proto = STR("tcp"),
		                       .host_ip = STR("192.0.2.10"),
		                       .host_port = 80,
		                       .container_port = 80 };
	struct container_create naming;
	struct container filler;

	open_pool("192.0.2.10-192.0.2.12", 0);
	naming =
		(struct container_create){ .c = { .image_id = f.image_id, .ports = { &port, 1 } } };
	for (int i = 10; i <= 11; i++) {
		struct address_use use = { .ip = arena_printf(&f.a, "192.0.2.%d", i),
			                   .account = STR("bob"),
			                   .account_id = STR("id of bob"),
			                   .until.ns = f.now_ns };

		fixture_put(&f,
		            arena_printf(&f.a, KEY_ADDRESS_USE "/%s/%020lld", use.ip.p,
		                         (long long)f.now_ns),
		            address_use_fields, &use);
	}
	CHECK_ERR(
		fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &naming, NULL, NULL),
		f.e, "another account");
	filler = created(copy_of("web", 1));
	CHECK_STR(filler.own.ip, "192.0.2.12");
	f.now_ns += NS_PER_SECOND;
	removed(filler);
	CHECK_STR(created(copy_of("db", 1)).own.ip, "192.0.2.12");
	f.now_ns += NS_PER_HOUR;
	CHECK_OK(
		fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &naming, NULL, NULL),
		f.e);
	fixture_close(&f);
}
