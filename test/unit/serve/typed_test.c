/* What a joining machine is given, as people paste it. */
#include "model/node/token.h"
#include "serve/options.h"

#include "unit/test.h"

#define HEX "0123456789abcdef0123456789abcdef"

static const char *joins(const char *typed)
{
	char *argv[] = { "serve", "--token", "t", "--join", (char *)typed };
	struct serve_options o;
	struct err e;

	return serve_options_parse(5, argv, &o, &e) ? "rejected" : o.join;
}

TEST(join_addresses)
{
	CHECK_STR(joins("192.0.2.1"), "192.0.2.1:2377");
	CHECK_STR(joins(" 'HTTPS://node1:99/'\r"), "node1:99");
	CHECK_STR(joins("tcp://node1/"), "node1:2377");
	CHECK_STR(joins("2001:db8::1"), "[2001:db8::1]:2377");
	CHECK_STR(joins("[2001:db8::1]:5"), "[2001:db8::1]:5");
	CHECK_STR(joins("node1:8443#sha256:ab"), "rejected");
	CHECK_STR(joins("192.0.2.0/24"), "rejected");
	CHECK_STR(joins(""), "rejected");
}

TEST(tokens)
{
	auto_arena a = ARENA_INIT;
	struct err e = { 0 };
	struct token t;

	REQUIRE_OK(token_parse(&a, STR("\"triton-" HEX "\r\n " HEX "-" HEX "\"\r\n"), &t, &e), e);
	CHECK_STR(t.authority, "sha256:" HEX HEX);
	CHECK_STR(t.secret, HEX);
}
