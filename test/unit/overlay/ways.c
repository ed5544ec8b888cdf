#include "unit/overlay/ways.h"

#include "base/fd.h"
#include "os/net/conntrack.h"
#include "os/net/netlink.h"
#include "os/net/netns.h"
#include "overlay/own.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define MARK 0x0abc /* the window of a forged segment */

int way_start(const char *address, const char *own, uint16_t outside_port, uint16_t inside,
              const char *host_ip)
{
	static struct overlay_port ports[8];
	static struct own_port own_ports[8];
	static struct overlay_own owns[8];
	static size_t nports, nowns;
	auto_arena a = ARENA_INIT;
	struct overlay_endpoint ep = endpoint("one", arena_printf(&a, "%s/16", address).p);
	struct overlay_transit t = { .network = STR("one"), .ip = ep.ip.ip, .mac = ep.mac };
	int ns = netns_new(&e);

	t.ports[t.nports++] = (struct transit_port){ .outside = outside_port, .inside = inside };
	if (own) {
		ep.own[0] = t.own = t.ports[0].host_ip = ip(own);
		own_ports[nowns] = (struct own_port){ IPPROTO_TCP, outside_port, inside };
		owns[nowns] = (struct overlay_own){ .network = t.network,
			                            .ip = t.own,
			                            .via = t.ip,
			                            .ports = &own_ports[nowns],
			                            .nports = 1 };
		REQUIRE_OK(overlay_own_set(o, owns, ++nowns, false, &e), e);
	} else {
		struct overlay_port p = port("one", host_ip, outside_port, address, inside);
		size_t at = 0;

		while (at < nports &&
		       !(ports[at].host_port == p.host_port && ip_eq(ports[at].host_ip, p.host_ip)))
			at++;
		nports += at == nports;
		p.is_direct = true;
		ports[at] = p;
		t.ports[0].host_ip = p.host_ip;
	}
	REQUIRE_OK(overlay_transit_prepare(o, &t, &e), e);
	REQUIRE(own || overlay_ports_set(o, ports, nports, &e) == 0);
	REQUIRE_OK(overlay_attach(o, &ep, ns, &e), e);
	REQUIRE_OK(overlay_transit_enable(o, &t, &e), e);
	return ns;
}

struct way way_make(enum way_kind kind)
{
	struct way w = { .kind = kind, .address = NODE, .own = INNER, .port = 8080 };
	auto_netlink nl = NETLINK_INIT;

	ensure("one", "172.17.0.0/16");
	if (kind == POOL) {
		w.address = w.own = OWN;
		w.port = 80;
	}
	w.container = kind == TRACKED ? published_container()
	                              : way_start(INNER, kind == POOL ? OWN : NULL, w.port, 80, "");
	w.network = namespace_of("one");
	w.listener = serve(w.container, "0.0.0.0", 80);
	REQUIRE_OK(netlink_open(&nl, outside, &e), e);
	route_add(&nl, link_index(&nl, "wire"), cidr(OWN "/30"), ip(NODE));
	route_add(&nl, link_index(&nl, "wire"), cidr(OVERLAY_UPLINKS), ip(NODE));
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	return w;
}

struct connection connect_from(int ns, uint16_t from_port, const char *address, uint16_t port,
                               int listener)
{
	struct sockaddr_in from = sa("0.0.0.0", from_port), to = sa(address, port);
	struct connection c = { .client = netns_socket(ns, AF_INET, SOCK_STREAM, 0, &e) };

	setsockopt(c.client, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	setsockopt(c.client, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){ 5, 0 },
	           sizeof(struct timeval));
	REQUIRE(bind(c.client, (struct sockaddr *)&from, sizeof from) == 0);
	REQUIRE(connect(c.client, (struct sockaddr *)&to, sizeof to) == 0);
	REQUIRE(poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, 5000) == 1);
	c.server = accept(listener, NULL, NULL);
	return c;
}

void greet(struct connection c)
{
	REQUIRE(arrives(c.server, c.client, 5000) && arrives(c.client, c.server, 5000));
}

static bool count_flow(void *count, const struct conntrack_flow *f)
{
	*(long *)count += f->tcp;
	return false;
}

long tracked(int ns)
{
	long count = 0;

	REQUIRE_OK(conntrack_forget(ns, count_flow, &count, &e), e);
	return count;
}

static bool count_open(void *count, const struct conntrack_flow *f)
{
	*(long *)count += f->tcp_state == TCP_CONNTRACK_ESTABLISHED;
	return false;
}

long tracked_as_open(int ns)
{
	long count = 0;

	REQUIRE_OK(conntrack_forget(ns, count_open, &count, &e), e);
	return count;
}

void forge(int ns, struct end from, struct end to, int flags)
{
	uint8_t packet[40] = { 0x45, [3] = 40, [8] = 64, [9] = IPPROTO_TCP };
	const uint16_t tcp[10] = { htons(from.port),
		                   htons(to.port),
		                   [3] = htons(7),
		                   [5] = htons(9),
		                   htons((uint16_t)(0x5000 | flags)),
		                   htons(MARK) };
	auto_fd s = netns_socket(ns, AF_INET, SOCK_RAW, IPPROTO_RAW, &e);
	struct sockaddr_in at = sa(to.address, 0);
	uint32_t sum = IPPROTO_TCP + sizeof tcp;

	memcpy(packet + 12, ip(from.address).b, 4);
	memcpy(packet + 16, ip(to.address).b, 4);
	memcpy(packet + 20, tcp, sizeof tcp);
	for (size_t i = 12; i < sizeof packet; i += 2)
		sum += (uint32_t)(packet[i] << 8 | packet[i + 1]);
	sum = ~(sum % 0xffff);
	packet[36] = (uint8_t)(sum >> 8);
	packet[37] = (uint8_t)sum;
	REQUIRE(sendto(s, packet, sizeof packet, 0, (struct sockaddr *)&at, sizeof at) > 0);
}

/* Each has a port of its own at the end that is no server. */
void forge_all(int ns, struct end from, struct end to)
{
	static const int flags[] = { ACK, SYN | ACK, FIN | ACK, RST, RST | ACK, SYN | FIN, 0, SYN };

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
		forge(ns, from, to, flags[i]);
		(from.port > to.port ? &from : &to)->port++;
	}
}

int forged_watch(int ns)
{
	int s = netns_socket(ns, AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK, htons(ETH_P_IP), &e);

	REQUIRE_OK(s, e);
	return s;
}

int forged_count(int watch)
{
	uint8_t packet[100];
	int count = 0;

	while (poll(&(struct pollfd){ watch, POLLIN, 0 }, 1, 50) == 1)
		count += recv(watch, packet, sizeof packet, 0) >= 40 && packet[9] == IPPROTO_TCP &&
		         (packet[34] << 8 | packet[35]) == MARK;
	return count;
}
