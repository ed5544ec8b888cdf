#include "base/clock.h"
#include "base/map.h"
#include "dns/resolver.h"
#include "base/buf.h"
#include "base/fd.h"
#include "base/list.h"
#include "base/rand.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

#define UPSTREAM_PORT     53
#define TRY_MS            1500
#define TRIES             3                           /* of resolvers, going round */
#define SOCKET_AGAIN_MS   50                          /* a container may ask before its node has heard that it runs */
#define IN_FLIGHT_MAX     1000
#define IN_FLIGHT_ACCOUNT 200                         /* of all its networks: somebody may have many */
#define CONNS_MAX         400
#define CONNS_ACCOUNT     60
#define NETWORKS_ACCOUNT  1000                        /* two descriptors each, of those that are for everybody */
#define CONN_IDLE_MS      10000
#define CONN_QUERIES      16                          /* unanswered on one connection; then it is not read */
#define UDP_BURST         64                          /* datagrams in a row before others have their turn */
#define TCP_STEP          128                         /* bytes of one read: a few queries */
#define TURN_MS           5                           /* of one account in a round of the loop: what a query costs is for its records to say */

struct account {
	char     name[64];
	unsigned networks, in_flight, conns;
	uint64_t round;                               /* the last that it was served in */
	int64_t  until_ms;                            /* and the end of that turn */
};

struct network {
	struct resolver  *r;
	struct list       link, conns;
	char              id[128];
	struct account   *account;
	struct loop_watch udp, tcp;
};

/* A client's TCP connection: messages with a length of two bytes before each (RFC 1035 section 4.2.2). */
struct conn {
	struct network   *net;
	struct list       link;
	struct loop_watch watch;
	struct loop_timer idle;
	struct buf        in, out;
	unsigned          waiting;                    /* queries at the upstream resolvers */
	bool              closed;                     /* the client is gone; answers that come go nowhere */
	bool              busy;                       /* in conn_work */
	uint32_t          events;
};

struct reserved {
	struct reserved *next;
	struct str       container;
	bool             ipv6, lent;
	int              fd;
};

/* A query on its way to a resolver and back. */
struct ask {
	struct resolver  *r;
	struct network   *net;                        /* NULL: removed meanwhile */
	struct conn      *conn;                       /* NULL: came over UDP, from `from` */
	struct list       link;
	struct sockaddr_in from;
	struct arena      arena;
	struct dns_query  q;
	struct str        msg;
	struct loop_watch watch;                      /* its own socket */
	struct loop_timer timer;
	struct buf        in;                         /* TCP */
	size_t            sent;
	uint16_t          id;
	unsigned          tries, at;
	struct dns_upstreams up;
	uint64_t          ticket;                     /* of the socket that it waits for; 0: none */
	struct loop_timer socket_timer;
	struct reserved  *borrowed;                   /* owns watch.fd */
};

struct resolver {
	struct resolver_config c;
	char         zone[256];
	struct list  networks, asks;
	struct map   accounts;
	struct dns_upstreams up;
	uint64_t     tickets;
	struct reserved *reserved;
	struct arena arena;                           /* of those */
	struct resolver_stats stats;
};

#define OF(type, p, member) ((type *)((char *)(p) - offsetof(type, member)))

static void conn_work(struct conn *c);
static void ask_try(struct ask *k);

static void *make(size_t n)
{
	void *p = calloc(1, n);

	if (!p)
		abort();
	return p;
}

/* --- answering the client ----------------------------------------------------------------------------- */

static void answer_udp(struct network *n, const struct sockaddr_in *to, struct str msg)
{
	if (msg.n && n->udp.fd >= 0)                      /* no room: lost, as datagrams may be */
		(void)!sendto(n->udp.fd, msg.p, msg.n, MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)to, sizeof *to);
}

static void answer_tcp(struct conn *c, struct str msg)
{
	uint8_t len[2] = { (uint8_t)(msg.n >> 8), (uint8_t)msg.n };

	if (c->closed || !msg.n)
		return;
	buf_add(&c->out, len, 2);
	buf_str(&c->out, msg);
}

static void ask_hang_up(struct ask *k)
{
	loop_remove(k->r->c.loop, &k->watch);
	if (k->borrowed) {
		k->borrowed->lent = false;
		k->borrowed = NULL;
		k->watch.fd = -1;
	}
	fd_close(&k->watch.fd);
}

static void ask_free(struct ask *k)
{
	struct conn *c = k->conn;

	ask_hang_up(k);
	loop_cancel(k->r->c.loop, &k->timer);
	loop_cancel(k->r->c.loop, &k->socket_timer);
	buf_release(&k->in);
	list_remove(&k->link);
	if (k->net)
		k->net->account->in_flight--;
	k->r->stats.in_flight--;
	arena_release(&k->arena);
	free(k);
	if (c) {
		c->waiting--;
		conn_work(c);
	}
}

/* `msg` empty: no resolver had an answer. */
static void ask_done(struct ask *k, struct str msg)
{
	auto_arena a = ARENA_INIT;
	struct str out;

	if (msg.n)
		out = dns_reply(&a, msg, &k->q, k->conn ? DNS_MESSAGE_MAX : k->q.udp_max);
	else
		out = dns_answer_error(&a, &k->q, DNS_SERVFAIL);
	if (!msg.n)
		k->r->stats.failed++;
	if (k->conn)
		answer_tcp(k->conn, out);
	else if (k->net)
		answer_udp(k->net, &k->from, out);
	ask_free(k);
}

/* --- the way to a resolver ---------------------------------------------------------------------------- */

/* Who fails or refuses does not have the last word while somebody was not asked yet: so it is with the resolvers of C libraries. */
static void ask_answered(struct ask *k, struct str msg)
{
	if (dns_failed(msg) && k->tries < k->up.n)
		ask_try(k);
	else
		ask_done(k, msg);
}

static void ask_udp_ready(struct ask *k)
{
	char buf[4096];
	ssize_t n;

	while ((n = recv(k->watch.fd, buf, sizeof buf, MSG_DONTWAIT)) >= 0)
		if (dns_is_reply(str_make(buf, (size_t)n), &k->q, k->id)) { /* a connected socket: from that resolver only */
			ask_answered(k, str_make(buf, (size_t)n));
			return;
		}
	if (errno != EAGAIN && errno != EINTR)            /* refused: nobody listens there */
		ask_try(k);
}

static bool ask_tcp_send(struct ask *k)
{
	uint8_t len[2] = { (uint8_t)(k->msg.n >> 8), (uint8_t)k->msg.n };
	ssize_t n;

	while (k->sent < k->msg.n + 2) {
		if (k->sent < 2)
			n = send(k->watch.fd, len + k->sent, 2 - k->sent, MSG_DONTWAIT | MSG_NOSIGNAL | MSG_MORE);
		else
			n = send(k->watch.fd, k->msg.p + k->sent - 2, k->msg.n + 2 - k->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (n < 0)
			return errno == EAGAIN || errno == EINTR;
		k->sent += (size_t)n;
	}
	loop_change(k->r->c.loop, &k->watch, EPOLLIN);
	return true;
}

static void ask_tcp_ready(struct ask *k, uint32_t events)
{
	size_t want;
	ssize_t n;
	char *p;

	if (events & EPOLLERR || (k->sent < k->msg.n + 2 && !ask_tcp_send(k))) {
		ask_try(k);
		return;
	}
	if (!(events & (EPOLLIN | EPOLLHUP)))
		return;
	for (;;) {
		p = buf_reserve(&k->in, 4096);
		n = p ? recv(k->watch.fd, p, 4096, MSG_DONTWAIT) : 0;
		if (n <= 0)
			break;
		k->in.n += (size_t)n;
		want = k->in.n < 2 ? 0 : (size_t)((uint8_t)k->in.p[0] << 8 | (uint8_t)k->in.p[1]);
		if (k->in.n >= 2 && k->in.n >= want + 2) {
			struct str msg = str_make(k->in.p + 2, want);

			if (dns_is_reply(msg, &k->q, k->id))
				ask_answered(k, msg);
			else
				ask_try(k);
			return;
		}
	}
	if (n == 0 || (errno != EAGAIN && errno != EINTR))
		ask_try(k);
}

static void ask_ready(struct loop_watch *w, uint32_t events)
{
	struct ask *k = OF(struct ask, w, watch);

	if (k->conn)
		ask_tcp_ready(k, events);
	else
		ask_udp_ready(k);
}

static void ask_late(struct loop_timer *t)
{
	ask_try(OF(struct ask, t, timer));
}

static socklen_t upstream(const struct resolver *r, struct ip ip, struct sockaddr_storage *out)
{
	uint16_t port = htons(r->c.port ? r->c.port : UPSTREAM_PORT);

	memset(out, 0, sizeof *out);
	if (ip.family == 6) {
		struct sockaddr_in6 *a = (void *)out;

		a->sin6_family = AF_INET6;
		a->sin6_port = port;
		memcpy(&a->sin6_addr, ip.b, 16);
		return sizeof *a;
	}
	struct sockaddr_in *a = (void *)out;

	a->sin_family = AF_INET;
	a->sin_port = port;
	memcpy(&a->sin_addr, ip.b, 4);
	return sizeof *a;
}

static struct ip ask_server(const struct ask *k)
{
	return k->up.v[(k->tries - 1) % k->up.n];
}

/* Takes `fd`. A fresh socket has a port that the kernel chose at random, and a new identifier: 32 bits for a forger to guess. */
static bool ask_send(struct ask *k, int fd)
{
	struct sockaddr_storage sa;
	socklen_t len = upstream(k->r, ask_server(k), &sa);
	struct err ignored;

	k->watch.fd = fd;
	if (k->watch.fd < 0)
		return false;
	k->id = (uint16_t)rand_u64();
	k->msg = dns_forward(&k->arena, k->msg, k->id);
	k->sent = 0;
	buf_consume(&k->in, k->in.n);
	if (connect(k->watch.fd, (struct sockaddr *)&sa, len) && errno != EINPROGRESS)
		return false;
	if (!k->conn && send(k->watch.fd, k->msg.p, k->msg.n, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return false;
	return loop_add(k->r->c.loop, &k->watch, k->conn ? EPOLLIN | EPOLLOUT : EPOLLIN, &ignored) == 0;
}

void resolver_reserve(struct resolver *r, struct str container, bool ipv6, int fd)
{
	struct reserved *s = arena_new(&r->arena, struct reserved);

	*s = (struct reserved){ .next = r->reserved, .container = arena_str(&r->arena, container), .ipv6 = ipv6, .fd = fd };
	r->reserved = s;
}

/* A socket that cannot send stays borrowed until the try is over. */
static bool ask_borrow(struct ask *k)
{
	for (struct reserved *s = k->conn ? NULL : k->r->reserved; s; s = s->next)
		if (!s->lent && s->ipv6 == (ask_server(k).family == 6) && str_eq(s->container, k->up.container)) {
			s->lent = true;
			k->borrowed = s;
			k->ticket = 0;
			ask_send(k, s->fd);
			return true;
		}
	return false;
}

static void ask_for_socket(struct loop_timer *t)
{
	struct ask *k = OF(struct ask, t, socket_timer);

	if (ask_borrow(k))
		return;
	k->ticket = ++k->r->tickets;
	k->r->c.request_socket(k->r->c.ctx, k->ticket, k->up.container, ask_server(k).family == 6, k->conn);
}

void resolver_socket(struct resolver *r, uint64_t ticket, int fd)
{
	struct list *i, *next;

	list_each (i, next, &r->asks) {
		struct ask *k = list_entry(i, struct ask, link);

		if (k->ticket != ticket)
			continue;
		k->ticket = 0;
		if (fd < 0)
			loop_after(r->c.loop, &k->socket_timer, SOCKET_AGAIN_MS);
		else if (!ask_send(k, fd))
			ask_try(k);
		return;
	}
	fd_close(&fd);                                    /* too late */
}

static bool ask_start(struct ask *k)
{
	int type = (k->conn ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC | SOCK_NONBLOCK;

	if (!k->up.container.n)
		return ask_send(k, socket(ask_server(k).family == 6 ? AF_INET6 : AF_INET, type, 0));
	loop_cancel(k->r->c.loop, &k->socket_timer);
	ask_for_socket(&k->socket_timer);
	return true;
}

/* The next resolver, or the end. */
static void ask_try(struct ask *k)
{
	struct resolver *r = k->r;

	while (k->up.n && k->tries < TRIES) {
		ask_hang_up(k);
		k->tries++;
		if (ask_start(k)) {
			loop_after(r->c.loop, &k->timer, r->c.try_ms);
			return;
		}
	}
	ask_done(k, STR_NONE);
}

static void ask_new(struct network *n, struct conn *c, const struct sockaddr_in *from, struct str msg, const struct dns_upstreams *up)
{
	struct resolver *r = n->r;
	struct ask *k;

	if (r->stats.in_flight >= IN_FLIGHT_MAX || n->account->in_flight >= IN_FLIGHT_ACCOUNT) {
		r->stats.dropped++;
		return;
	}
	k = make(sizeof *k);
	k->r = r;
	k->net = n;
	k->conn = c;
	k->watch = (struct loop_watch){ .fd = -1, .ready = ask_ready };
	k->timer.fire = ask_late;
	k->socket_timer.fire = ask_for_socket;
	k->up = *up;
	k->up.container = arena_str(&k->arena, up->container);
	k->in = BUF_INIT(DNS_MESSAGE_MAX + 4096);
	k->msg = arena_str(&k->arena, msg);
	dns_parse(&k->arena, k->msg, &k->q);              /* again: its slices must live as long as this */
	if (from)
		k->from = *from;
	list_add_tail(&r->asks, &k->link);
	n->account->in_flight++;
	r->stats.in_flight++;
	r->stats.forwarded++;
	if (c)
		c->waiting++;
	ask_try(k);
}

/* --- queries ------------------------------------------------------------------------------------------ */

/* No: what is unread stays so, and wakes us in the next round. */
static bool has_turn(const struct network *n)
{
	struct account *who = n->account;
	int64_t now = clock_mono_ms();

	if (who->round != n->r->c.loop->round) {
		who->round = n->r->c.loop->round;
		who->until_ms = now + TURN_MS;
	}
	return now < who->until_ms;
}

static struct ip asker(const struct conn *c, const struct sockaddr_in *from)
{
	struct sockaddr_in peer = { 0 };
	socklen_t len = sizeof peer;

	if (!from && getpeername(c->watch.fd, (struct sockaddr *)&peer, &len) == 0)
		from = &peer;
	return from ? ip_of_v4(ntohl(from->sin_addr.s_addr)) : (struct ip){ 0 };
}

/* Returns the answer, or an empty slice: dropped, or forwarded. */
static struct str query(struct network *n, struct conn *c, const struct sockaddr_in *from, struct arena *a, struct str msg)
{
	struct resolver *r = n->r;
	struct dns_records found = { .ttl = 0 };
	struct dns_query q;
	int bad = dns_parse(a, msg, &q);

	r->stats.queries++;
	if (bad < 0) {
		r->stats.dropped++;
		return STR_NONE;
	}
	if (bad)
		return dns_answer_error(a, &q, (enum dns_rcode)bad);
	switch (r->c.lookup(r->c.ctx, a, str_of(n->id), str_of(n->account->name), asker(c, from), &q, &found)) {
	case RESOLVER_FOUND:
		r->stats.answered++;
		return dns_answer(a, &q, &found, c ? DNS_MESSAGE_MAX : q.udp_max);
	case RESOLVER_FAILED:
		r->stats.failed++;
		return dns_answer_error(a, &q, DNS_SERVFAIL);
	case RESOLVER_UNKNOWN:
		/* A container's own servers may know names without a dot. */
		if (!dns_name_is_ours(q.name, str_of(r->zone)) || (found.forward.n && str_find(q.name, '.') < 0)) {
			ask_new(n, c, from, msg, found.forward.n ? &found.forward : &r->up);
			return STR_NONE;
		}
		break;
	case RESOLVER_CLOSED:
		break;
	}
	r->stats.answered++;
	return dns_answer_error(a, &q, DNS_NXDOMAIN);
}

/* False: EAGAIN, or an ICMP error of an earlier answer. */
static bool udp_take(struct network *n)
{
	auto_arena a = ARENA_INIT;
	struct sockaddr_in from;
	char buf[DNS_EDNS_MAX];
	socklen_t len = sizeof from;
	ssize_t got = recvfrom(n->udp.fd, buf, sizeof buf, MSG_DONTWAIT | MSG_TRUNC, (struct sockaddr *)&from, &len);

	if (got >= 0 && (size_t)got <= sizeof buf && len == sizeof from)
		answer_udp(n, &from, query(n, NULL, &from, &a, str_make(buf, (size_t)got)));
	return got >= 0;
}

static void udp_ready(struct loop_watch *w, uint32_t events)
{
	struct network *n = OF(struct network, w, udp);

	(void)events;
	for (int i = 0; i < UDP_BURST && has_turn(n) && udp_take(n); i++)
		;
}

/* --- TCP ---------------------------------------------------------------------------------------------- */

static void conn_free(struct conn *c)
{
	buf_release(&c->in);
	buf_release(&c->out);
	free(c);
}

/* The client is gone, or its network. Queries on their way still point here: the last of them frees. */
static void conn_close(struct conn *c)
{
	struct resolver *r = c->net->r;

	loop_remove(r->c.loop, &c->watch);
	loop_cancel(r->c.loop, &c->idle);
	c->net->account->conns--;
	r->stats.connections--;
	c->net = NULL;
	fd_close(&c->watch.fd);
	list_remove(&c->link);
	c->closed = true;
	if (!c->waiting && !c->busy)
		conn_free(c);
}

static void conn_want(struct conn *c)
{
	uint32_t events = (c->waiting < CONN_QUERIES && c->out.n < DNS_MESSAGE_MAX ? EPOLLIN : 0) | (c->out.n ? EPOLLOUT : 0);

	if (events != c->events)
		loop_change(c->net->r->c.loop, &c->watch, events);
	c->events = events;
	loop_after(c->net->r->c.loop, &c->idle, CONN_IDLE_MS);
}

/* Send what there is. Closes on trouble: the caller must not touch `c` afterwards. */
static void conn_flush(struct conn *c)
{
	ssize_t n;

	while (c->out.n) {
		n = send(c->watch.fd, c->out.p, c->out.n, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			break;
		if (n < 0) {
			conn_close(c);
			return;
		}
		buf_consume(&c->out, (size_t)n);
	}
	if (!buf_ok(&c->out))
		conn_close(c);
	else
		conn_want(c);
}

static void conn_queries(struct conn *c)
{
	while (!c->closed && c->in.n >= 2 && c->waiting < CONN_QUERIES) {
		size_t n = (size_t)((uint8_t)c->in.p[0] << 8 | (uint8_t)c->in.p[1]);
		auto_arena a = ARENA_INIT;
		struct str msg;

		if (c->in.n < n + 2)
			return;
		msg = arena_str(&a, str_make(c->in.p + 2, n));
		buf_consume(&c->in, n + 2);
		answer_tcp(c, query(c->net, c, NULL, &a, msg));
	}
}

/* What has come is answered, what is answered is sent. Frees `c` when it is closed and nothing points to it any more. */
static void conn_work(struct conn *c)
{
	if (c->busy)                                      /* a query that was answered at once, while we are in here */
		return;
	c->busy = true;
	conn_queries(c);
	c->busy = false;
	if (!c->closed)
		conn_flush(c);
	else if (!c->waiting)
		conn_free(c);
}

static void conn_ready(struct loop_watch *w, uint32_t events)
{
	struct conn *c = OF(struct conn, w, watch);
	ssize_t n;
	char *p;

	if (events & EPOLLERR) {
		conn_close(c);
		return;
	}
	if (events & (EPOLLIN | EPOLLHUP) && has_turn(c->net)) {
		p = buf_reserve(&c->in, TCP_STEP);
		n = p ? recv(w->fd, p, TCP_STEP, MSG_DONTWAIT) : 0;
		if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
			conn_close(c);
			return;
		}
		if (n > 0)
			c->in.n += (size_t)n;
	}
	conn_work(c);
}

static void conn_idle(struct loop_timer *t)
{
	conn_close(OF(struct conn, t, idle));
}

static void tcp_ready(struct loop_watch *w, uint32_t events)
{
	struct network *n = OF(struct network, w, tcp);
	struct err ignored;
	struct conn *c;
	int fd;

	(void)events;
	fd = accept4(w->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return;
	if (n->account->conns >= CONNS_ACCOUNT || n->r->stats.connections >= CONNS_MAX) {
		n->r->stats.dropped++;
		close(fd);
		return;
	}
	/* Else pipelined answers wait for the client's delayed ACK. */
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	c = make(sizeof *c);
	c->net = n;
	c->watch = (struct loop_watch){ .fd = fd, .ready = conn_ready };
	c->idle.fire = conn_idle;
	c->in = BUF_INIT(DNS_MESSAGE_MAX + 8192);
	c->out = BUF_INIT(2 * (DNS_MESSAGE_MAX + 2) * CONN_QUERIES);
	c->events = EPOLLIN;
	list_add_tail(&n->conns, &c->link);
	n->account->conns++;
	n->r->stats.connections++;
	if (loop_add(n->r->c.loop, &c->watch, c->events, &ignored))
		conn_close(c);
	else
		loop_after(n->r->c.loop, &c->idle, CONN_IDLE_MS);
}

/* --- networks ----------------------------------------------------------------------------------------- */

struct resolver *resolver_new(const struct resolver_config *c)
{
	struct resolver *r = make(sizeof *r);

	r->c = *c;
	if (r->c.try_ms <= 0)
		r->c.try_ms = TRY_MS;
	memcpy(r->zone, c->zone.p ? c->zone.p : "", c->zone.n < sizeof r->zone ? c->zone.n : 0);
	r->c.zone = str_of(r->zone);
	list_init(&r->networks);
	list_init(&r->asks);
	return r;
}

static void network_free(struct network *n)
{
	struct list *i, *next;

	list_each (i, next, &n->r->asks) {
		struct ask *k = list_entry(i, struct ask, link);

		if (k->net != n)
			continue;
		k->net = NULL;
		n->account->in_flight--;
	}
	list_each (i, next, &n->conns)
		conn_close(list_entry(i, struct conn, link));
	loop_remove(n->r->c.loop, &n->udp);
	loop_remove(n->r->c.loop, &n->tcp);
	fd_close(&n->udp.fd);
	fd_close(&n->tcp.fd);
	list_remove(&n->link);
	n->r->stats.networks--;
	if (--n->account->networks == 0)
		free(map_del(&n->r->accounts, str_of(n->account->name)));
	free(n);
}

static struct network *network_find(struct resolver *r, struct str id)
{
	struct list *i, *next;

	list_each (i, next, &r->networks)
		if (str_is(id, list_entry(i, struct network, link)->id))
			return list_entry(i, struct network, link);
	return NULL;
}

static int may_add(struct resolver *r, struct str network, struct str account, struct err *e)
{
	const struct account *who = map_get(&r->accounts, account);

	if (!network.n || network.n >= sizeof((struct network *)0)->id || account.n >= sizeof who->name || str_has_nul(account))
		return err_set(e, EINVAL, "no name for a network");
	if (who && who->networks >= NETWORKS_ACCOUNT)
		return err_set(e, EDQUOT, "account %s has %u networks on this node: names are not resolved on more of them", who->name, who->networks);
	return 0;
}

static struct account *account_of(struct resolver *r, struct str name)
{
	struct account *who = map_get(&r->accounts, name);

	if (who)
		return who;
	who = make(sizeof *who);
	memcpy(who->name, name.p ? name.p : "", name.n);
	map_put(&r->accounts, name, who);
	return who;
}

/* Closing a UDP socket would lose its queue and the way back for answers. Connected, it gets nothing new and can still send. */
static void network_yield(struct network *n)
{
	struct sockaddr_in self;
	socklen_t len = sizeof self;

	if (getsockname(n->udp.fd, (struct sockaddr *)&self, &len) == 0)
		(void)!connect(n->udp.fd, (struct sockaddr *)&self, len);
	tcp_ready(&n->tcp, EPOLLIN);
	loop_remove(n->r->c.loop, &n->tcp);
	fd_close(&n->tcp.fd);
}

static int network_listen(struct network *n, int udp, int tcp, struct err *e)
{
	n->udp = (struct loop_watch){ .fd = udp, .ready = udp_ready };
	n->tcp = (struct loop_watch){ .fd = tcp, .ready = tcp_ready };
	if (loop_add(n->r->c.loop, &n->udp, EPOLLIN, e) || loop_add(n->r->c.loop, &n->tcp, EPOLLIN, e)) {
		network_free(n);
		return -1;
	}
	return 0;
}

int resolver_add(struct resolver *r, struct str network, struct str account, int udp, int tcp, struct err *e)
{
	struct network *n = network_find(r, network);

	if (n && str_is(account, n->account->name)) { /* queries that are queued or forwarded are still answered */
		network_yield(n);
		for (int i = 0; i < UDP_BURST && udp_take(n); i++)
			;
		loop_remove(r->c.loop, &n->udp);
		fd_close(&n->udp.fd);
		return network_listen(n, udp, tcp, e);
	}
	resolver_remove(r, network);
	if (may_add(r, network, account, e)) {
		fd_close(&udp);
		fd_close(&tcp);
		return -1;
	}
	n = make(sizeof *n);
	n->r = r;
	memcpy(n->id, network.p, network.n);
	n->account = account_of(r, account);
	n->account->networks++;
	list_init(&n->conns);
	list_add_tail(&r->networks, &n->link);
	r->stats.networks++;
	return network_listen(n, udp, tcp, e);
}

void resolver_remove(struct resolver *r, struct str network)
{
	struct network *n = network_find(r, network);

	if (n)
		network_free(n);
}

void resolver_yield(struct resolver *r)
{
	struct list *i, *next;

	list_each (i, next, &r->networks)
		network_yield(list_entry(i, struct network, link));
}

void resolver_upstreams(struct resolver *r, const struct ip *v, size_t n)
{
	r->up.n = n < RESOLVER_UPSTREAMS ? n : RESOLVER_UPSTREAMS;
	if (r->up.n)
		memcpy(r->up.v, v, r->up.n * sizeof *v);
}

struct resolver_stats resolver_stats(const struct resolver *r)
{
	return r->stats;
}

void resolver_free(struct resolver *r)
{
	struct list *i, *next;

	if (!r)
		return;
	list_each (i, next, &r->networks)
		network_free(list_entry(i, struct network, link));
	while (!list_empty(&r->asks))
		ask_free(list_entry(r->asks.next, struct ask, link));
	for (struct reserved *s = r->reserved; s; s = s->next)
		close(s->fd);
	arena_release(&r->arena);
	map_release(&r->accounts);
	free(r);
}
