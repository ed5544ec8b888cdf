/* The blocks of source ports, against a model of what each node has been told. */
#include "unit/store/fixture.h"

#include "base/clock.h"
#include "model/account/tenancy.h"
#include "model/network/address_use.h"
#include "model/network/port_block.h"
#include "store/txn.h"

#define ACCOUNTS 24
#define NODES    2
#define STEPS    250
#define SEEDS    3
#define SHARE    (16 + 64 + 256 + 1024 + 4096)

static struct fixture f;
static struct port_use accounts[ACCOUNTS];
static uint64_t state;

static int draw(int n)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (int)((state >> 33) % (uint64_t)n);
}

static void tenants(bool on)
{
	fixture_put(&f, STR(KEY_TENANCY), tenancy_fields, &(struct tenancy){ .on = on });
}

static struct str node_id(int node)
{
	return arena_printf(&f.a, "node%d", node + 1);
}

static void node_has(int node, int host)
{
	f.node = node_id(node);
	f.from_node = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = f.node,
	                 .name = f.node,
	                 .address = arena_printf(&f.a, "192.0.%d.%d:7000", node, host),
	                 .records = triton_records }),
	           f.e);
}

static void account_make(int i)
{
	struct account a = { .login = arena_printf(&f.a, "t%d", i),
		             .id = arena_printf(&f.a, "id-%d-%lld", i, (long long)f.revision) };

	fixture_put(&f, key_make(&f.a, KEY_ACCOUNT, a.login), account_fields, &a);
	accounts[i] = (struct port_use){ .account = a.login, .account_id = a.id };
}

static void begin(void)
{
	fixture_open(&f);
	for (int node = 0; node < NODES; node++)
		node_has(node, 1);
	for (int i = 0; i < ACCOUNTS; i++)
		account_make(i);
	tenants(true);
}

static struct port_uses records(struct str prefix)
{
	struct port_uses all = { 0 };
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(record_list(&(struct command_env){ .t = &t, .a = &f.a }, prefix, port_use_fields,
	                       sizeof *all.v, &all, &f.e),
	           f.e);
	txn_abort(&t);
	return all;
}

static struct port_uses held_on(int node)
{
	return records(key_prefix(&f.a, KEY_PORT_BLOCK, node_id(node)));
}

static void send(int node, const struct port_request *q)
{
	f.node = node_id(node);
	f.from_node = true;
	REQUIRE_OK(fixture_run(&f, CMD_PORT_BLOCKS, port_request_fields, q, NULL, NULL), f.e);
}

static void want(int account, int64_t ports, struct str busy)
{
	struct port_use use = accounts[account];

	use.ports = ports;
	send(0, &(struct port_request){ .wanted = { &use, 1 }, .busy = busy });
}

static int64_t ports_of(const struct port_uses *held, struct str account_id)
{
	int64_t sum = 0;

	for (size_t i = 0; i < held->n; i++)
		sum += str_eq(held->v[i].account_id, account_id) ? held->v[i].ports : 0;
	return sum;
}

static void check_held(const struct port_uses *held)
{
	int64_t end = PORT_BLOCKS_FIRST;

	for (const struct port_use *use = held->v; use < held->v + held->n; use++) {
		REQUIRE(use->first >= end); /* one holder at a time */
		end = use->first + use->ports;
		REQUIRE(ports_of(held, use->account_id) <= SHARE);
	}
	REQUIRE(end <= PORT_BLOCKS_END);
}

static void step(int node, struct port_uses *connections)
{
	struct port_uses held = held_on(node);
	struct port_request q = { 0 };
	bool on = draw(100);

	for (size_t i = 0; i < held.n; i++)
		if (draw(30) == 0)
			ARENA_APPEND(&f.a, &q.returned, held.v[i]);
	for (int i = draw(6); i > 0; i--) {
		struct port_use use = accounts[draw(ACCOUNTS)];

		use.ports =
			draw(8) ? PORT_BLOCK_PORTS(draw(PORT_BLOCK_SIZES)) : draw(200000) - 100000;
		ARENA_APPEND(&f.a, &q.wanted, use);
	}
	tenants(on);
	for (int again = draw(4) == 0; again >= 0; again--)
		send(node, &q);
	held = held_on(node);
	check_held(&held);
	REQUIRE(on || !held.n);
	for (size_t i = 0; on && i < q.wanted.n; i++)
		REQUIRE(ports_of(&held, q.wanted.v[i].account_id) > 0); /* whatever others hold */
	if (held.n) {
		struct port_use c = held.v[draw((int)held.n)];

		c.first += draw((int)c.ports);
		c.since.ns = f.now_ns;
		ARENA_APPEND(&f.a, connections, c);
	}
}

static int count_answers(const struct port_uses *uses, const struct port_use *c)
{
	int n = 0;

	for (const struct port_use *use = uses->v; use < uses->v + uses->n; use++)
		if (strs_has(&use->addresses, c->addresses.v[0]) && c->first >= use->first &&
		    c->first < use->first + use->ports && c->since.ns >= use->since.ns &&
		    c->since.ns < (use->until.ns ?: INT64_MAX)) {
			REQUIRE(str_eq(use->account_id, c->account_id));
			n++;
		}
	return n;
}

TEST(every_connection_leads_to_one_account_whatever_happens_later)
{
	for (int seed = 1; seed <= SEEDS; seed++) {
		struct port_uses connections = { 0 }, past, present;

		state = (uint64_t)seed;
		begin();
		for (int i = 0; i < STEPS; i++) {
			if (draw(20) == 0)
				account_make(draw(ACCOUNTS)); /* another one with that login */
			if (draw(40) == 0)
				node_has(draw(NODES), 1 + draw(3));
			step(draw(NODES), &connections);
		}
		past = records(STR(KEY_PORT_USE "/"));
		present = records(STR(KEY_PORT_BLOCK "/"));
		REQUIRE(past.n > STEPS && connections.n > STEPS / 2);
		for (const struct port_use *c = connections.v; c < connections.v + connections.n;
		     c++)
			if (count_answers(&past, c) + count_answers(&present, c) != 1)
				test_failed(__FILE__, __LINE__, "seed %d: port %d", seed,
				            (int)c->first);
		fixture_close(&f);
	}
}

TEST(greedy_accounts_leave_a_block_for_each_of_256_others)
{
	struct port_uses held = { 0 };
	auto_arena a = ARENA_INIT;

	for (int size = PORT_BLOCK_SIZES - 1; size >= 0; size--) {
		struct port_use use = { .ports = PORT_BLOCK_PORTS(size) };
		size_t before = held.n;

		while ((use.first = port_block_place(&held, STR_NONE, size)))
			ARENA_APPEND(&a, &held, use);
		CHECK(held.n - before >= (size ? 4 : 256));
	}
}

TEST(a_block_avoids_the_connections_from_before_an_upgrade)
{
	char busy[PORT_UNITS];
	struct port_uses held;

	begin();
	memset(busy, 1, sizeof busy);
	memset(busy + 2048 / PORT_UNIT, 0, 256 / PORT_UNIT);
	want(0, 1024, str_make(busy, sizeof busy));
	want(1, 1024, str_make(busy, sizeof busy));
	held = held_on(0);
	REQUIRE(held.n == 2);
	CHECK_STR(held.v[1].account, "t0");
	CHECK(held.v[1].first == 2048 && held.v[1].ports == 256);
	CHECK_INT(held.v[0].ports, 16);
	fixture_close(&f);
}

TEST(the_history_of_blocks_expires)
{
	struct port_request all_back = { 0 };

	begin();
	for (int i = 0; i < 3; i++) {
		want(i, 64, STR_NONE);
		all_back.returned = held_on(0);
		f.now_ns += ADDRESS_USE_DAYS * NS_PER_DAY * 2 / 3;
		send(0, &all_back);
	}
	CHECK_INT(records(STR(KEY_PORT_USE "/")).n, 2);
	CHECK_STR(records(STR(KEY_PORT_USE "/")).v[0].account, "t1");
	fixture_close(&f);
}
