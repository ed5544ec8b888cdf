#include "os/net/tcp_inbound.h"

#include "base/fd.h"
#include "os/net/netlink.h"
#include "os/net/netns.h"
#include "unit/test.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

static struct err e;

struct tally {
	int silent, answered;
};

static bool count(void *ctx, const struct tcp_inbound *c)
{
	struct tally *t = ctx;

	t->answered += c->has_sent;
	t->silent += !c->has_sent;
	return false;
}

static bool tally_is(int netns, int silent, int answered)
{
	struct tally t = { 0 };

	return tcp_inbound_any(netns, count, &t, &e) == 0 && t.silent == silent &&
	       t.answered == answered;
}

static struct sockaddr_in port_80_of(const char *ip)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
		                     .sin_port = htons(80),
		                     .sin_addr.s_addr = inet_addr(ip) };
}

/* The source address is 127.0.0.1. */
static int connect_to(int netns, const char *ip)
{
	struct sockaddr_in to = port_80_of(ip);
	int fd = netns_socket(netns, AF_INET, SOCK_STREAM, 0, &e);

	CHECK(connect(fd, (struct sockaddr *)&to, sizeof to) == 0);
	return fd;
}

TEST(only_open_connections_from_other_addresses_to_a_listener_are_inbound)
{
	auto_fd netns = -1, listener = -1, own = -1, own_end = -1, client = -1, end = -1;
	struct sockaddr_in any = port_80_of("0.0.0.0");
	auto_netlink nl = NETLINK_INIT;

	SKIP_UNLESS_ROOT();
	netns = netns_new(&e);
	REQUIRE_OK(netlink_open(&nl, netns, &e), e);
	link_set_up(&nl, 1);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	listener = netns_socket(netns, AF_INET, SOCK_STREAM, 0, &e);
	CHECK(bind(listener, (struct sockaddr *)&any, sizeof any) == 0 && listen(listener, 2) == 0);

	own = connect_to(netns, "127.0.0.1");
	own_end = accept(listener, NULL, NULL);
	CHECK(own_end >= 0 && tally_is(netns, 0, 0));
	client = connect_to(netns, "127.0.0.2");
	end = accept(listener, NULL, NULL);
	CHECK(tally_is(netns, 1, 0));
	CHECK(write(end, "x", 1) == 1);
	CHECK(tally_is(netns, 0, 1));
	fd_close(&end);
	CHECK(tally_is(netns, 0, 0));
}

TEST(the_lowest_listeners_are_listed_once_each)
{
	static const char *const ips[] = { "127.0.0.3", "127.0.0.1", "127.0.0.4", "127.0.0.1",
		                           "127.0.0.2" };
	auto_netlink nl = NETLINK_INIT;
	struct tcp_listener found[3];
	auto_fd netns = -1;
	int fds[5], on = 1;

	SKIP_UNLESS_ROOT();
	netns = netns_new(&e);
	REQUIRE_OK(netlink_open(&nl, netns, &e), e);
	link_set_up(&nl, 1);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	for (int i = 0; i < 5; i++) {
		struct sockaddr_in at = port_80_of(ips[i]);

		fds[i] = netns_socket(netns, AF_INET, SOCK_STREAM, 0, &e);
		CHECK(setsockopt(fds[i], SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) == 0 &&
		      bind(fds[i], (struct sockaddr *)&at, sizeof at) == 0 &&
		      listen(fds[i], 1) == 0);
	}
	CHECK_INT(tcp_listeners(netns, found, 3, &e), 3);
	for (uint32_t i = 0; i < 3; i++)
		CHECK(found[i].port == 80 && ip_v4(found[i].ip) == 0x7f000001 + i);
	for (int i = 0; i < 5; i++)
		close(fds[i]);
}
