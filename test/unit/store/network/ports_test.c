/* What is left of the ports that triton chooses from, when others have taken most. */
#include "model/service/service.h"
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
		                                    .target = 80 + (int64_t)i });
	return fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, NULL, NULL);
}

TEST(services_get_a_share_of_the_last_ports)
{
	open_with_taken(30100, 32767);
	REQUIRE_OK(
		RUN(&f, CMD_NODE_REGISTER, node, { .id = STR("node1"), .records = triton_records }),
		f.e);
	REQUIRE_OK(fixture_run(&f, CMD_NETWORK_CREATE, network_fields,
	                       &(struct network){ .name = STR("front") }, network_fields, &net),
	           f.e);
	CHECK_OK(deploy("small", 16), f.e);
	CHECK_ERR(deploy("more", 1), f.e, "most ports from 30000 to 32767 are taken");
	fixture_close(&f);
}
