#include "dns/listener.h"

#include "base/clock.h"
#include "base/rand.h"
#include "dns/respond.h"
#include "dns/wire.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define UDP_BURST    64
#define PREFIXES_MAX 16384 /* in one second; further ones are throttled */
#define IDLE_MS      10000
#define TRANSFER_MAX (256u << 20)

union address {
	struct sockaddr_in6 v6;
	struct sockaddr_in v4;
	struct sockaddr any;
};

/* Reads one query, writes its response, and only then reads the next. */
struct connection {
	struct dns_listener *listener;
	struct list link;
	struct loop_watch watch;
	struct loop_timer idle;
	bool secondary;
	char in[2 + DNS_EDNS_MAX];
	size_t received, sent;
	struct buf out;
};

static const struct ip v4_mapped = { .family = 6, .b = { [10] = 0xff, [11] = 0xff } };

static struct ip ip_of(const union address *a)
{
	struct ip ip = { .family = 6 };

	if (a->any.sa_family == AF_INET)
		return ip_of_v4(ntohl(a->v4.sin_addr.s_addr));
	memcpy(ip.b, &a->v6.sin6_addr, sizeof ip.b);
	if (cidr_has((struct cidr){ v4_mapped, 96 }, ip))
		return (struct ip){ .family = 4, .b = { ip.b[12], ip.b[13], ip.b[14], ip.b[15] } };
	return ip;
}

static bool is_secondary(const struct dns_listener *l, struct ip ip)
{
	for (size_t i = 0; i < l->config->nsecondaries; i++)
		if (ip_eq(l->config->secondaries[i].ip, ip))
			return true;
	return false;
}

/* The source of a datagram may be forged, and we must not amplify a flood against it. */
static bool throttle(struct dns_listener *l, struct ip ip)
{
	struct str prefix = str_make(ip.b, ip.family == 4 ? 3 : 7);
	int64_t second = clock_mono_ms() / 1000;
	size_t count;

	if (second != l->second) {
		map_release(&l->rates);
		l->second = second;
	}
	count = map_count(&l->rates, prefix);
	if (count >= DNS_RATE_MAX || (!count && l->rates.n >= PREFIXES_MAX))
		return true;
	map_count_set(&l->rates, prefix, count + 1);
	return false;
}

/* The query's packet info makes the response come from the address that was asked. Without the
 * interface in it, the routing table chooses the way. */
static void clear_interface(struct msghdr *m)
{
	struct cmsghdr *c = CMSG_FIRSTHDR(m);

	if (c && c->cmsg_level == IPPROTO_IP)
		((struct in_pktinfo *)CMSG_DATA(c))->ipi_ifindex = 0;
	else if (c)
		((struct in6_pktinfo *)CMSG_DATA(c))->ipi6_ifindex = 0;
}

static void respond(struct dns_listener *l, struct str query, struct dns_client client,
                    struct buf *out)
{
	auto_arena a = ARENA_INIT;
	struct dns_query q;

	dns_respond(dns_parse(&a, query, &q) ? NULL : l->zone(l, q.name), query, client, out);
}

static bool serve_datagram(struct dns_listener *l)
{
	_Alignas(size_t) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
	char query[DNS_EDNS_MAX];
	auto_buf out = BUF_INIT(DNS_EDNS_MAX);
	union address from = { 0 };
	struct iovec io = { query, sizeof query };
	struct msghdr m = {
		.msg_name = &from,
		.msg_namelen = sizeof from,
		.msg_iov = &io,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = sizeof control,
	};
	ssize_t n = recvmsg(l->udp.fd, &m, 0);
	struct dns_client client = { 0 };

	if (n < 0)
		return false;
	client.may_transfer = is_secondary(l, ip_of(&from));
	client.throttled = throttle(l, ip_of(&from));
	respond(l, str_make(query, (size_t)n), client, &out);
	io = (struct iovec){ out.p, out.n };
	clear_interface(&m);
	if (out.n)
		sendmsg(l->udp.fd, &m, MSG_NOSIGNAL); /* if it is lost, the client retries */
	return true;
}

static void udp_ready(struct loop_watch *w, uint32_t events)
{
	struct dns_listener *l = list_entry(w, struct dns_listener, udp);

	(void)events;
	for (int i = 0; i < UDP_BURST; i++)
		if (!serve_datagram(l))
			break;
}

static void connection_free(struct connection *c)
{
	loop_remove(c->listener->loop, &c->watch);
	loop_cancel(c->listener->loop, &c->idle);
	close(c->watch.fd);
	list_remove(&c->link);
	c->listener->nconnections--;
	buf_release(&c->out);
	free(c);
}

static size_t query_end(const struct connection *c)
{
	return c->received < 2 ? 2 : 2u + u16(str_make(c->in, 2), 0);
}

/* This and connection_write() return false when the connection is over. */
static bool connection_read(struct connection *c)
{
	struct dns_client client = { .tcp = true, .may_transfer = c->secondary };

	while (c->received < query_end(c)) {
		ssize_t n = recv(c->watch.fd, c->in + c->received, query_end(c) - c->received, 0);

		if (n <= 0)
			return n < 0 && errno == EAGAIN;
		c->received += (size_t)n;
		if (query_end(c) > sizeof c->in)
			return false;
	}
	respond(c->listener, str_make(c->in + 2, c->received - 2), client, &c->out);
	c->received = c->sent = 0;
	return c->out.n && buf_ok(&c->out);
}

static bool connection_write(struct connection *c)
{
	ssize_t n = send(c->watch.fd, c->out.p + c->sent, c->out.n - c->sent, MSG_NOSIGNAL);

	if (n < 0)
		return errno == EAGAIN;
	c->sent += (size_t)n;
	if (c->sent == c->out.n)
		buf_release(&c->out);
	list_remove(&c->link);
	list_add_tail(&c->listener->connections, &c->link);
	loop_after(c->listener->loop, &c->idle, IDLE_MS);
	return true;
}

static void connection_ready(struct loop_watch *w, uint32_t events)
{
	struct connection *c = list_entry(w, struct connection, watch);

	(void)events;
	if ((!c->out.n && !connection_read(c)) || (c->out.n && !connection_write(c)))
		connection_free(c);
	else
		loop_change(c->listener->loop, w, c->out.n ? EPOLLOUT : EPOLLIN);
}

static void connection_idle(struct loop_timer *t)
{
	connection_free(list_entry(t, struct connection, idle));
}

/* Idle clients lock nobody out, and do not interrupt a transfer. */
static bool make_room(struct dns_listener *l)
{
	if (l->nconnections < DNS_CONNECTIONS_MAX)
		return true;
	for (struct list *i = l->connections.next; i != &l->connections; i = i->next) {
		struct connection *c = list_entry(i, struct connection, link);

		if (!c->secondary) {
			connection_free(c);
			return true;
		}
	}
	return false;
}

static void tcp_ready(struct loop_watch *w, uint32_t events)
{
	struct dns_listener *l = list_entry(w, struct dns_listener, tcp);
	union address from = { 0 };
	socklen_t size = sizeof from;
	int fd = accept4(w->fd, &from.any, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct connection *c;
	struct err ignored;

	(void)events;
	if (fd < 0)
		return;
	c = make_room(l) ? calloc(1, sizeof *c) : NULL;
	if (!c) {
		close(fd);
		return;
	}
	/* Else pipelined answers wait for the client's delayed ACK. */
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	c->listener = l;
	c->watch = (struct loop_watch){ .fd = fd, .ready = connection_ready };
	c->idle.fire = connection_idle;
	c->secondary = is_secondary(l, ip_of(&from));
	c->out = BUF_INIT(TRANSFER_MAX);
	list_add_tail(&l->connections, &c->link);
	l->nconnections++;
	loop_after(l->loop, &c->idle, IDLE_MS);
	if (loop_add(l->loop, &c->watch, EPOLLIN, &ignored))
		connection_free(c);
}

/* Linux takes an IPv4 destination on a dual-stack socket, too. */
static void send_to(int fd, const struct dns_secondary *s, struct str message)
{
	union address to = { .v6 = { .sin6_family = AF_INET6, .sin6_port = htons(s->port) } };

	if (s->ip.family == 4) {
		to.v4.sin_family = AF_INET;
		to.v4.sin_addr.s_addr = htonl(ip_v4(s->ip));
	} else {
		memcpy(&to.v6.sin6_addr, s->ip.b, sizeof s->ip.b);
	}
	sendto(fd, message.p, message.n, MSG_NOSIGNAL, &to.any, sizeof to);
}

void dns_listener_notify(struct dns_listener *l, const struct zone *z)
{
	for (size_t i = 0; i < z->apexes.n; i++) {
		auto_buf message = BUF_INIT(DNS_UDP_MAX);

		dns_notify(z->apexes.v[i], (uint16_t)rand_u64(), &message);
		for (size_t k = 0; k < l->config->nsecondaries; k++)
			send_to(l->udp.fd, &l->config->secondaries[k], buf_as_str(&message));
	}
}

int dns_listener_start(struct dns_listener *l, int udp, int tcp, struct err *e)
{
	int on = 1;

	list_init(&l->connections);
	l->udp = (struct loop_watch){ .fd = udp, .ready = udp_ready };
	l->tcp = (struct loop_watch){ .fd = tcp, .ready = tcp_ready };
	if (setsockopt(udp, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on) &&
	    setsockopt(udp, IPPROTO_IP, IP_PKTINFO, &on, sizeof on))
		return err_sys(e, "enable packet info on a DNS socket");
	return loop_add(l->loop, &l->udp, EPOLLIN, e) ? -1 : loop_add(l->loop, &l->tcp, EPOLLIN, e);
}

void dns_listener_stop(struct dns_listener *l)
{
	struct list *i, *next;

	list_each(i, next, &l->connections) connection_free(list_entry(i, struct connection, link));
	loop_remove(l->loop, &l->udp);
	loop_remove(l->loop, &l->tcp);
	map_release(&l->rates);
}
