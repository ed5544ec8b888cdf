/* The short way, with real connections. */
#include "unit/overlay/connections.h"

#include "base/fd.h"
#include "os/net/netlink.h"
#include "os/net/netns.h"
#include "os/net/nft.h"
#include "overlay/balance.h"
#include "overlay/firewall.h"
#include "overlay/short_ways.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define SNMP  "/proc/thread-self/net/snmp"
#define TRIES 500 /* a way lasts 0.1 s, which a busy machine may miss */

/* From a client's namespace to a listener, through a namespace that routes. */
struct path {
	int client;
	const char *address;
	uint16_t port;
	int listener, through;
};

static struct path published_path(int container)
{
	return (struct path){ outside, NODE, 8080, serve(container, "0.0.0.0", 80),
		              namespace_of("one") };
}

static void hang_up(struct connection c)
{
	char byte;

	close(c.server);
	REQUIRE(read(c.client, &byte, 1) == 0);
	close(c.client);
}

/* Its client is -1 if none of so many connections has skipped routing. */
static struct connection try_short(struct path p, int tries)
{
	for (int i = 0; i < tries; i++) {
		long before = routed(p.through);
		struct connection c = connect_to(p.client, p.address, p.port, p.listener);

		if (routed(p.through) == before)
			return c;
		hang_up(c);
	}
	return (struct connection){ -1, -1 };
}

static struct connection connect_short(struct path p)
{
	struct connection c = try_short(p, TRIES);

	REQUIRE(c.client >= 0);
	return c;
}

static bool is_closed(struct path p)
{
	return try_short(p, 10).client < 0;
}

static struct sockaddr_in local_end(int fd)
{
	struct sockaddr_in a;

	REQUIRE(getsockname(fd, (struct sockaddr *)&a, &(socklen_t){ sizeof a }) == 0);
	return a;
}

static struct sockaddr_in remote_end(int fd)
{
	struct sockaddr_in a;

	REQUIRE(getpeername(fd, (struct sockaddr *)&a, &(socklen_t){ sizeof a }) == 0);
	return a;
}

/* The socket, or -1 if nothing has answered in time. */
static int connect_from(struct sockaddr_in from, uint16_t port, int timeout_ms)
{
	struct timeval limit = { timeout_ms / 1000, timeout_ms % 1000 * 1000L };
	auto_fd s = netns_socket(outside, AF_INET, SOCK_STREAM, 0, &e);
	struct sockaddr_in to = sa(NODE, port);

	setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
	REQUIRE(bind(s, (struct sockaddr *)&from, sizeof from) == 0);
	return connect(s, (struct sockaddr *)&to, sizeof to) ? -1 : fd_take(&s);
}

static int accept_next(int listener)
{
	REQUIRE(poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, 5000) == 1);
	return accept(listener, NULL, NULL);
}

static bool both_ways(struct connection c)
{
	return arrives(c.server, c.client, 5000) && arrives(c.client, c.server, 5000);
}

static bool block_arrives(int from, int to)
{
	static char block[20000];

	setsockopt(to, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 10, 0 }, sizeof(struct timeval));
	return write(from, block, sizeof block) == sizeof block &&
	       recv(to, block, sizeof block, MSG_WAITALL) == sizeof block;
}

static void guard(const char *address)
{
	struct wide_range guarded = range_of_ip(ip(address ?: NODE));
	struct fw_filter f = { .table[0].in.guarded = { &guarded, address != NULL } };

	REQUIRE_OK(overlay_firewall_set(o, STR("one"), &f, false, &e), e);
}

static void restart(void)
{
	overlay_close(o);
	REQUIRE((o = open_at("", (struct ip){ 0 })));
}

TEST(a_published_port_skips_the_network_from_syn_to_fin)
{
	const char *dev = "/proc/thread-self/net/dev";
	struct connection c;
	long before, received;
	struct path p;
	int a;

	setup();
	p = published_path(a = published_container());
	use_real_checksums(outside, "wire");
	use_real_checksums(a, "eth0");
	c = connect_short(p);
	CHECK_INT(remote_end(c.server).sin_addr.s_addr, local_end(c.client).sin_addr.s_addr);
	CHECK_INT(remote_end(c.server).sin_port, local_end(c.client).sin_port);
	before = routed(p.through);
	received = figure(a, dev, "eth0", 1);
	talk(c);
	CHECK(figure(a, dev, "eth0", 1) - received >= ROUNDS); /* as the bill counts */
	CHECK(block_arrives(c.server, c.client) && block_arrives(c.client, c.server));
	hang_up(c);
	CHECK(routed(p.through) - before < 5); /* a stalled machine sends some the ordinary way */
}

/* If it did not, the table would fill up, and all would take the ordinary way. */
TEST_LIMIT(a_connection_that_ends_frees_its_slot, 60)
{
	struct path p;

	setup();
	p = published_path(published_container());
	for (int ending = 0; ending < 3; ending++) {
		struct sockaddr_in from = sa(OUTSIDE, (uint16_t)(2000 + ending));
		int in_a_row = 0;

		for (int i = 0; i < 50 && in_a_row < 2; i++) {
			struct connection c;
			long before;
			char byte;

			usleep(50000); /* a slot rests for 30 ms */
			hang_up(connect_short(p));
			before = routed(p.through);
			REQUIRE((c.client = connect_from(from, 8080, 5000)) >= 0);
			c.server = accept_next(p.listener);
			in_a_row = routed(p.through) == before ? in_a_row + 1 : 0;
			if (ending)
				setsockopt(ending == 1 ? c.server : c.client, SOL_SOCKET, SO_LINGER,
				           &(struct linger){ 1, 0 }, sizeof(struct linger));
			close(ending == 2 ? c.client : c.server);
			CHECK(read(ending == 2 ? c.server : c.client, &byte, 1) <= 0);
			close(ending == 2 ? c.server : c.client);
		}
		CHECK_INT(in_a_row, 2);
	}
}

TEST(a_short_connection_outlives_a_restart_and_its_port)
{
	struct connection c;
	struct path p;

	setup();
	p = published_path(published_container());
	c = connect_short(p);
	restart();
	CHECK(both_ways(c));
	ensure("one", "172.17.0.0/16");
	CHECK(both_ways(c));
	connect_short(p);
	REQUIRE_OK(overlay_ports_set(o, NULL, 0, &e), e);
	CHECK(both_ways(c));
	CHECK_INT(reach(outside, NODE, 8080, -1, NULL), ECONNREFUSED);
}

TEST(a_guard_closes_the_short_way_and_leaves_connections_open)
{
	struct sockaddr_in from;
	struct connection c;
	struct path p;

	setup();
	p = published_path(published_container());
	c = connect_short(p);
	guard("172.17.0.2");
	CHECK_INT(reach(outside, NODE, 8080, -1, NULL), ETIMEDOUT);
	CHECK(both_ways(c));

	from = local_end(c.client); /* its slot admits no successor */
	setsockopt(c.server, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 },
	           sizeof(struct linger));
	close(c.server);
	CHECK(read(c.client, &(char){ 0 }, 1) < 0);
	close(c.client);
	CHECK(connect_from(from, 8080, 100) < 0);

	guard("172.17.0.9"); /* its rules may log, or tell clients apart */
	CHECK(is_closed(p));
	guard(NULL);
	connect_short(p);
}

/* The earlier process's programs go on until the network is needed again. */
TEST(a_restart_closes_the_short_way_until_the_rules_are_known)
{
	struct path p;

	setup();
	p = published_path(published_container());
	connect_short(p);
	restart();
	CHECK(is_closed(p));
	guard("172.17.0.9");
	restart();
	ensure("one", "172.17.0.0/16");
	CHECK(is_closed(p));
}

/* The link from the node to the client is narrower than either end knows. */
TEST_LIMIT(a_short_connection_learns_the_mtu_and_takes_fragments, 60)
{
	auto_netlink nl = NETLINK_INIT;
	struct connection c;
	struct path p;
	int a;

	setup();
	p = published_path(a = published_container());
	p.client = netns_new(&e);
	wire_as("second", 901, outside, p.client, "203.0.113.1/24", "203.0.113.2/24");
	route_by(p.client, "203.0.113.1");
	route_by(node, OUTSIDE);
	netns_enter(outside, &e);
	REQUIRE_OK(netns_sysctl("ipv4/ip_forward", "1", false, &e), e);
	netns_enter(node, &e);
	use_real_checksums(a, "eth0");
	use_real_checksums(p.client, "wire");
	REQUIRE_OK(netlink_open(&nl, outside, &e), e);
	c = connect_short(p);

	link_set_mtu(&nl, 901, 1000);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	CHECK(block_arrives(c.server, c.client));
	CHECK(figure(outside, SNMP, "Ip: 1", 17) > 0); /* FragFails */

	link_set_mtu(&nl, 901, 1500);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	set_mtu(outside, 1000);
	setsockopt(c.client, IPPROTO_IP, IP_MTU_DISCOVER, &(int){ IP_PMTUDISC_DONT }, sizeof(int));
	CHECK(block_arrives(c.client, c.server));
	CHECK(figure(outside, SNMP, "Ip: 1", 18) > 0); /* FragCreates */
	CHECK(both_ways(c));
}

/* Its frame, sent by a neighbour, by the same address elsewhere, under another MAC, and unchanged.
 */
TEST(a_short_connection_is_its_senders_alone)
{
	struct mac mac = mac_of_ip(ip("172.17.0.2"));
	int a, senders[4], sent, heard;
	struct connection c;
	uint8_t frame[200];
	ssize_t n;

	setup();
	c = connect_short(published_path(a = published_container()));
	ensure("two", "172.17.0.0/16");
	senders[0] = raw(container("one", "172.17.0.3/16"), 0);
	senders[1] = raw(container("two", "172.17.0.2/16"), 0);
	senders[2] = senders[3] = raw(a, 0);
	sent = raw(a, 3); /* ETH_P_ALL */
	REQUIRE(arrives(c.server, c.client, 2000));
	do
		n = recv(sent, frame, sizeof frame, 0);
	while (n > 0 && (memcmp(frame + 6, mac.b, 6) != 0 || frame[n - 1] != 'o'));
	REQUIRE(n > 0);
	heard = netns_socket(outside, AF_INET, SOCK_RAW | SOCK_NONBLOCK, IPPROTO_TCP, &e);
	for (int i = 0; i < 4; i++) {
		uint8_t packet[200];
		bool got = false;

		frame[n - 1] = (uint8_t)i;
		frame[11] = (uint8_t)(mac.b[5] + (i == 2));
		REQUIRE(send(senders[i], frame, (size_t)n, 0) == n);
		while (!got &&
		       poll(&(struct pollfd){ heard, POLLIN, 0 }, 1, i < 3 ? 50 : 2000) == 1)
			got = recv(heard, packet, sizeof packet, 0) == n - 14 &&
			      packet[n - 15] == i && (packet[20] << 8 | packet[21]) == 8080;
		CHECK_INT(got, i == 3);
	}
}

/* The way is there for all clients, but for those that the reverse path filter would refuse. */
TEST(no_client_outside_has_an_address_of_the_network)
{
	static const char *const forged[] = { "172.17.0.9", OWN };
	struct path p;
	int a, heard;

	setup();
	a = own_container();
	p = (struct path){ outside, OWN, 80, serve(a, "0.0.0.0", 80), namespace_of("one") };
	REQUIRE_OK(netns_sysctl("ipv4/conf/all/rp_filter", "0", false, &e), e);
	REQUIRE_OK(netns_sysctl("ipv4/conf/wire/rp_filter", "0", false, &e), e);
	heard = netns_socket(a, AF_INET, SOCK_RAW | SOCK_NONBLOCK, IPPROTO_TCP, &e);
	for (size_t i = 0; i < 2; i++) {
		auto_fd s = netns_socket(outside, AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0, &e);
		struct sockaddr_in from = sa(forged[i], 2000), to = sa(OWN, 80);
		uint8_t packet[200];

		setsockopt(s, IPPROTO_IP, IP_TRANSPARENT, &(int){ 1 }, sizeof(int));
		REQUIRE(bind(s, (struct sockaddr *)&from, sizeof from) == 0);
		connect_short(p);
		REQUIRE(connect(s, (struct sockaddr *)&to, sizeof to) && errno == EINPROGRESS);
		connect_short(p);
		while (recv(heard, packet, sizeof packet, 0) > 0)
			CHECK(memcmp(packet + 12, &from.sin_addr, 4) != 0);
	}
}

TEST(one_client_port_reaches_a_server_by_two_entrances)
{
	struct overlay_port two[] = { port("one", "", 8080, "172.17.0.2", 80),
		                      port("one", "", 8081, "172.17.0.2", 80) };
	struct sockaddr_in from = sa(OUTSIDE, 2000);
	struct connection first = { -1, -1 }, second;
	struct path p;

	setup();
	p = published_path(published_container());
	REQUIRE_OK(overlay_ports_set(o, two, 2, &e), e);
	for (long before = -1; before != routed(p.through);) {
		connect_short(p);
		before = routed(p.through);
		from.sin_port++;
		first.client = connect_from(from, 8080, 5000);
		first.server = accept_next(p.listener);
	}
	REQUIRE((second.client = connect_from(from, 8081, 5000)) >= 0);
	second.server = accept_next(p.listener);
	CHECK_INT(remote_end(second.server).sin_addr.s_addr, from.sin_addr.s_addr);
	CHECK(both_ways(first) && both_ways(second));
	usleep(150000);
	CHECK(is_closed(p)); /* from now on, conntrack knows both */
}

TEST(a_service_still_draws_a_task_for_each_connection)
{
	struct overlay_port p = port("one", "", 8080, "172.17.0.1", 8080);
	struct balance_target task = { ip("172.17.0.2"), 80 };
	struct balanced b = { .family = 4,
		              .proto = IPPROTO_TCP,
		              .port = 8080,
		              .copies = 1,
		              .targets = &task,
		              .n = 1 };
	int a;

	setup();
	a = published_container();
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	REQUIRE_OK(overlay_balance_set(o, STR("one"), &(struct balanced_list){ &b, 1 }, false, &e),
	           e);
	CHECK(is_closed(published_path(a)));
}

TEST_LIMIT(a_client_is_reset_by_the_container_that_has_the_address_now, 60)
{
	struct connection c;
	int a;

	setup();
	c = connect_short(published_path(a = published_container()));
	REQUIRE_OK(overlay_detach("eth0", a, &e), e);
	container("one", "172.17.0.2/16");
	REQUIRE(write(c.client, "hello", 5) == 5);
	REQUIRE(poll(&(struct pollfd){ c.client, POLLIN, 0 }, 1, 20000) == 1);
	CHECK(read(c.client, &(char){ 0 }, 1) < 0 && errno == ECONNRESET);
}

/* --- the node's namespace --- */

static struct path own_path(void)
{
	return (struct path){ outside, OWN, 80, serve(own_container(), "0.0.0.0", 80), node };
}

static void host_chain(enum nft_end policy)
{
	auto_nft t = NFT_INIT;

	REQUIRE_OK(nft_open(&t, node, &e), e);
	nft_table_replace(&t, NFT_IPV4, "host");
	nft_chain(&t, "forward", NFT_FILTER, NFT_FORWARD, 0, policy);
	REQUIRE_OK(nft_commit(&t, &e), e);
}

/* Then conntrack picks them up, whoever speaks or hangs up first. */
TEST(an_own_address_skips_the_node_for_a_second)
{
	struct connection c[3];
	struct path p;
	long before;

	setup();
	p = own_path();
	use_real_checksums(outside, "wire");
	for (int i = 0; i < 3; i++)
		CHECK(both_ways(c[i] = connect_short(p)));
	usleep(1100000);
	before = routed(node);
	CHECK(arrives(c[0].client, c[0].server, 2000) && both_ways(c[0]) && both_ways(c[1]));
	hang_up(c[2]);
	CHECK(routed(node) - before >= 6);
}

TEST(a_chain_of_the_host_closes_the_short_way_in_the_node)
{
	struct connection c;
	struct path p;
	long before;

	setup();
	p = own_path();
	c = connect_short(p);
	host_chain(NFT_ACCEPT);
	overlay_host_filter_changed(o);
	before = routed(node);
	CHECK(both_ways(c) && routed(node) - before >= 2);
	CHECK(is_closed(p));
	REQUIRE_OK(overlay_sync(o, &e), e);
	CHECK(is_closed(p));
}

/* As while serve is down. */
TEST(the_host_has_the_last_word_even_if_nobody_notices_its_chain)
{
	struct connection c;

	setup();
	c = connect_short(own_path());
	host_chain(NFT_DROP);
	usleep(1100000);
	CHECK(!arrives(c.client, c.server, 100) && !arrives(c.server, c.client, 100));
	CHECK_INT(reach(outside, OWN, 80, -1, NULL), ETIMEDOUT);
}

/* Without conntrack's entry, the node would take an answer for a connection to that node. */
TEST(another_node_takes_the_ordinary_way_to_an_own_address)
{
	struct overlay_node_ip other = { .ip = ip(OUTSIDE) };
	struct path p;

	setup();
	connect_short(p = own_path());
	REQUIRE_OK(overlay_nodes_set(o, &other, 1, &e), e);
	CHECK(is_closed(p));
}

TEST(answers_that_leave_by_another_link_keep_the_ordinary_way)
{
	auto_netlink nl = NETLINK_INIT;
	struct path p;

	setup();
	p = own_path();
	REQUIRE_OK(netlink_open(&nl, outside, &e), e);
	link_add_veth(&nl, &(struct veth){ .name = "back",
	                                   .index = 902,
	                                   .up = true,
	                                   .peer_name = "back",
	                                   .peer_netns = node });
	addr_add(&nl, 902, cidr("203.0.113.2/24"));
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	netlink_close(&nl);
	REQUIRE_OK(netlink_open(&nl, node, &e), e);
	addr_add(&nl, link_index(&nl, "back"), cidr("203.0.113.1/24"));
	link_set_up(&nl, link_index(&nl, "back"));
	route_add(&nl, link_index(&nl, "back"), host_prefix(ip(OUTSIDE)), ip("203.0.113.2"));
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	for (int i = 0; i < 2; i++) {
		netns_enter(i ? node : outside, &e);
		REQUIRE_OK(netns_sysctl("ipv4/conf/all/rp_filter", "2", false, &e), e);
	}
	REQUIRE_OK(overlay_sync(o, &e), e);
	CHECK(is_closed(p));
}

/* --- between nodes --- */

static void close_bridge(int network, bool closed)
{
	auto_nft t = NFT_INIT;

	REQUIRE_OK(nft_open(&t, network, &e), e);
	nft_table_replace(&t, NFT_BRIDGE, "closed");
	nft_chain(&t, "forward", NFT_FILTER, NFT_FORWARD, 0, closed ? NFT_DROP : NFT_ACCEPT);
	REQUIRE_OK(nft_commit(&t, &e), e);
}

/* A bridge counts nothing, so this connection has shown that it works without it. */
static struct connection connect_past_bridge(struct member from, struct member to, int listener)
{
	for (int i = 0; i < 50; i++) {
		struct connection c;
		bool passed;

		hang_up(connect_to(from.container, "172.17.0.3", 80, listener));
		c = connect_to(from.container, "172.17.0.3", 80, listener);
		close_bridge(to.network, true);
		passed = arrives(c.client, c.server, 100) && arrives(c.server, c.client, 100);
		close_bridge(to.network, false);
		if (passed)
			return c;
	}
	test_failed(__FILE__, __LINE__, "a connection skips the bridge");
	test_stop();
}

TEST_LIMIT(a_connection_from_another_node_skips_the_bridge_until_a_change, 60)
{
	struct overlay_remote relay = remote("172.17.0.251", NODE, true);
	struct member first, second;
	struct connection c;
	int listener;

	setup();
	overlay_close(o);
	first = join(0);
	second = join(1);
	use_real_checksums(second.container, "eth0");
	listener = serve(second.container, "0.0.0.0", 80);
	c = connect_past_bridge(first, second, listener);
	usleep(1100000);
	CHECK(both_ways(c));

	c = connect_past_bridge(first, second, listener);
	REQUIRE_OK(overlay_remotes_set(second.overlay, STR("one"), &relay, 1, &e), e);
	CHECK(!arrives(c.server, c.client, 100)); /* VXLAN would send it to every node */
}
