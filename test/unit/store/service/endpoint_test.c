/* What the nodes are told of a service's tasks, and what that costs in the log. */
#include "store/service/endpoint.h"

#include "base/version.h"
#include "unit/store/fixture.h"

#include <sys/param.h>

#define NODES 2

static struct fixture f;
static struct service_put put;

static void nodes_register(void)
{
	for (int i = 1; i <= NODES; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .name = f.node,
		                 .cpus = 1000,
		                 .memory = 1LL << 42,
		                 .disk = 1LL << 50,
		                 .records = triton_records }),
		           f.e);
	}
}

static void deploy(void)
{
	struct by_id done = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &done),
	           f.e);
	put.id = done.id;
	put.version++;
}

static void step(void)
{
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
}

static struct strs keys_below(const char *prefix)
{
	struct strs keys;
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&t, &f.a, str_of(prefix), SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&t);
	return keys;
}

/* The nodes release all tasks, and do what they have been asked. Returns whether there was any. */
static bool nodes_work(void)
{
	struct strs work = keys_below(KEY_WORK "/");

	for (size_t i = 0; i < work.n; i++) {
		struct container ct = fixture_container(&f, str_drop(work.v[i], work.v[i].n - 64));

		f.node = ct.node;
		if (ct.want == WANT_RUNNING)
			fixture_started(&f, ct.id);
		else if (container_is_running(&ct))
			fixture_exited(&f, ct.id, 0);
		else
			REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report,
			               { .id = ct.id, .removed = true }),
			           f.e);
	}
	for (int i = 1; i <= NODES; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_TASK_RELEASE, task_release, { .revision = INT64_MAX }), f.e);
	}
	return work.n;
}

static void open_datacenter(void)
{
	fixture_open(&f);
	nodes_register();
}

static void service_run(const char *name, int64_t replicas)
{
	put = (struct service_put){ .spec = { .name = str_of(name),
		                              .replicas = replicas,
		                              .template = STR("one"),
		                              .update.parallelism = 1 } };
	put.template.container.image_id = f.image_id;
	deploy();
	while (nodes_work())
		step();
}

static struct service_endpoint endpoint(void)
{
	struct service_endpoint s = { 0 };

	REQUIRE(fixture_get(&f, service_endpoint_key(&f.a, f.account, put.id),
	                    service_endpoint_fields, &s));
	return s;
}

/* Begins an update and returns the bytes of its entries, until one task has been replaced. */
static size_t replacement_bytes(void)
{
	size_t serving = fixture_count(&f, KEY_TASK_SERVING "/"), bytes;

	put.spec.template = STR("two");
	put.spec.update.delay_ns = NS_PER_HOUR;
	deploy();
	bytes = f.entry_bytes;
	step();
	bytes += f.entry_bytes;
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), serving - 1);
	for (int i = 0; i < 3; i++) {
		nodes_work();
		step();
		bytes += f.entry_bytes;
	}
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), serving);
	return bytes;
}

TEST(replacing_a_task_writes_as_much_in_a_service_of_any_size)
{
	size_t small, large;

	open_datacenter();
	service_run("small", 10);
	small = replacement_bytes();
	service_run("large", 300);
	large = replacement_bytes();
	CHECK(large < small + small / 20);
}

TEST(a_large_service_is_removed_in_small_entries)
{
	size_t largest;

	open_datacenter();
	service_run("web", 300);
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { put.id }), f.e);
	largest = f.entry_bytes;
	CHECK_INT(fixture_count(&f, KEY_ENDPOINT "/"), 0);
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), 300 - CLOSINGS_MAX);
	while (fixture_count(&f, KEY_SERVICE "/")) {
		REQUIRE(fixture_count(&f, KEY_SERVICE_DUE "/"));
		f.now_ns += LOG_PATIENCE_NS; /* nobody collects the logs here */
		step();
		largest = MAX(largest, f.entry_bytes);
		nodes_work();
	}
	CHECK(largest < 512 << 10);
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/") + fixture_count(&f, KEY_CONTAINER "/"),
	          0);
}

TEST(a_service_that_grows_while_it_shrinks_keeps_the_tasks_that_were_left)
{
	open_datacenter();
	service_run("web", CLOSINGS_MAX + 6);
	put.spec.replicas = 1;
	deploy();
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), 6);
	put.spec.replicas = CLOSINGS_MAX + 6;
	deploy();
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), 6);
	for (int i = 0; i < 8; i++) {
		nodes_work();
		step();
	}
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), CLOSINGS_MAX + 6);
}

/* Before 0.5.0, a task in rotation had no record of its own. */
TEST(the_upgrade_gives_each_task_in_rotation_its_record)
{
	struct service_endpoint old;
	struct cluster dc = { 0 };
	struct strs keys;

	open_datacenter();
	service_run("web", 3);
	keys = keys_below(KEY_TASK_SERVING "/");
	REQUIRE(keys.n == 3);
	for (size_t i = 0; i < keys.n; i++)
		fixture_put(&f, keys.v[i], NULL, NULL);
	old = endpoint();
	keys = keys_below(KEY_ENDPOINT "/");
	old.service = old.template = STR_NONE;
	fixture_put(&f, keys.v[0], service_endpoint_fields, &old);
	fixture_get(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
	dc.records = 10;
	fixture_put(&f, STR(KEY_CLUSTER), cluster_fields, &dc);

	nodes_register();
	CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), 3);
	CHECK(endpoint().service.n && endpoint().template.n);
}
