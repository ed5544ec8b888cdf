/* What becomes of a create request and its image. */
#include "api/container/create.h"
#include "base/buf.h"

#include "unit/test.h"

static struct arena arena;
static struct err err;
static struct image image;

/* `text` is what stands beside the image. */
static int try_plan(struct str text, struct container_create *in)
{
	struct create_request q;

	image.config.cmd = (struct strs){ &(struct str){ "sh", 2 }, 1 };
	REQUIRE_OK(create_decode(&arena, arena_printf(&arena, "{\"Image\":\"x\",%.*s}", STR_ARG(text)), &q, &err), err);
	REQUIRE_OK(create_check(&q, false, 2, &err), err);
	return create_plan(&arena, &q, &image, in, &err);
}

static struct container plan(struct str text)
{
	struct container_create in = { 0 };

	REQUIRE_OK(try_plan(text, &in), err);
	return in.c;
}

TEST(variables_of_the_client_replace_those_of_the_image)
{
	struct str env[] = { STR("A=1"), STR("B=2"), STR("C=3"), STR("A=4"), STR("none") };
	struct container c;

	image.config.env = (struct strs){ env, 5 };
	c = plan(STR("\"Env\":[\"B\",\"C=5\",\"D=\",\"B=6\",\"E\"]"));
	CHECK_STR(strs_join(&arena, &c.config.env, ' '), "A=4 B=6 C=5 none D= E");
}

TEST(labels_ports_and_volumes_are_those_of_both)
{
	struct pair labels[] = { { STR("a"), STR("1") }, { STR("b"), STR("2") } }, ports[] = { { STR("80/tcp"), STR_NONE } };
	struct container c;

	image.config.labels = (struct pairs){ labels, 2 };
	image.config.exposed_ports = (struct pairs){ ports, 1 };
	c = plan(STR("\"Labels\":{\"b\":\"3\",\"c\":\"4\"},\"ExposedPorts\":{\"80/tcp\":{},\"81/tcp\":{}}"));
	CHECK_INT(c.config.labels.n, 3);
	CHECK_STR(*pairs_get(&c.config.labels, STR("a")), "1");
	CHECK_STR(*pairs_get(&c.config.labels, STR("b")), "3");
	CHECK_INT(c.config.exposed_ports.n, 2);
	CHECK_STR(labels[1].val, "2");                /* the image's own stay */
}

TEST(an_empty_entrypoint_is_none_and_leaves_the_command)
{
	struct str init = STR("init");

	image.config.entrypoint = (struct strs){ &init, 1 };
	CHECK_STR(plan(STR("\"Tty\":false")).path, "init");
	CHECK_STR(plan(STR("\"Entrypoint\":null")).path, "init");
	CHECK_STR(plan(STR("\"Entrypoint\":[]")).path, "sh");
	CHECK_STR(plan(STR("\"Entrypoint\":[],\"Cmd\":[\"ls\"]")).path, "ls");
	CHECK_STR(plan(STR("\"Entrypoint\":[\"\"],\"Cmd\":[\"ls\"]")).path, "ls");
}

TEST(the_networks_of_endpoints_config_are_all)
{
	struct container c = plan(STR("\"NetworkingConfig\":{\"EndpointsConfig\":{\"inner\":{}}}"));

	CHECK_INT(c.endpoints.n, 1);
	CHECK_STR(c.endpoints.v[0].network, "inner");
	c = plan(STR("\"HostConfig\":{\"NetworkMode\":\"a\"},\"NetworkingConfig\":{\"EndpointsConfig\":{\"b\":{},\"a\":{}}}"));
	CHECK_INT(c.endpoints.n, 2);
	CHECK_STR(c.endpoints.v[0].network, "a");
	c = plan(STR("\"HostConfig\":{\"NetworkMode\":\"a\"}"));
	CHECK_INT(c.endpoints.n, 1);
	CHECK_STR(c.endpoints.v[0].network, "a");
}

TEST(links_come_as_inspect_tells_them_too)
{
	struct container c = plan(STR("\"HostConfig\":{\"Links\":[\"db:data\",\"/db:/data\",\"/db:/web/data\",\"db\"]}"));

	CHECK_STR(strs_join(&arena, &c.endpoints.v[0].links, ' '), "db:data db:db");
}

/* `count` times "<what><i><end>", and `before` before all. */
static struct str many(const char *before, const char *what, const char *end, int count)
{
	auto_buf b = BUF_INIT(4 << 20);

	buf_puts(&b, before);
	for (int i = 0; i < count; i++)
		buf_printf(&b, "%s\"%s%x%s", i ? "," : "", what, (unsigned)i, end);
	return arena_str(&arena, buf_as_str(&b));
}

/* Each of these took a minute, with a transaction of the state open. */
TEST(a_create_takes_no_longer_than_its_text)
{
	const int words = REDZONE ? 35000 : 70000;    /* as many as a container may have */
	struct container_create in = { 0 };
	struct container c;

	c = plan(arena_printf(&arena, "%.*s]", STR_ARG(many("\"Env\":[", "", "=\"", words))));
	CHECK_INT(c.config.env.n, words);
	image.config.labels = c.config.labels = (struct pairs){ arena_new_n(&arena, struct pair, 50000), 50000 };
	for (size_t i = 0; i < 50000; i++)
		image.config.labels.v[i].key = arena_printf(&arena, "image%zu", i);
	CHECK_ERR(try_plan(arena_printf(&arena, "%.*s}", STR_ARG(many("\"Labels\":{", "", "\":\"\"", 50000))), &in), err, "too many words");
	CHECK_INT(in.c.config.labels.n, 100000);
}

TEST(a_long_mount_path_takes_no_more_than_its_length)
{
	auto_buf path = BUF_INIT(8192);
	struct container c;
	size_t before;

	for (int i = 0; i < 2000; i++)
		buf_puts(&path, "/a");
	image.config.volumes = (struct pairs){ arena_new_n(&arena, struct pair, 100), 100 };
	for (size_t i = 0; i < 100; i++)
		image.config.volumes.v[i].key = arena_printf(&arena, "%.*s/./b/../%zu/", STR_ARG(buf_as_str(&path)), i);
	before = arena.total;
	c = plan(STR("\"Tty\":false"));
	CHECK_INT(c.mounts.n, 100);
	CHECK_STR(c.mounts.v[7].destination, arena_printf(&arena, "%.*s/7", STR_ARG(buf_as_str(&path))));
	CHECK(arena.total - before < 4 << 20);        /* 400 MB once */
}
