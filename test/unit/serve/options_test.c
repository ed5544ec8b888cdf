/* Where other nodes are told to reach this one. */
#include "serve/options.h"

#include "base/ip.h"
#include "unit/test.h"

#include <sched.h>
#include <unistd.h>

/* Clouds call machines by their addresses: such a name is none. */
TEST(other_nodes_are_told_an_address)
{
	static const char name[] = "172-105-1-2.ip.example.com";
	struct serve_options o = { .docker = "", .cloudapi = "", .peer = "0.0.0.0:2377", .hosts = "" };
	auto_arena a = ARENA_INIT;
	struct str host, port;
	struct ip ip;

	SKIP_UNLESS_ROOT();
	REQUIRE(unshare(CLONE_NEWUTS) == 0 && sethostname(name, sizeof name - 1) == 0);
	REQUIRE(host_port_cut(serve_address(&o, &a, o.peer), &host, &port));
	CHECK(ip_parse(host, &ip) && ip.family == 4);
	CHECK_STR(port, "2377");
}

TEST(a_name_becomes_an_address)
{
	char host[256];
	int64_t port;
	struct err e;

	REQUIRE_OK(host_port_resolve("--peer", "localhost:2377", host, &port, &e), e);
	CHECK_STR(host, "127.0.0.1");
	CHECK_INT(port, 2377);
}
