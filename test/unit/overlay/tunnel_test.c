/* The plan of the tunnel, and the guard against clear text, which needs no WireGuard.
 * test/long/encryption has the rest. */
#include "overlay/mtu.h"
#include "overlay/tunnel.h"
#include "unit/overlay/nets.h"

#include "base/fd.h"
#include "os/net/netns.h"
#include "os/subprocess.h"

#include <poll.h>
#include <stdlib.h>

#define KEY STR("0101010101010101010101010101010101010101010101010101010101010101")

static struct node node_at(const char *id, const char *address)
{
	return (struct node){
		.id = str_of(id), .address = str_of(address), .server = 1, .tunnel.key = KEY
	};
}

static struct tunnel_plan plan_of(struct arena *a, int64_t stage, struct node *v, size_t n)
{
	return tunnel_plan(a, stage, STR("self"), STR(NODE ":2377"), &(struct nodes){ v, n });
}

TEST(an_address_belongs_to_the_best_claim)
{
	auto_arena a = ARENA_INIT;
	struct node v[] = { node_at("lost", "10.0.0.2:2377"), node_at("worker", "10.0.0.2:2377"),
		            node_at("older", "10.0.0.2:2377"), node_at("newer", "10.0.0.2:2377") };

	v[0].state = STR("lost");
	v[1].worker = true;
	v[0].seen.ns = v[1].seen.ns = 9;
	v[3].seen.ns = 1;
	for (size_t n = 1; n <= 4; n++) {
		struct tunnel_plan p = plan_of(&a, ENCRYPTION_ENFORCED, v, n);

		REQUIRE(p.n == 1);
		CHECK(p.peers[0].node == &v[n - 1]);
	}
}

TEST(only_other_machines_with_ipv4_are_peers)
{
	auto_arena a = ARENA_INIT;
	struct node v[] = { node_at("self", "10.0.0.9:2377"),
		            node_at("twin", NODE ":2377"),
		            node_at("lo", "127.0.0.1:2377"),
		            node_at("six", "[fd00::1]:2377"),
		            node_at("none", ""),
		            node_at("backup", "10.0.0.3:2377"),
		            node_at("loop", "10.0.0.2:4788"),
		            node_at("good", "10.0.0.1:7000") };
	struct tunnel_plan p;

	v[5].server = 0;
	p = plan_of(&a, ENCRYPTION_ENFORCED, v, sizeof v / sizeof *v);
	REQUIRE(p.n == 2);
	CHECK_INT(p.port, 2378);
	CHECK(p.peers[0].has_key && p.peers[0].wireguard.port == 7001);
	CHECK(!p.peers[1].has_key);
}

static bool within(struct port_range r, uint16_t port)
{
	return !r.first || (r.first <= port && port <= r.last);
}

static bool takes_tunnel(struct tunnel_flows all, uint16_t from, uint16_t to)
{
	for (const struct port_match *m = all.v; m < all.v + all.n; m++)
		if (m->proto == IPPROTO_UDP && within(m->from, from) && within(m->to, to))
			return true;
	return false;
}

/* With ports that are close to each other, and to VXLAN's. */
TEST(heartbeats_take_the_tunnel_and_its_own_packets_never_do)
{
	unsigned seed = 51;

	for (int round = 0; round < 200; round++) {
		auto_arena a = ARENA_INIT;
		struct tunnel_flows flows;
		struct tunnel_plan p;
		struct node v[4];

		for (int i = 0; i < 4; i++) {
			int port = (rand_r(&seed) % 2 ? 2375 : 4786) + rand_r(&seed) % 5;

			v[i] = node_at("other", arena_printf(&a, "10.0.0.%d:%d", i, port).p);
		}
		p = plan_of(&a, ENCRYPTION_ENFORCED, v, 4);
		flows = tunnel_flows(&a, &p);
		for (const struct tunnel_peer *to = p.peers; to < p.peers + p.n; to++) {
			CHECK(takes_tunnel(flows, 40000, to->peer_port));
			CHECK(takes_tunnel(flows, p.peer_port, 40000)); /* the answer */
			CHECK(!to->has_key || !takes_tunnel(flows, p.port, to->wireguard.port));
		}
	}
}

TEST(the_tunnel_takes_60_bytes_but_leaves_room_for_ipv6)
{
	CHECK_INT(tunnel_container_mtu(1450), 1390);
	CHECK_INT(tunnel_link_mtu(1450), 1440);
	CHECK_INT(tunnel_container_mtu(1300), 1280);
	CHECK_INT(tunnel_link_mtu(1300), 1330);
}

static bool datagram_passes(int from, int to, const char *address, uint16_t number)
{
	auto_fd in = netns_socket(to, AF_INET, SOCK_DGRAM, 0, &e);
	auto_fd out = netns_socket(from, AF_INET, SOCK_DGRAM, 0, &e);
	struct sockaddr_in at = sa(address, number);

	REQUIRE(bind(in, (struct sockaddr *)&at, sizeof at) == 0);
	return sendto(out, "x", 1, 0, (struct sockaddr *)&at, sizeof at) == 1 &&
	       poll(&(struct pollfd){ .fd = in, .events = POLLIN }, 1, 100) == 1;
}

static void check_clear_text(bool passes)
{
	static const uint16_t ports[] = { VXLAN_PORT, 2377 };

	for (size_t i = 0; i < 2; i++) {
		CHECK_INT(datagram_passes(node, outside, OUTSIDE, ports[i]), passes);
		CHECK_INT(datagram_passes(outside, node, NODE, ports[i]), passes);
	}
	CHECK_INT(reach(node, OUTSIDE, 7800, -1, NULL) == 0, passes);
	CHECK_INT(reach(node, OUTSIDE, 2377, -1, NULL), 0);
	CHECK(datagram_passes(outside, node, NODE, 2378));
}

static void guard(int64_t stage, const char *address)
{
	auto_arena a = ARENA_INIT;
	struct node other = node_at("other", address);
	struct tunnel_plan p = plan_of(&a, stage, &other, 1);

	REQUIRE_OK(tunnel_guard(o, &p, &e), e);
}

TEST(without_a_link_nothing_passes_in_clear_text)
{
	setup();
	serve(outside, OUTSIDE, 7800);
	serve(outside, OUTSIDE, 2377);
	CHECK(!tunnel_exists(o));
	guard(ENCRYPTION_ROUTED, OUTSIDE ":2377");
	check_clear_text(true);
	guard(ENCRYPTION_ENFORCED, OUTSIDE ":2377");
	check_clear_text(false);
	guard(ENCRYPTION_ENFORCED, "10.0.0.3:2377"); /* the first one was removed */
	check_clear_text(false);
	CHECK(tunnel_exists(o));
	REQUIRE_OK(tunnel_remove(o, &e), e);
	CHECK(!tunnel_exists(o));
	check_clear_text(true);
}

static struct str routing_rules(struct arena *a)
{
	struct subprocess ip = { .argv = ARGV("ip", "-details", "rule", "show", "priority", "74") };
	struct str text;

	REQUIRE_OK(subprocess_capture(a, ip, "", &text, &e), e);
	return text;
}

TEST(routing_rules_have_the_protocol_that_networkd_spares)
{
	struct port_match vxlan = { .proto = IPPROTO_UDP, .to = { 4789, 4789 } };
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;

	setup();
	REQUIRE_OK(netlink_open(&nl, -1, &e), e);
	route_rule_add_ports(&nl, 74, &vxlan, 7000);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	CHECK(str_contains(routing_rules(&a), "lookup 7000 proto kernel"));
	route_rules_flush_table(&nl, 7000);
	CHECK_STR(routing_rules(&a), "");
}

static int mtu_in(int netns)
{
	auto_netlink nl = NETLINK_INIT;
	struct link_info l;

	REQUIRE_OK(netlink_open(&nl, netns, &e), e);
	REQUIRE(link_find(&nl, "eth0", &l, &e) == 1);
	return l.mtu;
}

TEST(containers_follow_the_mtu_unless_their_network_has_less)
{
	struct overlay_network narrow = network("narrow", "172.18.0.0/16");
	int old, small;

	setup();
	o = open_at("/vtep", ip(NODE));
	narrow.mtu = 1300;
	ensure("one", "172.17.0.0/16");
	REQUIRE_OK(overlay_network_ensure(o, &narrow, &e), e);
	old = container("one", "172.17.0.2/16");
	small = container("narrow", "172.18.0.2/16");
	for (int reserve = 1; reserve >= 0; reserve--) {
		const char *address = reserve ? "172.17.0.3/16" : "172.17.0.4/16";

		CHECK(overlay_mtu_limit(o, 1450, reserve));
		CHECK_OK(overlay_mtu_adjust(o, STR("one"), "eth0", old, &e), e);
		CHECK_OK(overlay_mtu_adjust(o, STR("narrow"), "eth0", small, &e), e);
		CHECK_INT(mtu_in(old), reserve ? 1390 : 1450);
		CHECK_INT(mtu_in(container("one", address)), mtu_in(old));
		CHECK_INT(mtu_in(small), 1300);
	}
}

TEST(a_peer_is_silent_once_its_handshake_is_old_whatever_the_wall_clock_does)
{
	struct wireguard_peer v[] = { { .key = { 1 } }, { .key = { 2 }, .handshake = 1800000000 } };
	struct handshake_ages ages = { 0 };

	for (int64_t s = 0; s < 600; s += 5) {
		if (s % 190 == 0)
			v[0].handshake = 1 + (int64_t)(test_rand() % 4000000000);
		handshake_ages_update(&ages, &(struct wireguard_peers){ v, 2 }, s * 1000);
		CHECK(!handshake_has_expired(&ages, &v[0]));
		CHECK_INT(handshake_has_expired(&ages, &v[1]), s == 200 || s == 405);
	}
	handshake_ages_update(&ages, &(struct wireguard_peers){ v, 1 }, 600000);
	CHECK_INT(ages.by_key.n, 1);
	handshake_ages_release(&ages);
}
