/* The flow cache, with real connections. */
#include "unit/overlay/connections.h"

#include "base/fd.h"
#include "os/net/netns.h"
#include "os/net/nft.h"
#include "os/tunable.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

static bool skips(struct connection c, int ns)
{
	long before;

	talk(c); /* warms up */
	before = routed(ns);
	talk(c);
	return before > 0 && routed(ns) - before < ROUNDS / 4;
}

static void check_cached(struct connection c, int container)
{
	const char *dev = "/proc/thread-self/net/dev";
	auto_fd network = namespace_of("one");
	long ordinary, received;

	talk(c);      /* warms up */
	usleep(1000); /* the pause after which packets skip queues */
	ordinary = routed(network) + routed(node);
	received = figure(container, dev, "eth0", 1);
	talk(c);
	CHECK(ordinary > 0 && routed(network) + routed(node) - ordinary < ROUNDS / 2);
	CHECK(figure(container, dev, "eth0", 1) - received >= ROUNDS); /* as the bill counts */
}

TEST_LIMIT(established_connections_skip_the_network_and_the_node, 60)
{
	int a;

	setup();
	a = published_container();
	use_real_checksums(outside, "wire");
	check_cached(connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80)), a);
	check_cached(connect_to(a, OUTSIDE, 81, serve(outside, "0.0.0.0", 81)), a);
	use_real_checksums(a, "eth0");
	check_cached(connect_to(a, OUTSIDE, 82, serve(outside, "0.0.0.0", 82)), a);
}

TEST(an_own_address_is_cached_too)
{
	int a;

	setup();
	a = own_container();
	check_cached(connect_to(outside, OWN, 80, serve(a, "0.0.0.0", 80)), a);
}

static void check_last_word(int client, int container, int ns)
{
	struct connection c = connect_to(client, NODE, 8080, serve(container, "0.0.0.0", 80));
	auto_nft t = NFT_INIT;

	talk(c);
	REQUIRE_OK(nft_open(&t, ns, &e), e);
	nft_table_replace(&t, NFT_IPV4, "closed");
	nft_chain(&t, "forward", NFT_FILTER, NFT_FORWARD, 0, NFT_DROP);
	REQUIRE_OK(nft_commit(&t, &e), e);
	usleep(1100000);
	CHECK(!arrives(c.client, c.server, 100));
	CHECK(!arrives(c.server, c.client, 100));
}

TEST(the_ordinary_way_has_the_last_word_within_a_second)
{
	int a;

	setup();
	a = published_container();
	check_last_word(outside, a, namespace_of("one"));
}

TEST(so_has_the_firewall_of_the_host)
{
	setup();
	check_last_word(outside, published_container(), node);
}

/* As the door reaches a task. */
TEST_LIMIT(established_connections_between_networks_skip_the_node, 60)
{
	int a, client;

	setup();
	a = published_container();
	ensure("two", "172.17.0.0/16");
	client = container("two", "172.17.0.2/16");
	use_real_checksums(client, "eth0");
	check_cached(connect_to(client, NODE, 8080, serve(a, "0.0.0.0", 80)), a);
}

TEST(the_host_has_the_last_word_between_networks)
{
	int a;

	setup();
	a = published_container();
	ensure("two", "172.18.0.0/16");
	check_last_word(container("two", "172.18.0.2/16"), a, node);
}

TEST(neighbours_are_cached_and_counted)
{
	const char *dev = "/proc/thread-self/net/dev";
	struct connection c;
	long received;
	int a;

	setup();
	a = published_container();
	c = connect_to(container("one", "172.17.0.3/16"), "172.17.0.2", 80,
	               serve(a, "0.0.0.0", 80));
	talk(c);
	usleep(1000);
	received = figure(a, dev, "eth0", 1);
	talk(c);
	CHECK(figure(a, dev, "eth0", 1) - received >= ROUNDS);
}

TEST(a_new_link_is_cached_but_not_what_the_host_routes)
{
	int a, far;

	setup();
	a = published_container();
	far = netns_new(&e);
	wire_as("second", 901, node, far, "203.0.113.1/24", "203.0.113.2/24");
	route_by(far, "203.0.113.1");
	route_by(outside, NODE);
	REQUIRE_OK(overlay_sync(o, &e), e);
	check_cached(connect_to(far, "203.0.113.1", 8080, serve(a, "0.0.0.0", 80)), a);
	CHECK(!skips(connect_to(far, OUTSIDE, 80, serve(outside, "0.0.0.0", 80)), node));
}

/* Both nodes route what is relayed, and count that. */
TEST_LIMIT(established_connections_between_nodes_are_cached_and_counted, 60)
{
	struct overlay_port p = port("one", "", 8080, "172.17.0.3", 80);
	const char *dev = "/proc/thread-self/net/dev";
	struct member first, second;
	struct connection c;
	long received;
	int far;

	setup();
	overlay_close(o);
	far = netns_new(&e);
	wire_as("second", 901, node, far, "203.0.113.1/24", "203.0.113.2/24");
	first = join(0);
	second = join(1);
	REQUIRE_OK(overlay_ports_set(first.overlay, &p, 1, &e), e);
	use_real_checksums(far, "wire");
	use_real_checksums(outside, "wire");
	use_real_checksums(second.container, "eth0");
	c = connect_to(far, "203.0.113.1", 8080, serve(second.container, "0.0.0.0", 80));
	CHECK(skips(c, first.network));
	received = figure(second.container, dev, "eth0", 1);
	CHECK(skips(c, second.network));
	CHECK(figure(second.container, dev, "eth0", 1) - received >= 2 * ROUNDS);
}

/* VXLAN would send them to every node, without the limit that broadcasts have. */
TEST(cached_packets_stop_when_a_remote_container_is_withdrawn)
{
	struct overlay_remote both[] = { remote("172.17.0.252", OUTSIDE, true),
		                         remote("172.17.0.3", OUTSIDE, false) };
	struct overlay_remote gone = { .owner = "172.17.0.3" };
	struct member first, second;
	struct connection one, two;
	int listener;

	setup();
	overlay_close(o);
	first = join(0);
	second = join(1);
	listener = serve(second.container, "0.0.0.0", 80);
	talk(one = connect_to(first.container, "172.17.0.3", 80, listener));
	REQUIRE_OK(overlay_remotes_set(first.overlay, STR("one"), both, 1, &e), e);
	CHECK(!arrives(one.client, one.server, 100));

	REQUIRE_OK(overlay_remotes_set(first.overlay, STR("one"), both, 2, &e), e);
	talk(two = connect_to(first.container, "172.17.0.3", 80, listener));
	REQUIRE(overlay_remotes_change(first.overlay, STR("one"), &gone, 1, &e) == 0);
	CHECK(!arrives(two.client, two.server, 100));
}

TEST(a_link_with_a_small_mtu_is_left_to_the_kernel)
{
	int a;

	setup();
	a = published_container();
	set_mtu(node, 1400);
	REQUIRE_OK(overlay_sync(o, &e), e);
	CHECK(!skips(connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80)), node));
}

/* The container promises segments of 9,000 bytes, which its uplink cannot carry. */
TEST(segments_above_the_mtu_are_left_to_the_kernel)
{
	static char block[20000];
	const char *snmp = "/proc/thread-self/net/snmp";
	auto_netlink nl = NETLINK_INIT;
	struct connection c;
	int a;

	setup();
	set_mtu(node, 9000);
	set_mtu(outside, 9000);
	a = published_container();
	REQUIRE_OK(netlink_open(&nl, a, &e), e);
	link_set_mtu(&nl, link_index(&nl, "eth0"), 9000);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	c = connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80));
	REQUIRE(skips(c, node));
	REQUIRE(write(c.client, block, sizeof block) == sizeof block);
	REQUIRE(recv(c.server, block, sizeof block, MSG_WAITALL) == sizeof block);
	CHECK(figure(node, snmp, "Ip: 1", 17) > 0); /* FragFails: the sender was told */
}

static struct str liberal(struct arena *a)
{
	return tunable_read(a, AT_FDCWD, "/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal");
}

TEST(the_node_is_left_alone_on_request_and_restored_at_the_end)
{
	struct overlay_config untuned = { .run_dir = test_dir() };
	auto_arena arena = ARENA_INIT;
	struct connection c;
	int a;

	setup();
	CHECK(str_is(liberal(&arena), "0"));
	a = published_container();
	c = connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80));
	check_cached(c, a);
	overlay_close(o);
	REQUIRE((o = overlay_open(&untuned, &e)));
	ensure("one", "172.17.0.0/16");
	REQUIRE_OK(overlay_sync(o, &e), e);
	usleep(1100000);
	CHECK(!skips(c, node) && skips(c, namespace_of("one")));
	CHECK(str_is(liberal(&arena), "1"));
	REQUIRE_OK(overlay_remove_all(o, &e), e);
	CHECK(str_is(liberal(&arena), "0"));
}

/* The headers of a cached connection, sent by a neighbour, and by the same address elsewhere. */
TEST(a_cached_connection_is_its_senders_alone)
{
	struct mac mac = mac_of_ip(ip("172.17.0.2"));
	uint8_t frame[200];
	struct connection c;
	int a, senders[3], sent, heard;
	ssize_t n;

	setup();
	a = published_container();
	ensure("two", "172.17.0.0/16");
	senders[0] = raw(container("one", "172.17.0.3/16"), 0);
	senders[1] = raw(container("two", "172.17.0.2/16"), 0);
	senders[2] = raw(a, 0);
	c = connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80));
	talk(c);
	sent = raw(a, 3); /* ETH_P_ALL */
	REQUIRE(arrives(c.server, c.client, 2000));
	do
		n = recv(sent, frame, sizeof frame, 0);
	while (n > 0 && memcmp(frame + 6, mac.b, 6) != 0);
	REQUIRE(n > 0);
	heard = netns_socket(outside, AF_INET, SOCK_RAW | SOCK_NONBLOCK, IPPROTO_TCP, &e);
	for (int i = 0; i < 3; i++) {
		uint8_t packet[200];
		bool got = false;

		frame[n - 1] = (uint8_t)i;
		REQUIRE(send(senders[i], frame, (size_t)n, 0) == n);
		while (poll(&(struct pollfd){ heard, POLLIN, 0 }, 1, 50) == 1)
			got |= recv(heard, packet, sizeof packet, 0) == n - 14 &&
			       packet[n - 15] == i && (packet[20] << 8 | packet[21]) == 8080;
		CHECK_INT(got, i == 2);
	}
}

static long seconds_left_in(int ns)
{
	int back = netns_enter(ns, &e);
	FILE *f = fopen("/proc/thread-self/net/nf_conntrack", "re");
	char seconds[20];

	netns_leave(back);
	if (!f)
		SKIP("the kernel does not list connections in /proc");
	REQUIRE(fscanf(f, "%*s %*s %*s %*s %19s", seconds) == 1);
	fclose(f);
	return strtol(seconds, NULL, 10);
}

/* Both namespaces track the connection, and must agree. */
static bool seconds_left_between(long least, long most)
{
	auto_fd network = namespace_of("one");
	long inner = seconds_left_in(network), outer = seconds_left_in(node);

	return inner >= least && inner <= most && outer >= least && outer <= most;
}

TEST(conntrack_keeps_a_connection_after_a_stream)
{
	static char block[1 << 15];
	struct connection c;
	int a;

	setup();
	a = published_container();
	c = connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80));
	for (int i = 0; i < 1000; i++)
		REQUIRE(write(c.server, block, sizeof block) == sizeof block &&
		        recv(c.client, block, sizeof block, MSG_WAITALL) == sizeof block);
	usleep(1100000);
	talk(c);
	CHECK(seconds_left_between(7000, LONG_MAX));
	close(c.server);
	CHECK(recv(c.client, block, 1, 0) == 0 && seconds_left_between(0, 120));
}

/* An entry that stayed would lead the client's port to a container that is long gone. */
TEST_LIMIT(established_connections_leave_conntrack_when_they_are_reset, 60)
{
	struct overlay_port p = port("one", "", 8080, "172.17.0.3", 80);
	struct sockaddr_in from[2], to = sa(NODE, 8080);
	int a, listener;

	setup();
	a = published_container();
	use_real_checksums(outside, "wire");
	listener = serve(a, "0.0.0.0", 80);
	for (int by_server = 0; by_server < 2; by_server++) {
		struct connection c = connect_to(outside, NODE, 8080, listener);

		getsockname(c.client, (struct sockaddr *)&from[by_server],
		            &(socklen_t){ sizeof *from });
		REQUIRE(skips(c, node));
		if (by_server)
			reset(c.server, c.client);
		else
			reset(c.client, c.server);
		close(by_server ? c.client : c.server);
	}
	listener = serve(container("one", "172.17.0.3/16"), "0.0.0.0", 80);
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	for (int i = 0; i < 2; i++) {
		int again = netns_socket(outside, AF_INET, SOCK_STREAM, 0, &e);

		REQUIRE(bind(again, (struct sockaddr *)&from[i], sizeof *from) == 0);
		REQUIRE(connect(again, (struct sockaddr *)&to, sizeof to) == 0);
		REQUIRE(poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, 2000) == 1);
		accept(listener, NULL, NULL);
	}
}

TEST(conntrack_sees_all_of_a_short_connection)
{
	struct connection c;
	int a;

	setup();
	a = published_container();
	c = connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80));
	for (int i = 0; i < 10; i++)
		REQUIRE(arrives(c.server, c.client, 2000) && arrives(c.client, c.server, 2000));
	setsockopt(c.server, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 },
	           sizeof(struct linger));
	close(c.server);
	CHECK(poll(&(struct pollfd){ c.client, POLLIN, 0 }, 1, 2000) == 1 &&
	      seconds_left_between(0, 10));
}

TEST(a_restart_keeps_connections_and_the_cache)
{
	struct connection c;
	int a;

	setup();
	a = published_container();
	c = connect_to(outside, NODE, 8080, serve(a, "0.0.0.0", 80));
	talk(c);
	overlay_close(o);
	check_cached(c, a);
	REQUIRE((o = open_at("", (struct ip){ 0 })));
	ensure("one", "172.17.0.0/16");
	check_cached(c, a);
}
