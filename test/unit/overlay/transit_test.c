/* What holds for a connection whether or not its network tracks it, and the life of a mapping. */
#include "unit/overlay/ways.h"

#include "base/fd.h"
#include "os/net/conntrack.h"
#include "os/net/conntrack_add.h"
#include "os/net/netns.h"
#include "os/net/nft.h"
#include "overlay/firewall.h"
#include "overlay/outgoing.h"
#include "overlay/own.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#define FAR  "203.0.113.2"
#define HIGH 40000
#define LOW  20000

static struct sockaddr_in peer_of(int s)
{
	struct sockaddr_in peer = { 0 };

	getpeername(s, (struct sockaddr *)&peer, &(socklen_t){ sizeof peer });
	return peer;
}

static bool comes_from(struct connection c, const char *address, uint16_t port)
{
	struct sockaddr_in peer = peer_of(c.server), expected = sa(address, port);

	return peer.sin_addr.s_addr == expected.sin_addr.s_addr &&
	       (!port || peer.sin_port == expected.sin_port);
}

static struct connection visit(struct way w, uint16_t from_port)
{
	struct connection c = connect_from(outside, from_port, w.address, w.port, w.listener);

	greet(c);
	return c;
}

static void check_ends(struct connection c)
{
	char byte;

	close(c.server);
	CHECK(poll(&(struct pollfd){ c.client, POLLIN, 0 }, 1, 5000) == 1 &&
	      read(c.client, &byte, 1) == 0);
	setsockopt(c.client, SOL_SOCKET, SO_LINGER,
	           &(struct linger){ 1, 5 }, /* until its port is free */
	           sizeof(struct linger));
	close(c.client);
}

static void check_stream(int from, int to)
{
	static char block[20000], got[sizeof block];

	for (size_t i = 0; i < sizeof block; i++)
		block[i] = (char)(i * 7 % 251);
	setsockopt(to, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 5, 0 }, sizeof(struct timeval));
	REQUIRE(write(from, block, sizeof block) == sizeof block);
	REQUIRE(recv(to, got, sizeof got, MSG_WAITALL) == sizeof got);
	CHECK(memcmp(block, got, sizeof got) == 0);
}

static int stranger(void)
{
	ensure("two", "172.17.0.0/16");
	return container("two", INNER "/16");
}

static void host_rule(struct nft *t)
{
	REQUIRE_OK(nft_open(t, node, &e), e);
	nft_table_replace(t, NFT_IPV4, "host");
	nft_chain(t, "forward", NFT_FILTER, NFT_FORWARD, 10, NFT_ACCEPT);
	nft_rule(t, "forward");
}

/* --- on each way --- */

ON_EACH_WAY(the_client_keeps_its_address_and_port)
{
	const char *dev = "/proc/thread-self/net/dev";
	struct connection c;
	long received;

	use_real_checksums(outside, "wire");
	use_real_checksums(w.container, "eth0");
	c = visit(w, HIGH);
	CHECK(comes_from(c, OUTSIDE, HIGH));
	received = figure(w.container, dev, "eth0", 0);
	check_stream(c.client, c.server);
	check_stream(c.server, c.client);
	CHECK(figure(w.container, dev, "eth0", 0) - received >= 20000); /* as the bill counts */
	check_ends(c);
	CHECK_INT(tracked(w.network), w.kind == TRACKED);
	CHECK(comes_from(visit(w, LOW), OUTSIDE, LOW));
}

ON_EACH_WAY(a_client_uses_its_port_again_at_once)
{
	for (int i = 0; i < 100; i++)
		check_ends(visit(w, HIGH));
}

ON_EACH_WAY(other_clients_get_in)
{
	int sibling = container("one", "172.17.0.3/16");

	greet(connect_from(sibling, HIGH, INNER, 80, w.listener));
	greet(connect_from(sibling, HIGH, w.address, w.port, w.listener));
	greet(connect_from(w.container, HIGH, w.address, w.port, w.listener));
	greet(connect_from(stranger(), HIGH + 1, w.address, w.port, w.listener));
	greet(connect_from(node, HIGH + 2, w.address, w.port, w.listener));
	greet(connect_from(way_start("172.17.0.4", "192.0.2.101", 81, 81, ""), HIGH + 3, w.address,
	                   w.port, w.listener));
	if (w.kind == POOL)
		return;
	greet(connect_from(node, HIGH + 4, "127.0.0.1", w.port, w.listener));
	greet(connect_from(sibling, HIGH + 5, "172.17.0.1", w.port, w.listener));
}

ON_EACH_WAY(the_container_dials_from_its_port)
{
	struct connection c;

	close(w.listener);
	c = connect_from(w.container, 80, OUTSIDE, HIGH, serve(outside, "0.0.0.0", HIGH));
	greet(c);
	CHECK(comes_from(c, w.address, 0));
	greet(connect_from(w.container, 80, OUTSIDE, LOW, serve(outside, "0.0.0.0", LOW)));
	greet(connect_from(w.container, 80, "172.17.0.1", HIGH,
	                   serve(way_start("172.17.0.3", NULL, HIGH, 80, ""), "0.0.0.0", 80)));
}

ON_EACH_WAY(another_account_keeps_the_replies_to_the_same_port)
{
	greet(connect_from(stranger(), w.port, OUTSIDE, HIGH, serve(outside, "0.0.0.0", HIGH)));
	greet(connect_from(container("one", "172.17.0.3/16"), w.port, OUTSIDE, HIGH + 1,
	                   serve(outside, "0.0.0.0", HIGH + 1)));
}

ON_EACH_WAY(closed_ports_stay_closed)
{
	const struct end client = { OUTSIDE, HIGH };
	int watch = forged_watch(w.container), other = stranger();

	forge_all(outside, client, (struct end){ w.address, 81 });
	for (int i = 0; i < 2; i++) {
		forge_all(outside, client, (struct end){ TRANSIT, i ? 80 : 8080 });
		forge_all(other, (struct end){ INNER, HIGH },
		          (struct end){ TRANSIT, i ? 80 : 8080 });
	}
	CHECK_INT(forged_count(watch), 0);
	forge(outside, (struct end){ OUTSIDE, HIGH + 100 }, (struct end){ w.address, w.port }, SYN);
	CHECK_INT(forged_count(watch), 1);
}

ON_EACH_WAY(forged_sources_go_nowhere)
{
	const struct end client = { OUTSIDE, HIGH };
	int inside = forged_watch(w.container), out = forged_watch(outside);
	int sibling = container("one", "172.17.0.3/16"), other;

	ensure("two", "172.17.0.0/16");
	other = container("two", "172.17.0.3/16");
	visit(w, HIGH);
	for (int i = 0; i < 2; i++) {
		forge_all(i ? sibling : other, (struct end){ w.own, 80 }, client);
		forge_all(i ? sibling : other, (struct end){ TRANSIT, 8080 }, client);
		forge_all(i ? sibling : other, client, (struct end){ w.own, 80 });
	}
	forge_all(w.container, (struct end){ "192.0.2.99", 80 }, client);
	forge_all(outside, (struct end){ "172.17.0.9", HIGH }, (struct end){ w.address, w.port });
	CHECK_INT(forged_count(inside) + forged_count(out), 0);
}

/* NAT would leave it with the transit address as its source. */
ON_EACH_WAY(what_belongs_to_no_connection_does_not_leave)
{
	static const int flags[] = { SYN | ACK, FIN | ACK, RST, SYN | FIN, 0 };
	int out = forged_watch(outside);

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		forge(w.container, (struct end){ w.own, 80 }, (struct end){ OUTSIDE, HIGH },
		      flags[i]);
	CHECK_INT(forged_count(out), 0);
	forge(w.container, (struct end){ w.own, 80 }, (struct end){ OUTSIDE, HIGH }, SYN);
	CHECK_INT(forged_count(out), 1);
}

ON_EACH_WAY(nodes_stay_closed)
{
	int out = forged_watch(outside), listener = serve(node, "0.0.0.0", HIGH + 7);

	REQUIRE_OK(overlay_nodes_set(o, &(struct overlay_node_ip){ .ip = ip(OUTSIDE) }, 1, NULL, 0,
	                             &e),
	           e);
	forge_all(w.container, (struct end){ w.own, 80 }, (struct end){ OUTSIDE, HIGH });
	CHECK_INT(forged_count(out), 0);
	forge_all(w.container, (struct end){ w.own, 80 }, (struct end){ NODE, HIGH });
	CHECK_INT(figure(node, "/proc/thread-self/net/snmp", "Tcp: 1", 9), 0); /* InSegs */
	close(listener);
}

ON_EACH_WAY(block_outgoing_holds_for_its_port)
{
	struct wide_range ports = range_of_ports(HIGH, HIGH + 100);
	struct overlay_outgoing block = { .block.ports[0] = { &ports, 1 } };
	int out = forged_watch(outside);

	REQUIRE_OK(overlay_outgoing_set(o, &block, false, &e), e);
	forge_all(w.container, (struct end){ w.own, 80 }, (struct end){ OUTSIDE, HIGH });
	CHECK_INT(forged_count(out), 0);
	visit(w, HIGH + 50);
}

/* Behind a router at OUTSIDE, one of whose links is narrower than either end thinks. */
static struct connection visit_from_afar(struct way w, const char *narrow)
{
	int far = netns_new(&e), back = netns_enter(outside, &e);
	auto_netlink nl = NETLINK_INIT;
	struct connection c;

	REQUIRE_OK(netns_sysctl("ipv4/ip_forward", "1", false, &e), e);
	netns_leave(back);
	wire_as("far", 901, outside, far, "203.0.113.1/24", FAR "/24");
	route_by(far, "203.0.113.1");
	route_by(node, OUTSIDE);
	use_real_checksums(w.container, "eth0");
	use_real_checksums(far, "wire");
	c = connect_from(far, HIGH, w.address, w.port, w.listener);
	REQUIRE_OK(netlink_open(&nl, outside, &e), e);
	link_set_mtu(&nl, link_index(&nl, narrow), 1000);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	return c;
}

ON_EACH_WAY(the_container_learns_the_path_mtu)
{
	struct connection c = visit_from_afar(w, "far");
	int mtu = 0;

	check_stream(c.server, c.client);
	getsockopt(c.server, IPPROTO_IP, IP_MTU, &mtu, &(socklen_t){ sizeof mtu });
	CHECK_INT(mtu, 1000);
}

ON_EACH_WAY(fragments_arrive)
{
	struct connection c = visit_from_afar(w, "wire");

	setsockopt(c.client, IPPROTO_IP, IP_MTU_DISCOVER, &(int){ IP_PMTUDISC_DONT }, sizeof(int));
	check_stream(c.client, c.server);
	CHECK(figure(outside, "/proc/thread-self/net/snmp", "Ip: 1", 16) > 0); /* FragOKs */
	greet(c);
	check_ends(c);
}

/* The container promises segments that its uplink cannot carry, and is told so. */
ON_EACH_WAY(segments_above_the_mtu_take_the_ordinary_way)
{
	auto_netlink nl = NETLINK_INIT;
	struct connection c;

	set_mtu(node, 9000);
	set_mtu(outside, 9000);
	REQUIRE_OK(netlink_open(&nl, w.container, &e), e);
	link_set_mtu(&nl, link_index(&nl, "eth0"), 9000);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	c = visit(w, HIGH);
	check_stream(c.client, c.server);
	check_stream(c.server, c.client);
	check_ends(c);
}

ON_EACH_WAY(the_containers_own_refusal_reaches_the_client)
{
	auto_fd client = netns_socket(outside, AF_INET, SOCK_STREAM, 0, &e);
	struct sockaddr_in to = sa(w.address, w.port);
	auto_nft t = NFT_INIT;

	use_real_checksums(outside, "wire");
	REQUIRE_OK(nft_open(&t, w.container, &e), e);
	nft_table_replace(&t, NFT_IPV4, "own");
	nft_chain(&t, "input", NFT_FILTER, NFT_INPUT, 0, NFT_ACCEPT);
	nft_rule(&t, "input");
	nft_reject(&t);
	REQUIRE_OK(nft_commit(&t, &e), e);
	CHECK(connect(client, (struct sockaddr *)&to, sizeof to) < 0 && errno == ECONNREFUSED);
}

/* The rule names what the host has always seen: the published number, and the uplinks' range. */
ON_EACH_WAY(a_rule_of_the_host_cuts_an_open_connection)
{
	struct connection c = visit(w, HIGH);
	auto_nft t = NFT_INIT;

	host_rule(&t);
	nft_daddr(&t, NFT_IS, cidr(w.kind == POOL ? OWN "/32" : OVERLAY_UPLINKS));
	nft_l4proto(&t, IPPROTO_TCP);
	nft_dport(&t, w.port);
	nft_verdict(&t, NFT_DROP);
	REQUIRE_OK(nft_commit(&t, &e), e);
	CHECK(!arrives(c.client, c.server, 100));
	CHECK_INT(reach(outside, w.address, w.port, -1, NULL), ETIMEDOUT);
}

/* No rule allows anything, either way. */
static void guard(void)
{
	struct wide_range guarded[] = { range_of_ip(ip(INNER)), range_of_ip(ip(OWN)) };
	struct fw_entry block = { .protocol = IPPROTO_TCP };
	struct fw_filter f = { .table[0] = { .out = { { guarded, 2 }, &block, 1 },
		                             .in.guarded = { guarded, 2 } } };

	REQUIRE_OK(overlay_firewall_set(o, STR("one"), &f, false, &e), e);
}

static void check_guarded(struct way w)
{
	const struct end client = { OUTSIDE, HIGH + 100 }, server = { w.own, 80 };
	int inside = forged_watch(w.container), out = forged_watch(outside);

	forge_all(outside, client, (struct end){ w.address, w.port });
	forge_all(w.container, server, client);
	forge(outside, (struct end){ OUTSIDE, HIGH + 200 }, (struct end){ w.address, w.port }, SYN);
	forge(w.container, server, (struct end){ OUTSIDE, HIGH + 200 }, SYN | ACK);
	CHECK_INT(forged_count(inside) + forged_count(out), 0);
}

ON_EACH_WAY(guarding_keeps_open_connections_and_admits_nothing_else)
{
	struct connection talking = visit(w, HIGH), ending = visit(w, HIGH + 1), dialled;

	close(w.listener);
	dialled = connect_from(w.container, 80, OUTSIDE, HIGH + 2,
	                       serve(outside, "0.0.0.0", HIGH + 2));
	guard();
	greet(talking);
	greet(dialled);
	check_ends(ending);
	check_guarded(w);
}

/* More is in flight than the server's window would allow without its scale. */
ON_EACH_WAY(a_reset_after_guarding_leaves_no_open_entry)
{
	static const char segment[300];
	struct connection c = visit(w, HIGH);

	guard();
	greet(c);
	setsockopt(c.client, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	setsockopt(c.server, IPPROTO_TCP, TCP_QUICKACK, &(int){ 0 }, sizeof(int));
	for (int i = 0; i < 3; i++)
		REQUIRE(write(c.client, segment, sizeof segment) == sizeof segment);
	REQUIRE(arrives(c.server, c.client, 5000));
	reset(c.client, c.server);
	CHECK_INT(tracked_as_open(w.network), 0);
}

/* The node's flow cache must know the reset as a packet of the connection that it has cached. */
ON_EACH_WAY(a_cached_connection_that_is_reset_after_guarding_leaves_no_open_entry)
{
	struct connection by_server = visit(w, HIGH), by_client = visit(w, HIGH + 1);

	talk(by_server);
	talk(by_client);
	guard();
	reset(by_server.server, by_server.client);
	reset(by_client.client, by_client.server);
	CHECK_INT(tracked_as_open(node), 0);
	CHECK_INT(tracked_as_open(w.network), 0);
}

ON_EACH_WAY(guarding_lets_a_connection_end_whose_last_ack_was_lost)
{
	struct wide_range guarded[] = { range_of_ip(ip(INNER)), range_of_ip(ip(OWN)) };
	struct fw_entry allow = { .protocol = IPPROTO_TCP, .allow = true };
	struct fw_filter f = { .table[0].in = { { guarded, 2 }, &allow, 1 } };
	struct connection c = visit(w, HIGH);
	auto_nft t = NFT_INIT;

	close(c.server);
	REQUIRE(poll(&(struct pollfd){ c.client, POLLIN, 0 }, 1, 5000) == 1);
	REQUIRE_OK(nft_open(&t, outside, &e), e);
	nft_table_replace(&t, NFT_IPV4, "loss");
	nft_chain(&t, "input", NFT_FILTER, NFT_INPUT, 0, NFT_DROP);
	REQUIRE_OK(nft_commit(&t, &e), e);
	shutdown(c.client, SHUT_WR);
	REQUIRE_OK(overlay_firewall_set(o, STR("one"), &f, false, &e), e);
	nft_table_delete(&t, NFT_IPV4, "loss");
	REQUIRE_OK(nft_commit(&t, &e), e);
	c.server = -1;
	check_ends(c);
	visit(w, HIGH);
}

ON_EACH_WAY(a_closed_connection_is_no_way_past_the_guard)
{
	int inside;

	check_ends(visit(w, HIGH));
	guard();
	inside = forged_watch(w.container);
	forge(outside, (struct end){ OUTSIDE, HIGH }, (struct end){ w.address, w.port }, SYN);
	CHECK_INT(forged_count(inside), 0);
}

TEST_LIMIT(guarding_hands_over_more_connections_than_one_batch_has, 60)
{
	enum { CLOSED = 2500 };
	struct connection talking;
	struct way w;

	setup();
	w = way_make(POOL);
	talking = visit(w, HIGH);
	for (int i = 1; i <= CLOSED; i++) {
		struct connection c = visit(w, (uint16_t)(HIGH + i));

		close(c.server);
		close(c.client);
	}
	guard();
	CHECK_INT(tracked(w.network), CLOSED + 1);
	greet(talking);
}

/* Their FINs pass between the reading of the node's table and the writing of the network's. */
TEST_LIMIT(connections_that_end_during_guarding_leave_no_open_entry, 60)
{
	enum { CONNECTIONS = 400 };
	static struct connection all[CONNECTIONS];
	struct way w;
	pid_t closer;

	setup();
	w = way_make(POOL);
	for (int i = 0; i < CONNECTIONS; i++)
		all[i] = visit(w, (uint16_t)(HIGH + i));
	REQUIRE((closer = fork()) >= 0);
	for (int i = 0; !closer && i < CONNECTIONS; i++) {
		shutdown(all[i].server, SHUT_WR);
		shutdown(all[i].client, SHUT_WR);
		usleep(10);
	}
	if (!closer)
		_exit(0);
	guard();
	REQUIRE(waitpid(closer, NULL, 0) == closer);
	CHECK_INT(tracked_as_open(w.network), 0);
}

TEST(the_answers_to_a_batch_fit_its_socket)
{
	enum { CONNECTIONS = 2500 };
	struct conntrack_tcp c = { .entrance = { ip(TRANSIT), 8080 },
		                   .server = { ip(INNER), 80 },
		                   .state = TCP_CONNTRACK_TIME_WAIT,
		                   .timeout_s = 60 };
	struct conntrack_batch b;
	int network;

	setup();
	network = way_make(PUBLISHED).network;
	REQUIRE_OK(conntrack_batch_begin(&b, network, &e), e);
	for (int i = 0; i < CONNECTIONS; i++) {
		c.client = (struct conntrack_end){ ip(OUTSIDE), (uint16_t)(HIGH + i) };
		REQUIRE_OK(conntrack_batch_add(&b, &c, &e), e);
	}
	REQUIRE_OK(conntrack_batch_end(&b, &e), e);
	CHECK_INT(tracked(network), CONNECTIONS);
}

static void restart(void)
{
	overlay_close(o);
	REQUIRE((o = open_at("", (struct ip){ 0 })));
}

ON_EACH_WAY(a_later_process_goes_on_and_can_guard)
{
	struct overlay_port p = port("one", "", 8080, INNER, 80);
	struct connection c = visit(w, HIGH);

	p.is_direct = true;
	restart();
	greet(c);
	ensure("one", "172.17.0.0/16");
	REQUIRE_OK(overlay_ports_set(o, &p, w.kind != POOL, &e), e);
	REQUIRE_OK(overlay_sync(o, &e), e);
	greet(c);
	visit(w, HIGH + 1);
	CHECK_INT(tracked(w.network), w.kind == TRACKED ? 2 : 0);
	restart();
	guard(); /* before the network is ensured */
	greet(c);
	check_guarded(w);
}

ON_EACH_WAY(a_cached_connection_that_is_reset_after_a_restart_leaves_no_open_entry)
{
	struct connection by_server = visit(w, HIGH), by_client = visit(w, HIGH + 1);

	talk(by_server);
	talk(by_client);
	for (int i = 0; i < 2; i++) {
		restart();
		ensure("one", "172.17.0.0/16");
	}
	reset(by_server.server, by_server.client);
	reset(by_client.client, by_client.server);
	CHECK_INT(tracked_as_open(node), 0);
	CHECK_INT(tracked_as_open(w.network), 0);
}

/* --- published ports --- */

TEST(an_ended_container_can_finish_sending)
{
	struct connection c;
	struct way w;

	setup();
	w = way_make(PUBLISHED);
	c = visit(w, HIGH);
	REQUIRE_OK(overlay_ports_set(o, NULL, 0, &e), e);
	REQUIRE_OK(overlay_sync(o, &e), e);
	check_stream(c.server, c.client);
	CHECK_INT(reach(outside, NODE, 8080, -1, NULL), ECONNREFUSED);

	REQUIRE_OK(overlay_detach("eth0", w.container, &e), e);
	REQUIRE_OK(overlay_sync(o, &e), e);
	CHECK(write(c.client, "x", 1) == 1 &&
	      poll(&(struct pollfd){ c.client, POLLIN, 0 }, 1, 5000) == 1);
	CHECK(read(c.client, &(char){ 0 }, 1) < 0 && errno == ECONNRESET);
}

TEST(a_successor_gets_the_port_while_the_old_link_lingers)
{
	struct way w;

	setup();
	w = way_make(PUBLISHED);
	visit(w, HIGH);
	for (uint16_t i = 0; i < 2; i++) {
		w.listener = serve(way_start(i ? "172.17.0.3" : INNER, NULL, 8080, 81, ""),
		                   "0.0.0.0", 81);
		visit(w, HIGH + 1 + i);
	}
	CHECK_INT(tracked(w.network), 0);
}

TEST(one_number_on_two_addresses_leads_to_two_containers)
{
	int first, second;
	struct connection c;

	setup();
	ensure("one", "172.17.0.0/16");
	first = serve(way_start("172.17.0.3", NULL, 8080, 80, NODE), "0.0.0.0", 80);
	c = connect_from(outside, HIGH, NODE, 8080, first);
	second = serve(way_start(INNER, NULL, 8080, 80, "127.0.0.1"), "0.0.0.0", 80);
	greet(c);
	greet(connect_from(outside, HIGH + 1, NODE, 8080, first));
	greet(connect_from(node, HIGH, "127.0.0.1", 8080, second));
}

TEST(one_client_port_reaches_two_numbers_of_one_port)
{
	struct overlay_port both[] = { port("one", "", 8080, INNER, 80),
		                       port("one", "", 8081, INNER, 80) };
	struct connection first, second;
	struct way w;

	setup();
	w = way_make(PUBLISHED);
	both[0].is_direct = both[1].is_direct = true;
	REQUIRE_OK(overlay_ports_set(o, both, 2, &e), e);
	first = visit(w, HIGH);
	second = connect_from(outside, HIGH, NODE, 8081, w.listener);
	greet(second);
	greet(first);
	CHECK(comes_from(second, OUTSIDE, 0));
}

TEST(an_offline_network_has_no_way_out_by_its_port)
{
	struct overlay_network offline = network("one", "172.17.0.0/16");
	int a, out;

	setup();
	offline.offline = true;
	REQUIRE_OK(overlay_network_ensure(o, &offline, &e), e);
	a = way_start(INNER, NULL, 8080, 80, "");
	greet(connect_from(outside, HIGH, NODE, 8080, serve(a, "0.0.0.0", 80)));
	out = forged_watch(outside);
	forge_all(a, (struct end){ INNER, 80 }, (struct end){ OUTSIDE, HIGH + 1 });
	CHECK_INT(forged_count(out), 0);
}

/* The first node has the container. The client reaches the second one through it, as a router. */
struct two_nodes {
	struct member first, second;
	int client;
};

static struct two_nodes two_nodes_make(void)
{
	const struct overlay_port p = port("one", "", 8080, "172.17.0.4", 80);
	struct overlay_remote remotes[] = { remote("172.17.0.251", NODE, true),
		                            remote("172.17.0.4", NODE, false) };
	struct two_nodes t = { .client = netns_new(&e) };
	int back;

	overlay_close(o);
	wire_as("second", 901, node, t.client, "203.0.113.1/24", FAR "/24");
	route_by(t.client, "203.0.113.1");
	route_by(outside, NODE);
	t.second = join(1);
	back = netns_enter(outside, &e);
	REQUIRE_OK(overlay_remotes_set(o, STR("one"), remotes, 2, &e), e);
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	netns_leave(back);
	t.first = join(0);
	return t;
}

TEST_LIMIT(one_client_port_goes_through_two_nodes, 60)
{
	struct two_nodes t;
	int listener;

	setup();
	t = two_nodes_make();
	listener = serve(way_start("172.17.0.4", NULL, 8080, 80, ""), "0.0.0.0", 80);
	for (uint16_t order = 0; order < 2; order++) {
		struct connection c[2];

		for (int i = 0; i < 2; i++)
			c[i] = connect_from(t.client, HIGH + order, i == order ? NODE : OUTSIDE,
			                    8080, listener);
		for (int i = 0; i < 2; i++) {
			greet(c[i]);
			CHECK(comes_from(c[i], FAR, 0));
		}
	}
	CHECK_INT(tracked(t.first.network), 2);
}

static bool is_any(void *ctx, const struct conntrack_flow *f)
{
	(void)ctx;
	return f->tcp;
}

/* A late reset of the port's previous connection has that effect, also amid a handshake. */
TEST_LIMIT(a_relayed_connection_keeps_its_port_if_conntrack_forgets_it, 60)
{
	struct two_nodes t;
	struct connection c;
	int listener;

	setup();
	t = two_nodes_make();
	listener = serve(way_start("172.17.0.4", NULL, 8080, 80, ""), "0.0.0.0", 80);
	c = connect_from(t.client, HIGH, OUTSIDE, 8080, listener);
	CHECK(ntohs(peer_of(c.server).sin_port) < TRANSIT_FIRST_PORT);
	CHECK_INT(conntrack_forget(t.first.network, is_any, NULL, &e), 1);
	CHECK(arrives(c.client, c.server, 5000));
	greet(c);
}

TEST_LIMIT(a_syn_that_was_relayed_before_the_start_is_not_stranded, 60)
{
	struct sockaddr_in from = sa(FAR, HIGH), to = sa(OUTSIDE, 8080);
	struct two_nodes t;
	int client, listener;
	int64_t changes;

	setup();
	t = two_nodes_make();
	client = netns_socket(t.client, AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0, &e);
	REQUIRE(bind(client, (struct sockaddr *)&from, sizeof from) == 0);
	REQUIRE(connect(client, (struct sockaddr *)&to, sizeof to) < 0 && errno == EINPROGRESS);
	for (int i = 0; i < 100 && !tracked(t.first.network); i++)
		usleep(10000);
	REQUIRE(tracked(t.first.network) == 1);
	changes = overlay_udp_changes(o);
	listener = serve(way_start("172.17.0.4", NULL, 8080, 80, ""), "0.0.0.0", 80);
	REQUIRE_OK(overlay_udp_forget(o, changes, &e), e);
	CHECK(poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, 8000) == 1);
}

/* --- pool addresses --- */

TEST(a_port_that_another_leads_to_is_tracked)
{
	struct own_port ports[] = { { IPPROTO_TCP, 80, 80 }, { IPPROTO_TCP, 81, 80 } };
	struct overlay_own own = { STR("one"), ip(OWN), ip(INNER), ports, 2, false };
	struct overlay_transit t = { .network = STR("one"),
		                     .ip = own.via,
		                     .own = own.ip,
		                     .mac = mac_of_ip(own.via),
		                     .ports = { { own.ip, 80, 80 }, { own.ip, 81, 80 } },
		                     .nports = 2 };
	struct way w;

	setup();
	w = way_make(POOL);
	REQUIRE_OK(overlay_own_set(o, &own, 1, false, &e), e);
	REQUIRE_OK(overlay_transit_prepare(o, &t, &e), e);
	REQUIRE_OK(overlay_transit_enable(o, &t, &e), e);
	visit(w, HIGH);
	greet(connect_from(outside, HIGH + 1, OWN, 81, w.listener));
}

TEST(a_withdrawn_address_sends_no_more)
{
	struct way w;
	int out;

	setup();
	w = way_make(POOL);
	out = forged_watch(outside);
	REQUIRE_OK(overlay_own_set(o, NULL, 0, false, &e), e);
	forge_all(w.container, (struct end){ OWN, 80 }, (struct end){ OUTSIDE, HIGH });
	CHECK_INT(forged_count(out), 0);
}
