#include "image/egress.h"

#include "unit/test.h"

static struct err e;

static int init(struct str mirror, struct str insecure)
{
	return egress_init(
		&(struct egress){ .mirrors = { &mirror, 1 }, .insecure = { &insecure, 1 } }, &e);
}

TEST(malformed_flags_are_refused_by_name)
{
	CHECK_OK(init(STR("r.test:5000=https://m.test/a"), STR("http://[fd00::1]:5000")), e);
	CHECK_ERR(init(STR("m.test"), STR("r")), e, "--registry-mirror: \"m.test\" is not an http");
	CHECK_ERR(init(STR("https://m.test/?a=b"), STR("r")), e, "REGISTRY=URL");
	CHECK_ERR(init(STR("https://u:p@m.test"), STR("r")), e, "password");
	CHECK_ERR(init(STR("https://m.test"), STR("10.0.0.0/33")), e, "--insecure-registry");
	CHECK_ERR(init(STR("https://m.test"), STR("")), e, "--insecure-registry");
}

TEST(loopback_is_never_proxied)
{
	struct egress settings = { .https_proxy = STR("proxy.test:3128") };
	const struct address_scope anywhere = { .most = ADDRESS_LOOPBACK, .own = true };
	struct egress_route route;
	auto_arena a = ARENA_INIT;

	REQUIRE_OK(url_parse(&a, STR("https://127.0.0.1"), &route.url, &e), e);
	CHECK_OK(egress_route(&a, &settings, &anywhere, &route, &e), e);
	CHECK_STR(route.proxy.host, "");
	route.url.host = STR("192.0.2.1");
	CHECK_OK(egress_route(&a, &settings, &anywhere, &route, &e), e);
	CHECK_STR(route.proxy.host, "proxy.test");
}
