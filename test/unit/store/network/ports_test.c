/* What is left of the ports that triton chooses from, when others have taken most. */
#include "model/network/pool.h"
#include "model/node/failover.h"
#include "model/service/service.h"
#include "model/service/service_endpoint.h"
#include "unit/store/fixture.h"

static struct fixture f;

static void open_with_taken(int first, int last)
{
	struct txn t;

	fixture_open(&f);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (int port = first; port <= last; port++)
		REQUIRE_OK(txn_put_raw(&t, arena_printf(&f.a, KEY_PORT "/tcp/%d/0.0.0.0", port),
		                       STR("other"), &f.e),
		           f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static int run(const char *protocol, size_t count, int first)
{
	struct container_create q = { .c.image_id = f.image_id };
	struct container c = { 0 };

	for (size_t i = 0; i < count; i++)
		ARENA_APPEND(&f.a, &q.c.ports,
		             (struct published_port){ .proto = str_of(protocol),
		                                      .container_port = 80 + (int64_t)i,
		                                      .host_port = first ? first + (int64_t)i : 0,
		                                      .ephemeral = !first });
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	return RUN(&f, CMD_CONTAINER_START, by_id, { c.id });
}

TEST(containers_get_a_share_of_the_last_ports)
{
	open_with_taken(33168, 60999);
	CHECK_ERR(run("tcp", 100, 0), f.e, "most ports from 32768 to 60999 are taken");
	CHECK_ERR(run("tcp", 100, 33000), f.e, "most ports");
	CHECK_OK(run("tcp", 16, 0), f.e);
	CHECK_OK(run("tcp", 16, 0), f.e);
	CHECK_ERR(run("tcp", 16, 0), f.e, "most ports");
	CHECK_OK(run("udp", 100, 0), f.e);
	CHECK_OK(run("tcp", 100, 8000), f.e);
	fixture_close(&f);
}

static struct network net;

static int published; /* for the next deploy; 0: any */
static struct by_id deployed;

static int deploy(const char *name, size_t count)
{
	struct endpoint_settings joined = { .network = net.name,
		                            .network_id = net.id,
		                            .gateway = net.gateway };
	struct service_put put = { .spec = { .name = str_of(name), .template = STR("one") },
		                   .template.container = { .image_id = f.image_id,
		                                           .endpoints = { &joined, 1 } } };

	for (size_t i = 0; i < count; i++)
		ARENA_APPEND(&f.a, &put.spec.ports,
		             (struct service_port){ .protocol = STR("tcp"),
		                                    .mode = STR("ingress"),
		                                    .published = published,
		                                    .target = 80 + (int64_t)i });
	return fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &deployed);
}

static void network_begin(void)
{
	struct node n = { .id = STR("node1"), .records = triton_records };

	n.cpus = 8;
	n.memory = n.disk = 800LL << 30;
	pairs_add(&f.a, &n.listeners, STR("peer"), STR("192.0.2.1:7000"));
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	REQUIRE_OK(fixture_run(&f, CMD_NETWORK_CREATE, network_fields,
	                       &(struct network){ .name = STR("front") }, network_fields, &net),
	           f.e);
}

TEST(services_get_a_share_of_the_last_ports)
{
	open_with_taken(30100, 32767);
	network_begin();
	CHECK_OK(deploy("small", 16), f.e);
	CHECK_ERR(deploy("more", 1), f.e, "most ports from 30000 to 32767 are taken");
	fixture_close(&f);
}

TEST(a_tenant_cannot_wait_for_the_ports_of_ssh_and_of_triton)
{
	struct account alice = { 0 };

	fixture_open(&f);
	network_begin();
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .tenants = STR("on") }), f.e);
	f.operator_ = false;
	published = 22;
	CHECK_ERR(deploy("git", 1), f.e, "is kept for the servers' SSH");
	CHECK_ERR(run("tcp", 1, 22), f.e, "is kept for the servers' SSH");
	CHECK_ERR(run("udp", 1, 7001), f.e, "WireGuard");
	CHECK_OK(run("udp", 1, 22), f.e);
	REQUIRE(fixture_get(&f, STR(KEY_ACCOUNT "/alice"), account_fields, &alice));
	alice.unfiltered = true;
	fixture_put(&f, STR(KEY_ACCOUNT "/alice"), account_fields, &alice);
	CHECK_OK(deploy("git", 1), f.e);
	fixture_close(&f);
}

static struct str address_of(const char *service)
{
	struct service_endpoint endpoint = { 0 };

	REQUIRE_OK(deploy(service, 1), f.e);
	fixture_get(&f, service_endpoint_key(&f.a, f.account, deployed.id), service_endpoint_fields,
	            &endpoint);
	return endpoint.own.ip;
}

TEST(a_service_gets_the_pool_address_that_its_namesake_had)
{
	fixture_open(&f);
	network_begin();
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_POOL_ADD, pool,
	               { .name = STR("lan"),
	                 .subnet = STR("192.0.2.0/24"),
	                 .range = STR("192.0.2.10-192.0.2.19") }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_POOL_REPORT, pool_report,
	               { .pool = STR("lan"), .link.node = STR("node1") }),
	           f.e);
	published = 80;
	CHECK_STR(address_of("web"), "192.0.2.10");
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { deployed.id }), f.e);
	CHECK_STR(address_of("other"), "192.0.2.11");
	CHECK_STR(address_of("web"), "192.0.2.10");
	fixture_close(&f);
}
