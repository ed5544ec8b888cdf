/* The way to a node of the data center, and the way back. */
#include "serve/check.h"

#include "base/clock.h"
#include "base/fd.h"
#include "model/network/encryption.h"
#include "os/fd.h"
#include "serve/join.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>

#define NAME    "join"
#define WAIT_MS 200 /* the datagrams were sent before the response */
#define PEER    "give --peer an address of this machine that the other nodes reach"

/* -1 if a node runs here. */
static int udp_socket(uint16_t port)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(port) };
	auto_fd s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	return !port || bind(s, (struct sockaddr *)&at, sizeof at) ? -1 : fd_take(&s);
}

static bool misses_datagram(int s)
{
	return s >= 0 && (!fd_readable(s, WAIT_MS) || recv(s, NULL, 0, MSG_DONTWAIT) < 0);
}

static void judge_way_back(struct checker *c, const struct probe_request *q, int udp, int vxlan)
{
	bool no_heartbeats = misses_datagram(udp), no_vxlan = misses_datagram(vxlan);
	struct str host, port;

	host_port_cut(q->address, &host, &port);
	if (no_heartbeats || no_vxlan)
		check_add(c, NAME, CHECK_WARNING,
		          arena_printf(c->a, "admit UDP %.*s and %d between the nodes",
		                       STR_ARG(port), VXLAN_PORT)
		                  .p,
		          "%s from %.*s does not arrive, so %s", no_vxlan ? "VXLAN" : "UDP",
		          STR_ARG(q->dialled),
		          no_vxlan ? "containers cannot reach those on other nodes"
		                   : "heartbeats of containers are lost");
	else
		check_add(c, NAME, CHECK_PASSED, NULL,
		          "%.*s answers, and reaches this machine at %.*s", STR_ARG(q->dialled),
		          STR_ARG(q->address));
}

static uint16_t tunnel_port_of(struct str address)
{
	uint16_t peer_port;
	struct ip ip;

	return tunnel_address(address, &ip, &peer_port) ? tunnel_port(peer_port) : 0;
}

static void judge_tunnel(struct checker *c, const struct probe_request *q, int tunnel)
{
	if (misses_datagram(tunnel))
		check_add(
			c, NAME, CHECK_WARNING,
			arena_printf(c->a, "admit UDP %u between the nodes",
		                     tunnel_port_of(q->address))
				.p,
			"WireGuard from %.*s does not arrive, so containers cannot reach those on "
			"other nodes",
			STR_ARG(q->dialled));
	else
		judge_way_back(c, q, -1, -1);
}

static void judge_clock(struct checker *c, const struct probe_answer *got, const char *node)
{
	long long apart = llabs(got->now.ns / 1000000 - clock_wall_ns() / 1000000) / 1000;

	if (apart > CLOCK_APART_S)
		check_add(c, "clock", CHECK_FAILURE, "timedatectl set-ntp true, on both machines",
		          "the clocks are %lld seconds apart, this machine's and that of %s", apart,
		          node);
}

int check_join(struct checker *c, const struct serve_options *o, int udp, bool with_clock,
               struct err *e)
{
	struct probe_request q = { .address = serve_address(o, c->a, o->peer) };
	auto_fd vxlan = udp_socket(VXLAN_PORT);
	auto_fd tunnel = udp_socket(tunnel_port_of(q.address));
	struct probe_answer got = { 0 };
	struct str host, port;
	struct ip own;

	if (!host_port_cut(q.address, &host, &port) || !ip_parse(host, &own) || own.family != 4) {
		check_add(c, NAME, CHECK_WARNING, PEER,
		          "%.*s is no IPv4 address, which encryption and this check need",
		          STR_ARG(q.address));
		return 0;
	}
	if (join_probe(c->a, o, &q, STR_NONE, &got, e)) {
		if (e->code != ENOTSUP)
			return e->code = EHOSTUNREACH, -1;
		check_add(c, NAME, CHECK_WARNING, NULL, "the way back was not tested: %s", e->msg);
		return 0;
	}
	if (with_clock)
		judge_clock(c, &got, arena_cstr(c->a, q.dialled));
	/* A node dials only the address that a request comes from. Behind a proxy it sees another.
	 */
	const char *verdict = got.direct ? CHECK_FAILURE : CHECK_WARNING;

	if (!str_eq(got.seen, host) && join_probe(c->a, o, &q, host, &got, e))
		check_add(c, NAME, verdict, PEER,
		          "%.*s is reached, but not from this node's address %.*s (%s)",
		          STR_ARG(q.dialled), STR_ARG(q.address), e->msg);
	else if (!str_eq(got.seen, host))
		check_add(c, NAME, verdict,
		          "NAT between nodes is not supported; link them by a private network or a "
		          "VPN, and give --join and --peer addresses in it",
		          "%.*s sees this machine as %.*s, not as %.*s", STR_ARG(q.dialled),
		          STR_ARG(str_head(got.seen, IP_TEXT_MAX)), STR_ARG(host));
	else if (got.problem.n)
		check_add(
			c, NAME, CHECK_FAILURE,
			arena_printf(
				c->a,
				"admit TCP and UDP %.*s and UDP %d from the other nodes, or " PEER,
				STR_ARG(port), VXLAN_PORT)
				.p,
			"%.*s cannot reach this machine (%.*s)", STR_ARG(q.dialled),
			STR_ARG(str_head(got.problem, 120)));
	else if (got.encrypted)
		judge_tunnel(c, &q, tunnel);
	else
		judge_way_back(c, &q, udp, vxlan);
	return 0;
}
