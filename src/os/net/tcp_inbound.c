#include "os/net/tcp_inbound.h"

#include "os/net/nlmsg.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#define STATES_OPEN (1 << TCP_SYN_RECV | 1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT)

/* glibc's struct tcp_info ends before tcpi_data_segs_out, and linux/tcp.h clashes with libnl. */
#define DATA_SEGS_OUT_OFFSET 156

union tcp_report {
	struct tcp_info info;
	uint32_t words[DATA_SEGS_OUT_OFFSET / 4 + 1];
};

struct search {
	tcp_inbound_fn *match;
	void *ctx;
	bool found;
	uint8_t listening[(UINT16_MAX + 1) / 8]; /* a bit for each port */
	struct tcp_listener *lowest;
	size_t count, max;
};

static struct tcp_inbound activity_of(struct nlmsghdr *h)
{
	struct nlattr *a = nlmsg_find_attr(h, sizeof(struct inet_diag_msg), INET_DIAG_INFO);
	union tcp_report r = { .words = { 0 } };

	if (a) /* there is none during the handshake */
		nla_memcpy(&r, a, sizeof r);
	return (struct tcp_inbound){
		.has_sent = r.words[DATA_SEGS_OUT_OFFSET / 4] > 0,
		.sent_ms = r.info.tcpi_last_data_sent,
		.received_ms = r.info.tcpi_last_data_recv,
	};
}

/* The kernel lists the listeners first. */
static void socket_seen(void *ctx, struct nlmsghdr *h)
{
	const struct inet_diag_msg *m = nlmsg_data(h);
	struct search *s = ctx;
	struct tcp_inbound c;
	uint16_t port;

	if (s->found || !nlmsg_valid_hdr(h, sizeof *m))
		return;
	port = ntohs(m->id.idiag_sport);
	if (m->idiag_state == TCP_LISTEN) {
		s->listening[port / 8] |= (uint8_t)(1 << port % 8);
		return;
	}
	if (!(s->listening[port / 8] & 1 << port % 8))
		return;
	if (memcmp(m->id.idiag_src, m->id.idiag_dst, sizeof m->id.idiag_src) == 0)
		return;
	c = activity_of(h);
	s->found = s->match(s->ctx, &c);
}

static bool is_loopback(const struct inet_diag_msg *m)
{
	struct in6_addr ip;

	memcpy(&ip, m->id.idiag_src, sizeof ip);
	if (m->idiag_family == AF_INET)
		return ip.s6_addr[0] == IN_LOOPBACKNET;
	return IN6_IS_ADDR_LOOPBACK(&ip) ||
	       (IN6_IS_ADDR_V4MAPPED(&ip) && ip.s6_addr[12] == IN_LOOPBACKNET);
}

static void listener_seen(void *ctx, struct nlmsghdr *h)
{
	if (nlmsg_valid_hdr(h, sizeof(struct inet_diag_msg)) && !is_loopback(nlmsg_data(h)))
		socket_seen(ctx, h);
}

static int sockets_list(int netns, uint32_t states, void (*seen)(void *, struct nlmsghdr *),
                        struct search *s, struct err *e)
{
	static const uint8_t families[] = { AF_INET, AF_INET6 };
	auto_netlink nl = NETLINK_INIT;

	if (netlink_open_protocol(&nl, netns, NETLINK_SOCK_DIAG, e))
		return -1;
	for (size_t i = 0; i < sizeof families && !s->found; i++) {
		struct inet_diag_req_v2 q = {
			.sdiag_family = families[i],
			.sdiag_protocol = IPPROTO_TCP,
			.idiag_ext = 1 << (INET_DIAG_INFO - 1),
			.idiag_states = states,
		};

		netlink_request(&nl, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &q, sizeof q,
		                "list TCP connections");
		if (netlink_ask(&nl, seen, s, e))
			return -1;
	}
	return 0;
}

int tcp_inbound_any(int netns, tcp_inbound_fn *match, void *ctx, struct err *e)
{
	struct search s = { .match = match, .ctx = ctx };

	return sockets_list(netns, 1 << TCP_LISTEN | STATES_OPEN, socket_seen, &s, e) ?: s.found;
}

int tcp_listening_ports(int netns, uint16_t *ports, size_t max, struct err *e)
{
	struct search s = { 0 };
	size_t n = 0;

	if (sockets_list(netns, 1 << TCP_LISTEN, listener_seen, &s, e))
		return -1;
	for (unsigned port = 1; port <= UINT16_MAX && n < max; port++)
		if (s.listening[port / 8] & 1 << port % 8)
			ports[n++] = (uint16_t)port;
	return (int)n;
}

static struct tcp_listener listener_of(const struct inet_diag_msg *m)
{
	struct tcp_listener l = { .ip.family = 6, .port = ntohs(m->id.idiag_sport) };
	struct in6_addr ip;

	memcpy(&ip, m->id.idiag_src, sizeof ip);
	if (m->idiag_family == AF_INET)
		l.ip = ip_of_v4(ntohl(m->id.idiag_src[0]));
	else if (IN6_IS_ADDR_V4MAPPED(&ip))
		l.ip = ip_of_v4(ntohl(m->id.idiag_src[3]));
	else
		memcpy(l.ip.b, &ip, sizeof ip);
	return l;
}

static int listener_order(const struct tcp_listener *a, const struct tcp_listener *b)
{
	return a->port != b->port ? a->port - b->port : memcmp(&a->ip, &b->ip, sizeof a->ip);
}

/* With SO_REUSEPORT, many sockets have the same address. */
static void listener_insert(void *ctx, struct nlmsghdr *h)
{
	struct search *s = ctx;
	struct tcp_listener l;
	size_t at = 0;

	if (!nlmsg_valid_hdr(h, sizeof(struct inet_diag_msg)))
		return;
	l = listener_of(nlmsg_data(h));
	while (at < s->count && listener_order(&s->lowest[at], &l) < 0)
		at++;
	if (at == s->max || (at < s->count && listener_order(&s->lowest[at], &l) == 0))
		return;
	s->count += s->count < s->max;
	memmove(&s->lowest[at + 1], &s->lowest[at], (s->count - 1 - at) * sizeof l);
	s->lowest[at] = l;
}

int tcp_listeners(int netns, struct tcp_listener *out, size_t max, struct err *e)
{
	struct search s = { .lowest = out, .max = max };

	return sockets_list(netns, 1 << TCP_LISTEN, listener_insert, &s, e) ?: (int)s.count;
}
