/* One connection of `triton forward`. It is made from inside the container's network namespace, so
 * it reaches what an exec would: also a server that listens only on loopback. The container decides
 * how long a handshake takes, so the loop does not wait for it. */
#include "node/container/forward.h"

#include "base/ip.h"
#include "os/fd.h"
#include "os/net/netns.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

#define CONNECT_MS    2000 /* a SYN that finds the backlog full is sent again after a second */
#define ADDRESSES_MAX 3

struct forward {
	struct loop *loop;
	struct loop_watch watch; /* of the socket that is connecting */
	struct loop_timer deadline;
	struct ipc_token *token;
	struct arena arena;
	struct str name; /* the container's */
	int netns;
	uint16_t port;
	struct ip addresses[ADDRESSES_MAX];
	size_t count, tried;
};

static void socket_drop(struct forward *f)
{
	loop_remove(f->loop, &f->watch);
	fd_close(&f->watch.fd);
}

/* Answers with the socket if `error` is 0, and frees `f`. */
static void finish(struct forward *f, int error)
{
	struct err e;

	if (error) {
		err_set(&e, EBUSY, "container %.*s accepts no connection on port %d: %s",
		        STR_ARG(f->name), f->port, strerror(error));
		ipc_token_fail(f->token, &e);
	} else {
		setsockopt(f->watch.fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
		ipc_token_reply(f->token, NULL, NULL, &f->watch.fd, 1);
	}
	socket_drop(f);
	loop_cancel(f->loop, &f->deadline);
	close(f->netns);
	arena_release(&f->arena);
	free(f);
}

/* Returns 0 or an errno. */
static int connect_begin(struct forward *f, struct ip to)
{
	struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(f->port) };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(f->port) };
	struct err e;
	int rc;

	memcpy(&v4.sin_addr, to.b, sizeof v4.sin_addr);
	memcpy(&v6.sin6_addr, to.b, sizeof v6.sin6_addr);
	f->watch.fd = netns_socket(f->netns, to.family == 4 ? AF_INET : AF_INET6,
	                           SOCK_STREAM | SOCK_NONBLOCK, 0, &e);
	if (f->watch.fd < 0)
		return e.code;
	rc = to.family == 4 ? connect(f->watch.fd, (struct sockaddr *)&v4, sizeof v4)
	                    : connect(f->watch.fd, (struct sockaddr *)&v6, sizeof v6);
	if (rc && errno != EINPROGRESS)
		return errno;
	return loop_add(f->loop, &f->watch, EPOLLOUT, &e) ? e.code : 0;
}

/* `error` is that of the address before. */
static void try_next(struct forward *f, int error)
{
	while (f->tried < f->count) {
		socket_drop(f);
		error = connect_begin(f, f->addresses[f->tried++]);
		if (!error)
			return;
	}
	finish(f, error);
}

static void connect_ended(struct loop_watch *w, uint32_t events)
{
	struct forward *f = list_entry(w, struct forward, watch);
	int error = EIO;

	(void)events;
	getsockopt(w->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof error });
	if (error)
		try_next(f, error);
	else
		finish(f, 0);
}

static void time_is_up(struct loop_timer *t)
{
	finish(list_entry(t, struct forward, deadline), ETIMEDOUT);
}

static void address_add(struct forward *f, struct str text)
{
	if (ip_parse(text, &f->addresses[f->count]))
		f->count++;
}

void forward_begin(struct ipc_req *r, struct local *l, int netns, uint16_t port)
{
	struct forward *f = malloc(sizeof *f);

	if (!f)
		abort();
	*f = (struct forward){ .loop = &l->n->loop,
		               .watch = { .fd = -1, .ready = connect_ended },
		               .deadline = { .fire = time_is_up },
		               .token = ipc_defer(r),
		               .arena = ARENA_INIT,
		               .netns = netns,
		               .port = port };
	f->name = arena_str(&f->arena, l->rec.name);
	address_add(f, STR("127.0.0.1"));
	address_add(f, STR("::1"));
	if (l->rec.endpoints.n)
		address_add(f, l->rec.endpoints.v[0].ip);
	loop_after(f->loop, &f->deadline, CONNECT_MS);
	try_next(f, EHOSTUNREACH);
}
