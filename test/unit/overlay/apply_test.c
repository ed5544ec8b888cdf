/* Real networks in namespaces of this test's own: the process lives in the "node", everything else is a descriptor. Sockets
 * are made inside the namespaces, so one process plays all parts. */
#include "unit/overlay/nets.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/net/conntrack.h"
#include "os/net/netlink.h"
#include "os/net/netns.h"
#include "overlay/docker_engine.h"
#include "overlay/rules.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>

static size_t count_links(int ns)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct link_infos l = { 0 };

	REQUIRE_OK(netlink_open(&nl, ns, &e), e);
	REQUIRE_OK(link_list(&nl, &a, &l, &e), e);
	return l.n;
}

TEST(containers_of_one_network_meet_and_of_two_do_not)
{
	int a, b, x, sa_, sb, sx;

	setup();
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");                   /* the same subnet, another account's */
	a = container("one", "172.17.0.2/16");
	b = container("one", "172.17.0.3/16");
	x = container("two", "172.17.0.4/16");
	sa_ = serve(a, "0.0.0.0", 80);
	sb = serve(b, "0.0.0.0", 80);
	sx = serve(x, "0.0.0.0", 80);
	CHECK_INT(reach(a, "172.17.0.3", 80, sb, NULL), 0);
	CHECK_INT(reach(b, "172.17.0.2", 80, sa_, NULL), 0);
	CHECK_INT(reach(a, "127.0.0.1", 80, sa_, NULL), 0);
	CHECK(reach(a, "172.17.0.4", 80, sx, NULL) != 0); /* there is one, but not here */
	CHECK(reach(x, "172.17.0.2", 80, sa_, NULL) != 0);
	CHECK_INT(reach(b, "172.17.0.2", 81, -1, NULL), ECONNREFUSED);
	/* By way of the uplinks' addresses, neither. */
	CHECK(reach(x, "198.19.0.1", 80, sa_, NULL) != 0);
	CHECK(reach(a, "198.19.0.3", 80, sx, NULL) != 0);
}

TEST(the_way_out_is_nat_and_the_node_is_closed)
{
	char seen[IP_TEXT_MAX] = "";
	int a, out, api, denied;

	setup();
	ensure("one", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	out = serve(outside, OUTSIDE, 443);
	api = serve(node, "0.0.0.0", 2376);
	CHECK_INT(reach(a, OUTSIDE, 443, out, seen), 0);
	CHECK_STR(seen, NODE);
	CHECK_INT(reach(node, NODE, 2376, api, NULL), 0);
	CHECK_INT(reach(outside, NODE, 2376, api, NULL), 0);
	CHECK_INT(reach(a, NODE, 2376, api, NULL), ECONNREFUSED);
	CHECK_INT(reach(a, "198.19.0.0", 2376, api, NULL), ECONNREFUSED);
	CHECK(reach(a, "172.17.0.1", 2376, api, NULL) != 0);
	CHECK(reach(a, "127.0.0.1", 2376, api, NULL) != 0);
	/* Nobody outside gets in by addressing the networks through the node. */
	{
		auto_netlink nl = NETLINK_INIT;

		REQUIRE_OK(netlink_open(&nl, outside, &e), e);
		route_add(&nl, link_index(&nl, "wire"), cidr("198.19.0.0/16"), ip(NODE));
		route_add(&nl, link_index(&nl, "wire"), cidr("172.17.0.0/16"), ip(NODE));
		REQUIRE_OK(netlink_commit(&nl, &e), e);
	}
	serve(a, "0.0.0.0", 80);
	CHECK(reach(outside, "198.19.0.1", 80, -1, NULL) != 0);
	CHECK(reach(outside, "172.17.0.2", 80, -1, NULL) != 0);
	{
		auto_netlink nl = NETLINK_INIT;

		REQUIRE_OK(netlink_open(&nl, outside, &e), e);
		addr_add(&nl, 1, cidr("192.0.2.77/32"));
		REQUIRE_OK(netlink_commit(&nl, &e), e);
	}
	denied = serve(outside, "192.0.2.77", 80);
	CHECK_INT(reach(node, "192.0.2.77", 80, denied, NULL), 0);
	CHECK_INT(reach(a, "192.0.2.77", 80, denied, NULL), ECONNREFUSED);
}

TEST(a_container_has_the_one_address_it_was_given)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena arena = ARENA_INIT;
	struct addr_infos l;
	struct link_info eth;
	char text[IP_TEXT_MAX + 4];
	size_t i, n = 0;

	setup();
	ensure("one", "172.17.0.0/16");
	REQUIRE_OK(netlink_open(&nl, container("one", "172.17.0.2/16"), &e), e);
	REQUIRE(link_find(&nl, "eth0", &eth, &e) == 1);
	CHECK(mac_eq(eth.mac, mac_of_ip(ip("172.17.0.2"))));
	CHECK(eth.works);
	clock_sleep_ms(50);
	REQUIRE_OK(addr_list(&nl, &arena, &l, &e), e);
	for (i = 0; i < l.n; i++)
		if (l.v[i].index == eth.index) {
			CHECK_STR(cidr_format(l.v[i].cidr, text), "172.17.0.2/16");
			n++;
		}
	CHECK_INT(n, 1);
}

TEST(internal_networks_have_no_way_out)
{
	struct overlay_network n;
	int a, b, out, sb;

	setup();
	n = network("in", "10.9.0.0/24");
	n.internal = true;
	REQUIRE_OK(overlay_network_ensure(o, &n, &e), e);
	a = container("in", "10.9.0.2/24");
	b = container("in", "10.9.0.3/24");
	out = serve(outside, OUTSIDE, 443);
	sb = serve(b, "0.0.0.0", 80);
	CHECK(reach(a, OUTSIDE, 443, out, NULL) != 0);
	CHECK_INT(reach(a, "10.9.0.3", 80, sb, NULL), 0);
}

TEST(isolated_containers_reach_the_gateway_only)
{
	struct overlay_endpoint ep;
	struct overlay_network n;
	int a, b, out, sb, i, ns[2];

	setup();
	n = network("one", "10.9.0.0/24");
	n.isolated = true;
	REQUIRE_OK(overlay_network_ensure(o, &n, &e), e);
	for (i = 0; i < 2; i++) {
		ep = endpoint("one", i ? "10.9.0.3/24" : "10.9.0.2/24");
		ns[i] = netns_new(&e);
		REQUIRE_OK(overlay_attach(o, &ep, ns[i], &e), e);
	}
	a = ns[0], b = ns[1];
	out = serve(outside, OUTSIDE, 443);
	sb = serve(b, "0.0.0.0", 80);
	CHECK(reach(a, "10.9.0.3", 80, sb, NULL) != 0);
	CHECK_INT(reach(a, OUTSIDE, 443, out, NULL), 0);
}

/* --- published ports --- */

TEST(published_ports_answer_from_everywhere)
{
	char seen[IP_TEXT_MAX] = "";
	int a, b, x, sa_, sb;

	setup();
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	b = container("one", "172.17.0.3/16");
	x = container("two", "172.17.0.2/16");
	sa_ = serve(a, "0.0.0.0", 80);
	sb = serve(b, "0.0.0.0", 80);
	{
		struct overlay_port v[] = { port("one", "", 8080, "172.17.0.2", 80), port("one", "127.0.0.1", 8081, "172.17.0.3", 80),
			port("one", NODE, 8082, "172.17.0.3", 80), port("absent", "", 8083, "172.17.0.2", 80) };

		REQUIRE_OK(overlay_ports_set(o, v, 4, &e), e);
	}
	CHECK_INT(reach(outside, NODE, 8080, sa_, seen), 0);
	CHECK_STR(seen, OUTSIDE);                         /* the client's address is kept */
	CHECK_INT(reach(node, NODE, 8080, sa_, seen), 0);
	CHECK_INT(reach(node, "127.0.0.1", 8080, sa_, seen), 0);
	CHECK_INT(reach(node, "127.0.0.1", 8081, sb, seen), 0);
	CHECK_INT(reach(node, NODE, 8082, sb, seen), 0);
	CHECK_INT(reach(outside, NODE, 8082, sb, seen), 0);
	CHECK_INT(reach(outside, NODE, 8081, -1, NULL), ECONNREFUSED);
	CHECK_INT(reach(node, "127.0.0.1", 8082, -1, NULL), ECONNREFUSED);
	CHECK_INT(reach(outside, NODE, 8083, -1, NULL), ECONNREFUSED);
	CHECK_INT(reach(a, NODE, 8080, sa_, seen), 0);    /* itself, by the host's address */
	CHECK_INT(reach(b, NODE, 8080, sa_, seen), 0);    /* a neighbour */
	CHECK_INT(reach(x, NODE, 8080, sa_, seen), 0);    /* another account's, as anybody outside */
	CHECK_INT(reach(x, NODE, 8082, sb, seen), 0);
	CHECK(reach(x, "127.0.0.1", 8081, -1, NULL) != 0);

	{
		struct overlay_port v[] = { port("one", "", 8080, "172.17.0.3", 80) };

		REQUIRE_OK(overlay_ports_set(o, v, 1, &e), e);
	}
	CHECK_INT(reach(outside, NODE, 8080, sb, NULL), 0);
	CHECK_INT(reach(outside, NODE, 8082, -1, NULL), ECONNREFUSED);
	REQUIRE_OK(overlay_ports_set(o, NULL, 0, &e), e);
	CHECK_INT(reach(outside, NODE, 8080, -1, NULL), ECONNREFUSED);
	CHECK_INT(reach(a, NODE, 8080, -1, NULL), ECONNREFUSED);
}

/* As the node role does it. */
static void publish(const struct overlay_port *v, size_t n)
{
	int64_t before = overlay_udp_changes(o);

	REQUIRE_OK(overlay_ports_set(o, v, n, &e), e);
	REQUIRE_OK(overlay_udp_forget(o, before, &e), e);
}

TEST(udp_ports_are_published_too)
{
	struct sockaddr_in to, from;
	struct timeval t = { 0, 300000 };
	socklen_t len = sizeof from;
	struct overlay_port p;
	int a, s, c;
	char buf[8];

	setup();
	ensure("one", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	s = netns_socket(a, AF_INET, SOCK_DGRAM, 0, &e);
	to = sa("0.0.0.0", 53);
	REQUIRE(bind(s, (struct sockaddr *)&to, sizeof to) == 0);
	setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
	p = port("one", "", 5353, "172.17.0.2", 53);
	p.proto = IPPROTO_UDP;
	publish(&p, 1);
	c = netns_socket(outside, AF_INET, SOCK_DGRAM, 0, &e);
	setsockopt(c, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
	to = sa(NODE, 5353);
	REQUIRE(sendto(c, "ask", 3, 0, (struct sockaddr *)&to, sizeof to) == 3);
	CHECK_INT(recvfrom(s, buf, sizeof buf, 0, (struct sockaddr *)&from, &len), 3);
	CHECK_INT(sendto(s, "tell", 4, 0, (struct sockaddr *)&from, len), 4);
	len = sizeof from;
	CHECK_INT(recvfrom(c, buf, sizeof buf, 0, (struct sockaddr *)&from, &len), 4);
	CHECK_INT(ntohs(from.sin_port), 5353);

	/* The port moves to another container while the client keeps sending from one socket. */
	{
		int b = container("one", "172.17.0.3/16"), sb = netns_socket(b, AF_INET, SOCK_DGRAM, 0, &e);

		to = sa("0.0.0.0", 53);
		REQUIRE(bind(sb, (struct sockaddr *)&to, sizeof to) == 0);
		setsockopt(sb, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
		p.ip = ip("172.17.0.3");
		publish(&p, 1);
		to = sa(NODE, 5353);
		CHECK_INT(sendto(c, "again", 5, 0, (struct sockaddr *)&to, sizeof to), 5);
		CHECK_INT(recv(sb, buf, sizeof buf, 0), 5);
		CHECK_INT(recv(s, buf, sizeof buf, MSG_DONTWAIT), -1);
	}
	/* And one that was asked for before it was published. */
	to = sa(NODE, 5454);
	CHECK_INT(sendto(c, "early", 5, 0, (struct sockaddr *)&to, sizeof to), 5);
	p = port("one", "", 5454, "172.17.0.2", 53);
	p.proto = IPPROTO_UDP;
	publish(&p, 1);
	(void)!sendto(c, "", 0, 0, (struct sockaddr *)&to, sizeof to); /* takes the ICMP error of before */
	CHECK_INT(sendto(c, "later", 5, 0, (struct sockaddr *)&to, sizeof to), 5);
	while ((len = (socklen_t)recv(s, buf, sizeof buf, 0)) == 0)
		;
	CHECK_INT((int)len, 5);
	{                                                 /* and to another network */
		int x, sx;

		ensure("two", "172.17.0.0/16");
		x = container("two", "172.17.0.2/16");
		sx = netns_socket(x, AF_INET, SOCK_DGRAM, 0, &e);
		to = sa("0.0.0.0", 53);
		REQUIRE(bind(sx, (struct sockaddr *)&to, sizeof to) == 0);
		setsockopt(sx, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
		p.network = STR("two");
		publish(&p, 1);
		to = sa(NODE, 5454);
		CHECK_INT(sendto(c, "moved", 5, 0, (struct sockaddr *)&to, sizeof to), 5);
		CHECK_INT(recv(sx, buf, sizeof buf, 0), 5);
	}
	p = port("one", "", 5353, "172.17.0.2", 53);
	p.proto = IPPROTO_UDP;
	publish(&p, 1);
	CHECK_INT(reach(outside, NODE, 5353, -1, NULL), ECONNREFUSED);
}

static struct overlay_port udp_port(const char *net, uint16_t host_port, const char *to)
{
	struct overlay_port p = port(net, "", host_port, to, 53);

	p.proto = IPPROTO_UDP;
	return p;
}

static int udp_socket(int ns, uint16_t port)
{
	struct sockaddr_in on = sa("0.0.0.0", port);
	int s = netns_socket(ns, AF_INET, SOCK_DGRAM, 0, &e);

	REQUIRE(bind(s, (struct sockaddr *)&on, sizeof on) == 0);
	setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 0, 300000 }, sizeof(struct timeval));
	return s;
}

/* A question, and `meanwhile` before its answer. */
static bool is_answered(int client, const char *address, uint16_t port, int server, const struct overlay_port *meanwhile, size_t n)
{
	struct sockaddr_in to = sa(address, port), from;
	socklen_t len = sizeof from;
	char buf[8];

	REQUIRE(connect(client, (struct sockaddr *)&to, sizeof to) == 0 && send(client, "ask", 3, 0) == 3);
	REQUIRE(recvfrom(server, buf, sizeof buf, 0, (struct sockaddr *)&from, &len) == 3);
	publish(meanwhile, n);
	sendto(server, "tell", 4, 0, (struct sockaddr *)&from, len);
	return recv(client, buf, sizeof buf, 0) == 4;
}

TEST(who_publishes_udp_ports_costs_no_neighbour_an_answer)
{
	struct overlay_port p[2];
	int a, server;

	setup();
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	server = udp_socket(a, 53);
	p[0] = udp_port("one", 5353, "172.17.0.2");
	p[1] = udp_port("two", 53, "172.17.0.2");
	publish(p, 1);
	CHECK(is_answered(udp_socket(a, 0), OUTSIDE, 53, udp_socket(outside, 53), p, 2)); /* of a name server out there */
	CHECK(is_answered(udp_socket(node, 0), "127.0.0.1", 5353, server, p, 1));
	p[1] = udp_port("one", 5454, "172.17.0.3");
	CHECK(is_answered(udp_socket(outside, 0), NODE, 5353, server, p, 2));
}

TEST(a_port_in_use_is_noticed)
{
	struct sockaddr_in u = { 0 };
	int s, udp;

	setup();
	CHECK_OK(overlay_port_probe(IPPROTO_TCP, ip("0.0.0.0"), 8080, &e), e);
	s = serve(node, "0.0.0.0", 8080);
	CHECK_ERR(overlay_port_probe(IPPROTO_TCP, ip("0.0.0.0"), 8080, &e), e, "listen tcp4 0.0.0.0:8080: bind: Address");
	CHECK_ERR(overlay_port_probe(IPPROTO_TCP, (struct ip){ 0 }, 8080, &e), e, "0.0.0.0:8080");
	CHECK_ERR(overlay_port_probe(IPPROTO_TCP, ip(NODE), 8080, &e), e, NODE ":8080");
	CHECK_INT(e.code, EADDRINUSE);
	CHECK_OK(overlay_port_probe(IPPROTO_UDP, ip("0.0.0.0"), 8080, &e), e);
	close(s);
	CHECK_OK(overlay_port_probe(IPPROTO_TCP, ip("0.0.0.0"), 8080, &e), e);
	udp = socket(AF_INET, SOCK_DGRAM, 0);
	u = sa("127.0.0.1", 5353);
	REQUIRE(bind(udp, (struct sockaddr *)&u, sizeof u) == 0);
	CHECK_ERR(overlay_port_probe(IPPROTO_UDP, (struct ip){ 0 }, 5353, &e), e, "listen udp4");
	CHECK_ERR(overlay_port_probe(IPPROTO_UDP, ip("203.0.113.5"), 5353, &e), e, "203.0.113.5");
	CHECK_INT(e.code, EADDRNOTAVAIL);
}

/* --- hostile containers --- */

static void arp(uint8_t b[28], struct mac sha, struct ip spa, struct ip tpa)
{
	memcpy(b, (uint8_t[]){ 0, 1, 8, 0, 6, 4, 0, 2 }, 8);
	memcpy(b + 8, sha.b, 6);
	memcpy(b + 14, spa.b, 4);
	memset(b + 18, 0, 6);
	memcpy(b + 24, tpa.b, 4);
}

static void udp(uint8_t b[32], struct ip src, struct ip dst)
{
	uint32_t sum = 0;
	int i;

	memset(b, 0, 32);
	memcpy(b, (uint8_t[]){ 0x45, 0, 0, 32, 0, 1, 0, 0, 64, 17 }, 10);
	memcpy(b + 12, src.b, 4);
	memcpy(b + 16, dst.b, 4);
	memcpy(b + 20, (uint8_t[]){ 0x30, 0x39, 0x30, 0x39, 0, 12, 0, 0 }, 8);
	for (i = 0; i < 20; i += 2)
		sum += (uint32_t)b[i] << 8 | b[i + 1];
	sum = ~((sum & 0xffff) + (sum >> 16));
	b[10] = (uint8_t)(sum >> 8);
	b[11] = (uint8_t)sum;
}

TEST(a_port_is_locked_to_its_addresses)
{
	struct mac am = mac_of_ip(ip("10.9.0.2")), bm = mac_of_ip(ip("10.9.0.3")), cm = mac_of_ip(ip("10.9.0.4"));
	struct ip ai = ip("10.9.0.2"), bi = ip("10.9.0.3"), ci = ip("10.9.0.4"), gw = ip("10.9.0.1");
	uint8_t body[64] = { 0 };
	int a, b, c, ra, rb, rc;

	setup();
	ensure("one", "10.9.0.0/24");
	a = container("one", "10.9.0.2/24");
	b = container("one", "10.9.0.3/24");
	c = container("one", "10.9.0.4/24");
	ra = raw(a, 3), rb = raw(b, 3), rc = raw(c, 3);   /* 3: ETH_P_ALL */

	arp(body, am, ai, bi);                            /* the honest ones pass */
	CHECK(passes(ra, rb, broadcast, am, 0x0806, body, 28));
	udp(body, ai, bi);
	CHECK(passes(ra, rb, bm.b, am, 0x0800, body, 32));

	arp(body, am, ci, bi);                            /* "10.9.0.4 is at a" (N01) */
	CHECK(!passes(ra, rb, broadcast, am, 0x0806, body, 28));
	arp(body, am, gw, bi);                            /* "the gateway is at a" */
	CHECK(!passes(ra, rb, broadcast, am, 0x0806, body, 28));
	arp(body, cm, ai, bi);                            /* another's MAC in the body */
	CHECK(!passes(ra, rb, broadcast, am, 0x0806, body, 28));
	arp(body, am, ai, bi);                            /* in the frame */
	CHECK(!passes(ra, rb, broadcast, cm, 0x0806, body, 28));
	arp(body, am, ai, bi);                            /* an odd hardware type: other offsets */
	body[1] = 6;
	CHECK(!passes(ra, rb, broadcast, am, 0x0806, body, 28));
	udp(body, ci, bi);                                /* another's address (N02) */
	CHECK(!passes(ra, rb, bm.b, am, 0x0800, body, 32));
	udp(body, ai, bi);                                /* another's MAC (N03) */
	CHECK(!passes(ra, rb, bm.b, cm, 0x0800, body, 32));
	CHECK(passes(ra, rc, cm.b, am, 0x0800, body, 32)); /* ... and c still gets what is for c */
	CHECK(!passes(ra, rc, bm.b, am, 0x0800, body, 32)); /* nobody else does (N04) */
	CHECK(!passes(ra, rc, (uint8_t[]){ 2, 0x42, 9, 9, 9, 9 }, am, 0x0800, body, 32)); /* nor unknown ones */
	udp(body, ip("0.0.0.0"), ip("255.255.255.255"));  /* DHCP (N05) */
	CHECK(!passes(ra, rb, broadcast, am, 0x0800, body, 32));
	memset(body, 0, sizeof body);
	CHECK(!passes(ra, rb, broadcast, am, 0x86dd, body, 40)); /* IPv6 */
	CHECK(!passes(ra, rb, broadcast, am, 0x8100, body, 40)); /* VLAN */
	CHECK(!passes(ra, rb, (uint8_t[]){ 1, 0x80, 0xc2, 0, 0, 0 }, am, 0x0026, body, 38)); /* STP */
	CHECK(!passes(ra, rb, (uint8_t[]){ 1, 0x80, 0xc2, 0, 0, 14 }, am, 0x88cc, body, 38)); /* LLDP */
}

/* From the wire, 127.0.0.1 is nobody: raw frames of a neighbour say it all the same. */
TEST(loopback_ports_stay_on_the_host)
{
	struct overlay_port v[2];
	auto_netlink nl = NETLINK_INIT, here = NETLINK_INIT;
	struct sockaddr_ll to = { .sll_family = AF_PACKET, .sll_protocol = htons(0x0800), .sll_halen = 6 };
	struct sockaddr_in any;
	struct link_info wire_end;
	uint8_t packet[32];
	int a, s, out;

	setup();
	ensure("one", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	v[0] = port("one", "127.0.0.1", 12345, "172.17.0.2", 53);
	v[1] = port("one", NODE, 12345, "172.17.0.2", 53);
	v[0].proto = v[1].proto = IPPROTO_UDP;
	s = netns_socket(a, AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0, &e);
	any = sa("0.0.0.0", 53);
	REQUIRE(bind(s, (struct sockaddr *)&any, sizeof any) == 0);
	REQUIRE_OK(netlink_open(&nl, outside, &e), e);
	REQUIRE_OK(netlink_open(&here, node, &e), e);
	REQUIRE(link_find(&here, "wire", &wire_end, &e) == 1);
	out = netns_socket(outside, AF_PACKET, SOCK_DGRAM, 0, &e);
	to.sll_ifindex = link_index(&nl, "wire");
	memcpy(to.sll_addr, wire_end.mac.b, 6);

	REQUIRE_OK(overlay_ports_set(o, &v[1], 1, &e), e);
	udp(packet, ip(OUTSIDE), ip(NODE));               /* this way it goes ... */
	CHECK_INT(sendto(out, packet, 32, 0, (struct sockaddr *)&to, sizeof to), 32);
	CHECK_INT(poll(&(struct pollfd){ s, POLLIN, 0 }, 1, 500), 1);
	CHECK_INT(recv(s, packet, sizeof packet, 0), 4);
	REQUIRE_OK(overlay_ports_set(o, &v[0], 1, &e), e);
	udp(packet, ip(OUTSIDE), ip("127.0.0.1"));        /* ... and this way it does not */
	CHECK_INT(sendto(out, packet, 32, 0, (struct sockaddr *)&to, sizeof to), 32);
	CHECK_INT(poll(&(struct pollfd){ s, POLLIN, 0 }, 1, 100), 0);
	udp(packet, ip(OUTSIDE), ip("198.19.0.1"));      /* nor by the uplink's own address */
	CHECK_INT(sendto(out, packet, 32, 0, (struct sockaddr *)&to, sizeof to), 32);
	CHECK_INT(poll(&(struct pollfd){ s, POLLIN, 0 }, 1, 100), 0);
}

/* --- two nodes: "outside" is the second --- */

/* Other nodes would take such a frame for a relayed one, which their firewall does not filter. */
TEST(a_container_cannot_pass_for_its_node)
{
	struct overlay_network n = network("one", "172.17.0.0/16");
	struct overlay_endpoint ep = endpoint("one", "172.17.0.2/16");
	struct ip to = ip("172.17.0.3");
	uint8_t body[32];
	int ns, from, peer;

	setup();
	overlay_close(o);
	o = open_at("/1", ip(NODE));
	REQUIRE(o);
	n.vni = 77;
	n.self = ip("172.17.0.251");
	if (overlay_network_ensure(o, &n, &e) && e.code == EOPNOTSUPP)
		SKIP("the kernel has no VXLAN");
	peer = raw(container("one", "172.17.0.3/16"), 3);
	ep.mac = mac_of_ip(n.self);
	ep.link_local = (struct strs){ &STR("169.254.1.1"), 1 };
	ns = netns_new(&e);
	REQUIRE_OK(overlay_attach(o, &ep, ns, &e), e);
	from = raw(ns, 3);

	udp(body, ep.ip.ip, to);
	CHECK(passes(from, peer, mac_of_ip(to).b, ep.mac, 0x0800, body, 32));
	udp(body, ip("169.254.1.1"), to);
	CHECK(!passes(from, peer, mac_of_ip(to).b, ep.mac, 0x0800, body, 32));
}

TEST(networks_span_nodes)
{
	struct overlay_network n = network("one", "172.17.0.0/16");
	struct overlay_remote from_1[2], from_2[2];
	struct overlay *first, *second;
	char seen[IP_TEXT_MAX] = "";
	struct overlay_port p;
	int a, b, sb, sa_, service, back;
	auto_nft t = NFT_INIT;

	setup();
	overlay_close(o);
	first = open_at("/1", ip(NODE));
	REQUIRE(first);
	n.vni = 77;
	n.self = ip("172.17.0.251");
	if (overlay_network_ensure(first, &n, &e) && e.code == EOPNOTSUPP)
		SKIP("the kernel has no VXLAN");
	CHECK_OK(overlay_network_ensure(first, &n, &e), e);
	o = first;
	a = container("one", "172.17.0.2/16");
	back = netns_enter(outside, &e);
	second = open_at("/2", ip(OUTSIDE));
	REQUIRE(second);
	n.self = ip("172.17.0.252");
	REQUIRE_OK(overlay_network_ensure(second, &n, &e), e);
	o = second;
	b = container("one", "172.17.0.3/16");
	sa_ = serve(a, "0.0.0.0", 80);
	sb = serve(b, "0.0.0.0", 80);

	from_1[0] = (struct overlay_remote){ ip("172.17.0.3"), mac_of_ip(ip("172.17.0.3")), ip(OUTSIDE), false, "" };
	from_1[1] = (struct overlay_remote){ ip("172.17.0.252"), mac_of_ip(ip("172.17.0.252")), ip(OUTSIDE), true, "" };
	from_2[0] = (struct overlay_remote){ ip("172.17.0.2"), mac_of_ip(ip("172.17.0.2")), ip(NODE), false, "" };
	from_2[1] = (struct overlay_remote){ ip("172.17.0.251"), mac_of_ip(ip("172.17.0.251")), ip(NODE), true, "" };
	REQUIRE_OK(overlay_remotes_set(first, STR("one"), from_1, 2, &e), e);
	REQUIRE_OK(overlay_remotes_set(second, STR("one"), from_2, 2, &e), e);
	service = serve(outside, "0.0.0.0", 2377);
	CHECK_INT(reach(a, OUTSIDE, 2377, service, NULL), 0); /* a machine like any other */
	REQUIRE_OK(overlay_nodes_set(first, &(struct overlay_node_ip){ ip(OUTSIDE), true, 0, false, false, 0 }, 1, NULL, 0, &e), e);
	CHECK_INT(reach(a, OUTSIDE, 2377, service, NULL), ECONNREFUSED);
	CHECK_INT(reach(node, OUTSIDE, 2377, service, NULL), 0);
	CHECK(reach(a, "172.17.0.3", 80, sb, NULL) != 0); /* the second node does not know the first yet */
	REQUIRE_OK(overlay_nodes_set(second, &(struct overlay_node_ip){ ip(NODE), false, 0, false, false, 0 }, 1, NULL, 0, &e), e);
	CHECK(reach(a, "172.17.0.3", 80, sb, NULL) != 0); /* and takes VXLAN from no other address of it than the one for peers */
	REQUIRE_OK(overlay_nodes_set(second, &(struct overlay_node_ip){ ip(NODE), true, 0, false, false, 0 }, 1, NULL, 0, &e), e);
	CHECK_INT(reach(a, "172.17.0.3", 80, sb, seen), 0);
	CHECK_STR(seen, "172.17.0.2");
	CHECK_INT(reach(b, "172.17.0.2", 80, sa_, seen), 0);
	CHECK_STR(seen, "172.17.0.3");
	netns_leave(back);

	p = port("one", "", 8080, "172.17.0.3", 80);      /* published on the first node, lives on the second */
	REQUIRE_OK(overlay_ports_set(first, &p, 1, &e), e);
	CHECK_INT(reach(outside, NODE, 8080, sb, seen), 0);
	CHECK_STR(seen, OUTSIDE);
	CHECK_INT(reach(node, "127.0.0.1", 8080, sb, seen), 0);
	CHECK_INT(reach(a, NODE, 8080, sb, seen), 0);
	CHECK_INT(reach(a, OUTSIDE, 8080, sb, seen), 0);  /* which the second itself does not pass on */

	REQUIRE_OK(nft_open(&t, node, &e), e);            /* `nft flush ruleset` on the first node: the second may still send */
	nft_table_delete(&t, NFT_IPV4, "triton");
	REQUIRE_OK(nft_commit(&t, &e), e);
	REQUIRE_OK(overlay_sync(first, &e), e);
	CHECK_INT(reach(a, "172.17.0.3", 80, sb, NULL), 0);
	CHECK_INT(reach(a, OUTSIDE, 2377, service, NULL), ECONNREFUSED);

	REQUIRE_OK(overlay_remotes_set(first, STR("one"), NULL, 0, &e), e); /* b is gone */
	CHECK(reach(a, "172.17.0.3", 80, sb, NULL) != 0);
	REQUIRE_OK(overlay_remotes_set(first, STR("one"), from_1, 2, &e), e);
	CHECK_INT(reach(a, "172.17.0.3", 80, sb, NULL), 0);
	REQUIRE_OK(overlay_remotes_set(first, STR("one"), from_1, 2, &e), e); /* the same again */
	CHECK_INT(reach(a, "172.17.0.3", 80, sb, NULL), 0);

	CHECK(!overlay_remotes_lost(first));
	n.self = ip("172.17.0.251");
	n.mtu = 1400;                                     /* it is made anew, so it is told again, also what has not changed */
	REQUIRE_OK(overlay_network_ensure(first, &n, &e), e);
	CHECK(overlay_remotes_lost(first));
	REQUIRE_OK(overlay_remotes_set(first, STR("one"), from_1, 2, &e), e);
	CHECK(!overlay_remotes_lost(first));
	CHECK_INT(reach(a, "172.17.0.3", 80, sb, NULL), 0);

	REQUIRE_OK(overlay_nodes_set(first, NULL, 0, NULL, 0, &e), e); /* the second is removed */
	CHECK_INT(reach(a, OUTSIDE, 2377, service, NULL), 0);
	CHECK(reach(a, "172.17.0.3", 80, sb, NULL) != 0);
}

/* --- only what differs is sent: the kernel has the same as if it had been told everything ------------------ */

static int by_text(const void *a, const void *b)
{
	return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static void set_lines(struct arena *a, int netns, const char *table, const char *set, struct strs *lines)
{
	auto_nft t = NFT_INIT;
	struct nft_pairs l;

	REQUIRE_OK(nft_open(&t, netns, &e), e);
	nft_table_use(&t, NFT_IPV4, table);
	REQUIRE_OK(nft_list(&t, a, set, &l, &e), e);
	for (size_t i = 0; i < l.n; i++)
		strs_add(a, lines, str_make(&l.v[i], sizeof l.v[i]));
}

/* Everything that ports and remotes leave in the kernel, sorted. */
static struct strs kernel_has(struct arena *a, int net)
{
	auto_netlink nl = NETLINK_INIT;
	struct strs lines = { 0 };
	struct neigh_infos neigh;
	struct fdb_infos fdb;
	char m[MAC_TEXT_MAX];

	set_lines(a, node, "triton", RULES_PORTS_ANY, &lines);
	set_lines(a, node, "triton", RULES_PORTS_IP, &lines);
	set_lines(a, node, "triton", RULES_PEERS, &lines);
	set_lines(a, net, OVERLAY_NET_TABLE, RULES_NET_PORTS, &lines);
	set_lines(a, net, OVERLAY_NET_TABLE, RULES_REMOTE, &lines);
	REQUIRE(netlink_open(&nl, net, &e) == 0 && fdb_list(&nl, a, &fdb, &e) == 0 && neigh_list(&nl, a, &neigh, &e) == 0);
	for (size_t i = 0; i < fdb.n; i++)
		if (fdb.v[i].index == OVERLAY_VXLAN_INDEX)
			strs_add(a, &lines, arena_printf(a, "%.*s at %x", STR_ARG(mac_format(fdb.v[i].mac, m)), ip_v4(fdb.v[i].node)));
	for (size_t i = 0; i < neigh.n; i++)
		if (neigh.v[i].permanent)
			strs_add(a, &lines, arena_printf(a, "%x is %.*s", ip_v4(neigh.v[i].ip), STR_ARG(mac_format(neigh.v[i].mac, m))));
	qsort(lines.v, lines.n, sizeof *lines.v, by_text);
	return lines;
}

struct told { struct overlay_port ports[8]; struct overlay_remote remotes[8]; size_t nports, nremotes; };

/* Few values, so that they meet. A MAC is on one node, and may have two addresses. */
static void told_draw(struct told *t, unsigned *seed)
{
	unsigned places = (unsigned)rand_r(seed);

	t->nports = t->nremotes = 0;
	for (uint32_t k = 0; k < 8; k++) {
		uint32_t mac = (uint32_t)rand_r(seed) % 3 ? k : k ^ 1;

		if (rand_r(seed) % 4)
			t->remotes[t->nremotes++] = (struct overlay_remote){ ip_of_v4(0xac110010 + k), mac_of_ip(ip_of_v4(0xac110010 + mac)),
				ip_of_v4(0xc0000210 + (places >> 2 * mac & 3)), false, "" };
		if (rand_r(seed) % 4)
			t->ports[t->nports++] = port("one", k & 1 ? NODE : "", (uint16_t)(8000 + k / 2), "172.17.0.2", (uint16_t)(80 + rand_r(seed) % 2));
	}
}

static void tell(const struct told *t)
{
	struct overlay_node_ip nodes[8];

	for (size_t i = 0; i < t->nremotes; i++)
		nodes[i] = (struct overlay_node_ip){ t->remotes[i].node, true, 0, false, false, 0 };
	REQUIRE_OK(overlay_nodes_set(o, nodes, t->nremotes, NULL, 0, &e), e);
	REQUIRE_OK(overlay_remotes_set(o, STR("one"), t->remotes, t->nremotes, &e), e);
	REQUIRE_OK(overlay_ports_set(o, t->ports, t->nports, &e), e);
}

static void spanning_open(void)
{
	struct overlay_network n = network("one", "172.17.0.0/16");

	overlay_close(o);
	REQUIRE((o = open_at("/1", ip(NODE))));
	n.vni = 77;
	if (overlay_network_ensure(o, &n, &e) && e.code == EOPNOTSUPP)
		SKIP("the kernel has no VXLAN");
	REQUIRE_OK(overlay_network_ensure(o, &n, &e), e);
}

TEST(changes_add_up_to_the_whole)
{
	auto_arena a = ARENA_INIT;
	unsigned seed = 1;
	struct told t;
	int net;

	setup();
	spanning_open();
	net = open(arena_printf(&a, "%s/1/netns/one", test_dir()).p, O_RDONLY);
	for (int round = 0; round < 6; round++) {
		struct strs by_steps, at_once;

		for (int step = 0; step < 10; step++) {
			told_draw(&t, &seed);
			tell(&t);
		}
		by_steps = kernel_has(&a, net);
		spanning_open();                          /* which knows nothing of what is there */
		tell(&t);
		at_once = kernel_has(&a, net);
		REQUIRE(by_steps.n > 3 * t.nremotes + t.nports / 2);
		CHECK_INT(by_steps.n, at_once.n);
		for (size_t i = 0; i < by_steps.n && i < at_once.n; i++)
			CHECK(str_eq(by_steps.v[i], at_once.v[i]));
	}
}

/* Containers come, move and go, a few at a time. */
TEST(single_containers_add_up_to_the_whole)
{
	enum { CONTAINERS = 8 };
	auto_arena a = ARENA_INIT;
	struct overlay_remote now[CONTAINERS] = { 0 }, all[CONTAINERS];
	unsigned seed = 1, in_parts = 0;
	struct strs by_steps, at_once;
	size_t n = 0;
	int net;

	setup();
	spanning_open();
	net = open(arena_printf(&a, "%s/1/netns/one", test_dir()).p, O_RDONLY);
	for (int step = 1; step <= 200; step++) {
		struct overlay_remote changed[CONTAINERS];
		size_t count = 0;
		int rc;

		for (uint32_t k = 0; k < CONTAINERS; k++) {
			struct ip address = ip_of_v4(0xac110010 + 2 * k + (uint32_t)rand_r(&seed) % 2);
			uint32_t node = (uint32_t)rand_r(&seed) % 4;

			if (rand_r(&seed) % 3)
				continue;
			now[k] = (struct overlay_remote){ address, mac_of_ip(address), node ? ip_of_v4(0xc0000210 + node) : (struct ip){ 0 }, false,
				{ (char)('a' + k) } };
			changed[count++] = now[k];
		}
		n = 0;
		for (size_t k = 0; k < CONTAINERS; k++)
			if (now[k].node.family)
				all[n++] = now[k];
		rc = overlay_remotes_change(o, STR("one"), changed, count, &e);
		REQUIRE(rc >= 0);
		in_parts += rc == 0;
		if (rc)
			REQUIRE_OK(overlay_remotes_set(o, STR("one"), all, n, &e), e);
		if (step % 40)
			continue;
		by_steps = kernel_has(&a, net);
		spanning_open();
		REQUIRE_OK(overlay_remotes_set(o, STR("one"), all, n, &e), e);
		at_once = kernel_has(&a, net);
		CHECK(by_steps.n > 3 * n && strs_eq(&by_steps, &at_once));
	}
	CHECK_INT(in_parts, 199);
	REQUIRE(n > 0);
	REQUIRE_OK(overlay_sync(o, &e), e);           /* a check is due, but a container of another network does not pay for it */
	CHECK_INT(overlay_remotes_change(o, STR("one"), &(struct overlay_remote){ .owner = "x" }, 1, &e), 0);
	all[0].owner[0] = 'z';                        /* another one with that address, there and then here */
	CHECK_INT(overlay_remotes_change(o, STR("one"), all, 1, &e), 1);
	REQUIRE_OK(overlay_remotes_set(o, STR("one"), all, n, &e), e);
	CHECK_INT(overlay_remotes_change(o, STR("one"), &(struct overlay_remote){ .ip = all[0].ip, .owner = "y" }, 1, &e), 1);
}

/* --- life --- */

TEST(a_restart_finds_everything_again)
{
	auto_arena arena = ARENA_INIT;
	struct overlay_port p;
	int a, b, sa_;
	size_t links;

	setup();
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.18.0.0/16");
	a = container("one", "172.17.0.2/16");
	sa_ = serve(a, "0.0.0.0", 80);
	p = port("one", "", 8080, "172.17.0.2", 80);
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	links = count_links(node);
	overlay_close(o);
	CHECK_INT(reach(outside, NODE, 8080, sa_, NULL), 0);
	o = open_at("", (struct ip){ 0 });
	REQUIRE(o);
	CHECK_INT(overlay_network_list(o, &arena).n, 2);
	CHECK(overlay_network_has(o, STR("one")) && !overlay_network_ensured(o, STR("one")));
	CHECK_INT(reach(outside, NODE, 8080, sa_, NULL), 0); /* not even a gap */
	ensure("one", "172.17.0.0/16");
	CHECK(overlay_network_ensured(o, STR("one")));
	ensure("two", "172.18.0.0/16");
	CHECK_INT(count_links(node), links);
	CHECK_INT(reach(outside, NODE, 8080, sa_, NULL), 0); /* no list was given yet: the old one is good */
	REQUIRE_OK(overlay_sync(o, &e), e);
	CHECK_INT(reach(outside, NODE, 8080, sa_, NULL), 0);
	b = container("one", "172.17.0.3/16");
	CHECK_INT(reach(b, "172.17.0.2", 80, sa_, NULL), 0);
	CHECK_INT(reach(a, "172.17.0.2", 80, sa_, NULL), 0);
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	CHECK_INT(reach(b, NODE, 8080, sa_, NULL), 0);
	ensure("three", "172.17.0.0/16");                 /* takes an uplink that nobody has */
	CHECK_INT(count_links(node), links + 1);
	CHECK_INT(reach(b, NODE, 8080, sa_, NULL), 0);
}

/* The node role was killed when the uplink was there and had no address yet. */
TEST(an_uplink_that_was_half_made_is_made_anew)
{
	auto_netlink nl = NETLINK_INIT;
	char path[300], peer[16];
	int a, dir, net, out;
	size_t links;

	setup();
	ensure("one", "172.17.0.0/16");
	links = count_links(node);
	overlay_close(o);
	snprintf(path, sizeof path, "%s/netns", test_dir());
	dir = open(path, O_RDONLY | O_DIRECTORY);
	net = netns_open(dir, "one", &e);
	REQUIRE_OK(net, e);
	REQUIRE_OK(netlink_open(&nl, net, &e), e);
	link_delete(&nl, OVERLAY_UPLINK_INDEX);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	link_add_veth(&nl, &(struct veth){ .name = OVERLAY_UPLINK, .index = OVERLAY_UPLINK_INDEX, .up = true,
		.peer_name = plan_uplink_name("", 0, peer), .peer_netns = node });
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	o = open_at("", (struct ip){ 0 });
	REQUIRE(o);
	ensure("one", "172.17.0.0/16");
	CHECK_INT(count_links(node), links);
	a = container("one", "172.17.0.2/16");
	out = serve(outside, OUTSIDE, 443);
	CHECK_INT(reach(a, OUTSIDE, 443, out, NULL), 0);
}

TEST(sync_repairs_and_sweeps)
{
	struct overlay_port p;
	auto_netlink nl = NETLINK_INIT;
	auto_nft n = NFT_INIT;
	auto_arena arena = ARENA_INIT;
	struct nft_pairs left;
	int a, b, net, sa_, dir, i;
	char path[300];

	setup();
	ensure("one", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	b = container("one", "172.17.0.3/16");
	sa_ = serve(a, "0.0.0.0", 80);
	p = port("one", "", 8080, "172.17.0.2", 80);
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	snprintf(path, sizeof path, "%s/netns", test_dir());
	dir = open(path, O_RDONLY | O_DIRECTORY);
	net = netns_open(dir, "one", &e);
	REQUIRE_OK(net, e);

	REQUIRE_OK(nft_open(&n, node, &e), e);            /* `nft flush ruleset` on the node */
	nft_table_delete(&n, NFT_IPV4, "triton");
	REQUIRE_OK(nft_commit(&n, &e), e);
	CHECK(reach(outside, NODE, 8080, sa_, NULL) != 0);
	REQUIRE_OK(netlink_open(&nl, net, &e), e);        /* and the uplink is gone */
	link_delete(&nl, OVERLAY_UPLINK_INDEX);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	REQUIRE_OK(overlay_sync(o, &e), e);
	CHECK_INT(reach(outside, NODE, 8080, sa_, NULL), 0);

	nft_close(&n);
	REQUIRE_OK(nft_open(&n, net, &e), e);
	nft_table_use(&n, NFT_BRIDGE, OVERLAY_NET_TABLE);
	REQUIRE_OK(nft_list(&n, &arena, RULES_SENDERS, &left, &e), e);
	CHECK_INT(left.n, 2);
	close(b);                                         /* the container dies; the kernel takes its veth some time later */
	for (i = 0; i < 200 && left.n != 1; i++) {
		clock_sleep_ms(20);
		REQUIRE_OK(overlay_sync(o, &e), e);
		REQUIRE_OK(nft_list(&n, &arena, RULES_SENDERS, &left, &e), e);
	}
	CHECK_INT(left.n, 1);
	CHECK_INT(reach(outside, NODE, 8080, sa_, NULL), 0);
	REQUIRE_OK(overlay_detach("eth0", a, &e), e);
	CHECK_OK(overlay_detach("eth0", a, &e), e);
	CHECK(reach(outside, NODE, 8080, sa_, NULL) != 0);
}

TEST(nothing_is_left)
{
	size_t before;
	char path[300];
	auto_nft n = NFT_INIT;
	int a, i;

	setup();
	before = count_links(node);
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");
	CHECK_INT(count_links(node), before + 2);
	a = container("one", "172.17.0.2/16");
	REQUIRE_OK(overlay_network_remove(o, STR("two"), &e), e);
	CHECK_OK(overlay_network_remove(o, STR("two"), &e), e);
	CHECK(!overlay_network_has(o, STR("two")));
	REQUIRE_OK(overlay_remove_all(o, &e), e);
	overlay_close(o);
	for (i = 0; i < 500 && count_links(node) != before; i++)
		clock_sleep_ms(10);
	CHECK_INT(count_links(node), before);
	for (i = 0; i < 500 && count_links(a) != 1; i++)  /* its veth went with the network */
		clock_sleep_ms(10);
	CHECK(reach(a, OUTSIDE, 1, -1, NULL) != 0);
	REQUIRE_OK(nft_open(&n, node, &e), e);
	CHECK_INT(nft_table_exists(&n, NFT_IPV4, "triton", &e), 0);
	snprintf(path, sizeof path, "%s/netns", test_dir());
	CHECK_INT(rmdir(path), 0);                        /* empty: no name, no mount */
}

static void default_route(int ns, const char *via)
{
	auto_netlink nl = NETLINK_INIT;

	REQUIRE_OK(netlink_open(&nl, ns, &e), e);
	route_add_default(&nl, link_index(&nl, "wire"), ip(via));
	REQUIRE_OK(netlink_commit(&nl, &e), e);
}

/* The caller takes its pace from that number. */
TEST(networks_that_are_touched_during_a_round_count_for_it)
{
	static const char *const names[] = { "one", "two", "three", "four" };

	setup();
	for (size_t i = 0; i < 4; i++)
		ensure(names[i], "172.17.0.0/16");
	overlay_network_touch(o, STR("one"));
	CHECK_INT(overlay_sync_touched(o, &e), 1);
	for (size_t i = 0; i < 4; i++)
		overlay_network_touch(o, str_of(names[i]));
	for (size_t i = 0; i < 3; i++)
		CHECK_INT(overlay_sync_touched(o, &e), 4);
}

/* A host that was no router must not become one because containers need forwarding; one that was must stay one. */
TEST(forwarding_between_others_stays_as_it_was)
{
	int was, lan, later, a, s, out;

	for (was = 0; was < 2; was++) {
		setup();
		overlay_remove_all(o, &e);
		overlay_close(o);
		lan = netns_new(&e);
		wire_as("lan", 901, node, lan, "198.51.100.1/24", "198.51.100.2/24");
		default_route(lan, "198.51.100.1");
		default_route(outside, NODE);
		s = serve(lan, "0.0.0.0", 80);
		out = serve(outside, "0.0.0.0", 80);
		REQUIRE_OK(netns_sysctl("ipv4/ip_forward", was ? "1" : "0", 0, &e), e);
		o = open_at("", (struct ip){ 0 });
		REQUIRE(o);
		CHECK_INT(reach(outside, "198.51.100.2", 80, s, NULL), was ? 0 : ETIMEDOUT);
		ensure("one", "172.17.0.0/16");
		a = container("one", "172.17.0.2/16");
		CHECK_INT(reach(a, OUTSIDE, 80, out, NULL), 0);
		CHECK_INT(reach(a, "198.51.100.2", 80, s, NULL), 0);
		overlay_close(o);
		o = open_at("", (struct ip){ 0 });        /* also after a restart, when forwarding is on because of us */
		REQUIRE(o);
		CHECK_INT(reach(outside, "198.51.100.2", 80, s, NULL), was ? 0 : ETIMEDOUT);
		later = netns_new(&e);                    /* another engine makes its bridge when forwarding is on: its business */
		wire_as("docker0", 902, node, later, "203.0.113.1/24", "203.0.113.2/24");
		default_route(later, "203.0.113.1");
		CHECK_INT(reach(later, OUTSIDE, 80, out, NULL), 0);
		REQUIRE_OK(overlay_remove_all(o, &e), e);
	}
}

/* No chain of iptables is here, as none that drops is with `ufw route allow in on tr+`. */
TEST(only_published_ports_of_docker_engine_are_open_to_containers)
{
	int engine, custom, lan, a, s;
	auto_nft n = NFT_INIT;
	struct ip published;

	setup();
	ensure("one", "172.17.0.0/16");
	a = container("one", "172.17.0.2/16");
	engine = netns_new(&e), custom = netns_new(&e), lan = netns_new(&e);
	wire_as("docker0", 901, node, engine, "203.0.113.1/28", "203.0.113.2/28");
	wire_as("br-lan", 902, node, lan, "198.51.100.1/24", "198.51.100.2/24");
	overlay_close(o);
	o = open_at("", (struct ip){ 0 });
	REQUIRE(o);
	s = serve(engine, "0.0.0.0", 80);
	CHECK_INT(reach(a, "203.0.113.2", 80, -1, NULL), ECONNREFUSED);
	CHECK_INT(reach(a, "198.51.100.2", 80, serve(lan, "0.0.0.0", 80), NULL), 0);

	wire_as("br-0123456789ab", 903, node, custom, "203.0.113.17/28", "203.0.113.18/28");
	serve(custom, "0.0.0.0", 80);
	REQUIRE_OK(docker_engine_close_bridges(o, &e), e);
	CHECK_INT(reach(a, "203.0.113.18", 80, -1, NULL), ECONNREFUSED);

	ip_parse(STR("203.0.113.2"), &published);
	REQUIRE_OK(nft_again(&n, node, &e), e);
	nft_table_replace(&n, NFT_IPV4, "docker");
	nft_chain(&n, "published", NFT_NAT, NFT_PREROUTING, -100, NFT_ACCEPT);
	nft_rule(&n, "published");
	nft_daddr_local(&n);
	nft_dnat(&n, published);
	REQUIRE_OK(nft_commit(&n, &e), e);
	CHECK_INT(reach(a, NODE, 80, s, NULL), 0);
}

TEST(gateway_sockets_for_dns)
{
	struct timeval t = { 0, 300000 };
	struct sockaddr_in to = sa("172.17.0.1", 53), from;
	socklen_t len = sizeof from;
	int a, udp_, tcp, udp2, tcp2, c;
	char buf[8];

	setup();
	ensure("one", "172.17.0.0/16");
	CHECK_ERR(overlay_dns_sockets(o, STR("nope"), &udp_, &tcp, &e), e, "not on this node");
	a = container("one", "172.17.0.2/16");
	REQUIRE_OK(overlay_dns_sockets(o, STR("one"), &udp_, &tcp, &e), e);
	CHECK_INT(reach(a, "172.17.0.1", 53, tcp, NULL), 0);
	REQUIRE_OK(overlay_dns_sockets(o, STR("one"), &udp2, &tcp2, &e), e); /* a restarted node role */
	close(udp_), close(tcp);
	CHECK_INT(reach(a, "172.17.0.1", 53, tcp2, NULL), 0);
	c = netns_socket(a, AF_INET, SOCK_DGRAM, 0, &e);
	setsockopt(c, SOL_SOCKET, SO_RCVTIMEO, &t, sizeof t);
	REQUIRE(sendto(c, "ask", 3, 0, (struct sockaddr *)&to, sizeof to) == 3);
	CHECK_INT(poll(&(struct pollfd){ udp2, POLLIN, 0 }, 1, 300), 1);
	CHECK_INT(recvfrom(udp2, buf, sizeof buf, 0, (struct sockaddr *)&from, &len), 3);
	CHECK_INT(sendto(udp2, "tell", 4, 0, (struct sockaddr *)&from, len), 4);
	CHECK_INT(recv(c, buf, sizeof buf, 0), 4);
	close(udp2), close(tcp2);
}

/* Operation children attach at the same time, while the node repairs. */
TEST_LIMIT(attaching_at_once, 60)
{
	enum { CHILDREN = 4, EACH = 15 };
	auto_arena arena = ARENA_INIT;
	auto_nft n = NFT_INIT;
	struct nft_pairs have;
	int64_t start;
	int dir, net, i, j, status, ns[CHILDREN * EACH];
	char path[300];

	setup();
	ensure("one", "172.17.0.0/16");
	for (i = 0; i < CHILDREN * EACH; i++)
		REQUIRE((ns[i] = netns_new(&e)) >= 0);
	start = clock_mono_ns();
	for (i = 0; i < CHILDREN; i++)
		if (fork() == 0) {
			for (j = 0; j < EACH; j++) {
				char address[32];
				struct overlay_endpoint ep;

				snprintf(address, sizeof address, "172.17.%d.%d/16", i + 1, j + 1);
				ep = endpoint("one", address);
				if (overlay_attach(o, &ep, ns[i * EACH + j], &e)) {
					test_failed(__FILE__, __LINE__, "%s", e.msg);
					_exit(1);
				}
			}
			_exit(0);
		}
	for (i = 0; i < CHILDREN;) {
		int got = waitpid(-1, &status, WNOHANG);

		CHECK_OK(overlay_sync(o, &e), e);
		if (got > 0) {
			CHECK_INT(status, 0);
			i++;
		}
	}
	printf("# %d at once with repairs: %.2f ms each\n", CHILDREN * EACH,
	       (double)(clock_mono_ns() - start) / 1e6 / (CHILDREN * EACH));
	snprintf(path, sizeof path, "%s/netns", test_dir());
	dir = open(path, O_RDONLY | O_DIRECTORY);
	net = netns_open(dir, "one", &e);
	REQUIRE_OK(nft_open(&n, net, &e), e);
	nft_table_use(&n, NFT_BRIDGE, OVERLAY_NET_TABLE);
	REQUIRE_OK(nft_list(&n, &arena, RULES_SENDERS, &have, &e), e);
	CHECK_INT(have.n, CHILDREN * EACH);
}

static int by_value(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

/* The goal is 1.5 ms; the limit here leaves room for a busy machine. */
TEST_LIMIT(sixty_attach_to_one_network, 60)
{
	enum { N = 60 };
	int64_t took[N];
	int ns[N], i;

	setup();
	ensure("one", "172.17.0.0/16");
	for (i = 0; i < N; i++) {
		char address[32];
		struct overlay_endpoint ep;
		int64_t start;

		snprintf(address, sizeof address, "172.17.1.%d/16", i + 1);
		ep = endpoint("one", address);
		ep.gateway = ip("172.17.0.1");
		ns[i] = netns_new(&e);
		REQUIRE_OK(ns[i], e);
		start = clock_mono_ns();
		REQUIRE_OK(overlay_attach(o, &ep, ns[i], &e), e);
		took[i] = clock_mono_ns() - start;
	}
	qsort(took, N, sizeof *took, by_value);
	printf("# attach: median %.3f ms, p90 %.3f ms, min %.3f ms\n", (double)took[N / 2] / 1e6, (double)took[N * 9 / 10] / 1e6,
	       (double)took[0] / 1e6);
}

static void open_flows(int ns, const char *address, uint16_t first_port, int count)
{
	auto_fd s = udp_socket(ns, 0);

	for (int i = 0; i < count; i++) {
		struct sockaddr_in to = sa(address, (uint16_t)(first_port + i));

		REQUIRE(sendto(s, "x", 1, 0, (struct sockaddr *)&to, sizeof to) == 1);
	}
}

static bool is_udp(void *ctx, const struct conntrack_flow *f)
{
	(void)ctx;
	return f->udp;
}

TEST(tunnels_between_nodes_take_no_conntrack_entries)
{
	struct overlay_node_ip peer = { ip(OUTSIDE), true, 0, false, false, 0 };

	setup();
	spanning_open();
	REQUIRE_OK(overlay_nodes_set(o, &peer, 1, NULL, 0, &e), e);
	CHECK_INT(reach(node, OUTSIDE, 443, serve(outside, OUTSIDE, 443), NULL), 0); /* ARP is done */
	open_flows(node, OUTSIDE, 4789, 2);
	open_flows(outside, NODE, 4789, 2);
	CHECK_INT(conntrack_forget(node, is_udp, NULL, &e), 2); /* those to port 4790 */
}

/* The timeout that an entry gets with its last packet stands for the time since then. */
static void open_connections(int ns, int listener, int count, const char *seconds_left)
{
	struct sockaddr_in to = sa(OUTSIDE, 443);

	REQUIRE_OK(netns_sysctl("netfilter/nf_conntrack_tcp_timeout_established", seconds_left, false, &e), e);
	REQUIRE_OK(netns_sysctl("netfilter/nf_conntrack_tcp_timeout_unacknowledged", seconds_left, false, &e), e);
	while (count--) {
		REQUIRE(connect(netns_socket(ns, AF_INET, SOCK_STREAM, 0, &e), (struct sockaddr *)&to, sizeof to) == 0);
		REQUIRE(accept(listener, NULL, NULL) >= 0);
	}
}

TEST(only_who_fills_the_table_loses_silent_connections)
{
	auto_arena a = ARENA_INIT;
	struct pairs owners = { 0 };
	int one, two, out;

	setup();
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");
	one = container("one", "172.17.0.2/16");
	two = container("two", "172.17.0.2/16");
	out = serve(outside, OUTSIDE, 443);
	open_connections(one, out, 2, "3600");
	open_connections(two, out, 5, "3600");
	open_connections(two, out, 4, "7440");
	pairs_add(&a, &owners, STR("one"), STR("alice"));
	pairs_add(&a, &owners, STR("two"), STR("mallory"));
	CHECK_INT(overlay_flows_drop(o, &owners, &e), 5);
	CHECK_INT(overlay_flows_drop(o, &owners, &e), 4);
}

/* They are the whole machine's, and stay for days. */
TEST(who_fills_the_table_of_connections_loses_his)
{
	auto_arena a = ARENA_INIT;
	struct pairs owners = { 0 };
	int one, two, out;

	setup();
	ensure("one", "172.17.0.0/16");
	ensure("two", "172.17.0.0/16");
	one = container("one", "172.17.0.2/16");
	two = container("two", "172.17.0.2/16");
	out = serve(outside, OUTSIDE, 443);
	CHECK_INT(reach(one, OUTSIDE, 443, out, NULL), 0);
	for (int i = 0; i < 9; i++)
		CHECK_INT(reach(two, OUTSIDE, 443, out, NULL), 0);
	open_flows(one, OUTSIDE, 1000, 1);
	open_flows(two, OUTSIDE, 2000, 20);
	pairs_add(&a, &owners, STR("one"), STR("alice"));
	pairs_add(&a, &owners, STR("two"), STR("mallory"));
	CHECK_INT(overlay_flows_drop(o, &owners, &e), 10); /* closed ones first */
	CHECK_INT(overlay_flows_drop(o, &owners, &e), 20);
	CHECK_INT(overlay_flows_drop(o, &owners, &e), 1);
	CHECK_INT(reach(one, OUTSIDE, 443, out, NULL), 0);
	for (int i = 0; i < 40; i++)                      /* the node's own fill it: nobody pays for those */
		CHECK_INT(reach(node, OUTSIDE, 443, out, NULL), 0);
	CHECK_INT(overlay_flows_drop(o, &owners, &e), 0);
}
