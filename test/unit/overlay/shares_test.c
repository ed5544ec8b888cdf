/* Shares of a link and of the source ports. */
#include "unit/overlay/nets.h"

#include "base/fd.h"
#include "os/net/link_load.h"
#include "os/net/netns.h"
#include "overlay/fast_path.h"
#include "overlay/link_shares.h"
#include "overlay/port_blocks.h"
#include "overlay/tunnel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>

static int udp_socket(int ns, const char *address, uint16_t port)
{
	struct sockaddr_in at = sa(address, port);
	int s = netns_socket(ns, AF_INET, SOCK_DGRAM, 0, &e), room = 1 << 24;

	setsockopt(s, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
	setsockopt(s, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room);
	REQUIRE(bind(s, (struct sockaddr *)&at, sizeof at) == 0);
	return s;
}

static void send_many(int s, char name, int count)
{
	struct sockaddr_in to = sa(OUTSIDE, 9);
	char packet[1000] = { name };

	while (count--)
		REQUIRE(sendto(s, packet, sizeof packet, 0, (struct sockaddr *)&to, sizeof to) > 0);
}

/* Who sent the next packet, and from which port. */
static char next(int s, uint16_t *port)
{
	struct sockaddr_in from = { 0 };
	socklen_t size = sizeof from;
	char name = 0;

	REQUIRE(poll(&(struct pollfd){ s, POLLIN, 0 }, 1, 3000) == 1);
	recvfrom(s, &name, 1, 0, (struct sockaddr *)&from, &size);
	if (port)
		*port = ntohs(from.sin_port);
	return name;
}

TEST(a_link_is_divided_while_it_is_busy)
{
	struct shared_link l = { .rate = 1000000 };

	CHECK(!shared_link_sample(&l, 5000000, 1000));
	CHECK(!shared_link_sample(&l, 5600000, 2000));
	CHECK(shared_link_sample(&l, 6400000, 3000));
	CHECK(shared_link_sample(&l, 6400000, 30000));
	CHECK(!shared_link_sample(&l, 0, 34000)); /* a driver has reset its counters */
}

static struct link_sender sender(const char *network, int64_t weight)
{
	return (struct link_sender){ fast_path_sender(str_of(network), mac_of_ip(ip("172.17.0.2"))),
		                     weight };
}

/* Judged by the order of packets on a slow link, which the machine's speed does not change. */
static void check_flood(void)
{
	struct shared_link l = { .rate = 100000 };
	struct link_sender senders[] = { sender("one", 1), sender("two", 4), { 99, 1 } };
	auto_netlink nl = NETLINK_INIT;
	int sink, flooder, flood, neighbour, late = 0;
	uint64_t sent = 0;

	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");
	flooder = container("one", "172.17.0.2/16");
	flood = udp_socket(flooder, "0.0.0.0", 0);
	neighbour = udp_socket(container("two", "172.17.0.2/16"), "0.0.0.0", 0);
	sink = udp_socket(outside, OUTSIDE, 9);
	REQUIRE_OK(netlink_open(&nl, node, &e), e);
	l.index = link_index(&nl, "wire");
	CHECK_INT(link_speed(&nl, "wire"), 0);
	REQUIRE_OK(shared_link_divide(&l, &nl, senders, 3, &e), e);
	REQUIRE_OK(shared_link_divide(&l, &nl, senders, 2, &e), e);
	send_many(flood, 'f', 1);
	next(sink, NULL); /* ARP is done */

	for (int i = 0; i < 800; i++) { /* many flows, which fq_codel alone would all serve first */
		auto_fd flow = udp_socket(flooder, "0.0.0.0", 0);

		send_many(flow, 'f', 1);
	}
	while (recv(sink, &(char){ 0 }, 1, MSG_DONTWAIT) > 0)
		;
	send_many(neighbour, 'n', 1);
	send_many(udp_socket(node, NODE, 0), 'n', 1);
	for (int seen = 0; seen < 2;)
		*(next(sink, NULL) == 'n' ? &seen : &late) += 1;
	CHECK(late < 100);
	CHECK(link_sent_bytes(&nl, l.index, &sent, &e) == 0 && sent > 3000 && sent < 500000);

	CHECK(shared_link_divide(&(struct shared_link){ .index = l.index, .rate = 1 }, &nl, NULL, 0,
	                         &e) &&
	      e.code == EEXIST);
	shared_link_reset(&l, &nl);
	send_many(flood, 'f', 100);
	for (int i = 0; i < 100; i++)
		next(sink, NULL);
}

TEST(a_flood_keeps_neither_a_neighbour_nor_the_node_waiting)
{
	setup();
	check_flood();
}

/* Makes or changes the tunnel of that namespace, and tells `self` its key. */
static void tunnel_join(int ns, struct wireguard_peer *self, struct wireguard_peer other)
{
	struct tunnel_peer peer = { other,
		                    .has_key = other.key[0] || other.key[1] || other.key[2] };
	struct tunnel_plan plan = { .ip = self->ip, .port = self->port, .peers = &peer, .n = 1 };
	struct handshake_ages ages = { 0 };
	int back = netns_enter(ns, &e);

	REQUIRE_OK(tunnel_ensure(o, &plan, &ages, self->key, &e), e);
	handshake_ages_release(&ages);
	netns_leave(back);
}

/* Containers' packets take the tunnel here without VXLAN. */
TEST(a_flood_through_the_tunnel_keeps_nobody_waiting)
{
	struct wireguard_peer near = { .ip = ip(NODE), .port = 2378 };
	struct wireguard_peer far = { .ip = ip(OUTSIDE), .port = 2378 }, astray;
	struct route way = { .to = host_prefix(far.ip), .table = 7 };
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct link_infos links;
	uint64_t sent = 0;

	setup();
	if (tunnel_probe(STR_NONE, &e))
		SKIP("this kernel has no WireGuard");
	tunnel_join(node, &near, far);
	/* Only the node knows the right port, for handshakes that cross both wait 5 s. */
	astray = near;
	astray.port++;
	tunnel_join(outside, &far, astray);
	tunnel_join(node, &near, far);
	REQUIRE_OK(netlink_open(&nl, node, &e), e);
	REQUIRE_OK(link_list(&nl, &a, &links, &e), e);
	for (size_t i = 0; i < links.n; i++)
		if (str_is(str_of(links.v[i].kind), "wireguard"))
			way.index = links.v[i].index;
	addr_add(&nl, way.index, host_prefix(near.ip)); /* for NAT, in place of the link's own */
	addr_del(&nl, way.index, cidr("127.116.119.1/32"));
	route_set(&nl, &way);
	route_rule_add(&nl, 1, cidr(OVERLAY_UPLINKS), way.table, 0);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	check_flood();
	CHECK(link_sent_bytes(&nl, way.index, &sent, &e) == 0 && sent > 800000);
}

static struct port_owner mallory, alice;
static struct port_owners owners = { (struct port_owner *[]){ &mallory, &alice }, 2 };
static int senders[3], sink;

/* The first two networks are mallory's. */
static void owners_begin(void)
{
	static struct str ids[3];

	setup();
	for (int i = 0; i < 3; i++) {
		ids[i] = str_of((const char *[]){ "one", "two", "three" }[i]);
		ensure(ids[i].p, "172.17.0.0/16");
		senders[i] = container(ids[i].p, "172.17.0.2/16");
	}
	mallory = (struct port_owner){ { ids, 2 }, .first = { 1024 } };
	alice = (struct port_owner){ { ids + 2, 1 }, .first = { 1040 } };
	sink = udp_socket(outside, OUTSIDE, 9);
}

/* The port that the sink sees; 0: the packet was dropped. */
static int leaves_from(int sender, uint16_t from)
{
	auto_fd s = udp_socket(senders[sender], "0.0.0.0", from);
	uint16_t port = 0;

	send_many(s, 'x', 1);
	if (poll(&(struct pollfd){ sink, POLLIN, 0 }, 1, 200) == 1)
		next(sink, &port);
	return port;
}

TEST(an_account_has_only_the_ports_of_its_block)
{
	struct port_census census;
	int listener;

	owners_begin();
	alice.size = -1;
	REQUIRE_OK(overlay_port_blocks_set(o, &owners, &e), e);
	CHECK_INT(leaves_from(2, 1040), 0);
	alice.size = 0;
	REQUIRE_OK(overlay_port_blocks_set(o, &owners, &e), e);
	for (int i = 0; i < 16; i++)
		CHECK_INT(leaves_from(i % 2, (uint16_t)(1040 + i)) / 16, 1024 / 16);
	CHECK_INT(leaves_from(0, 40000), 0);
	CHECK_INT(leaves_from(2, 1024) / 16, 1040 / 16);
	REQUIRE_OK(overlay_port_blocks_count(o, &owners, &e), e);
	CHECK(mallory.opened == 17 && alice.opened == 1);

	mallory.first[mallory.size = 1] = 2048;
	REQUIRE_OK(overlay_port_blocks_set(o, &owners, &e), e);
	CHECK_INT(leaves_from(0, 40000) / 64, 2048 / 64);
	CHECK_INT(leaves_from(0, 1040) / 16, 1024 / 16); /* it keeps its port */
	REQUIRE_OK(overlay_port_blocks_census(o, &owners, &census, &e), e);
	CHECK_INT(census.load[1024 / PORT_UNIT].open, 16);
	CHECK_INT(census.load[1040 / PORT_UNIT].open, 1);
	CHECK_INT(census.load[2048 / PORT_UNIT].open, 1);

	mallory.churns = true;
	REQUIRE_OK(overlay_port_blocks_set(o, &owners, &e), e);
	listener = serve(outside, OUTSIDE, 80);
	for (int i = 0; i < 10; i++)
		CHECK_INT(reach(senders[i % 2], OUTSIDE, 80, listener, (char[IP_TEXT_MAX]){ 0 }),
		          0);
	REQUIRE_OK(overlay_port_blocks_census(o, &owners, &census, &e), e);
	CHECK(census.load[2048 / PORT_UNIT].all >= 5); /* some have taken a closed one's port */

	REQUIRE_OK(overlay_port_blocks_set(o, NULL, &e), e);
	CHECK_INT(leaves_from(0, 40001), 40001);
}

TEST(no_flow_stays_in_the_block_of_another_account)
{
	struct port_census census;

	owners_begin();
	CHECK_INT(leaves_from(0, 1040), 1040);
	CHECK_INT(leaves_from(0, 5000), 5000);
	REQUIRE_OK(overlay_port_blocks_set(o, &owners, &e), e);
	REQUIRE_OK(overlay_port_blocks_census(o, &owners, &census, &e), e);
	CHECK(census.has_strays);
	CHECK_INT(leaves_from(0, 1040) / 16, 1024 / 16);
	CHECK_INT(leaves_from(0, 5000), 5000);
}
