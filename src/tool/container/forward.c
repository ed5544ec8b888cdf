/* `triton forward`: each connection to a local port gets a child process, and an API request. */
#include "tool/commands.h"

#include "os/fd.h"
#include "tool/request.h"
#include "tool/volume/sync.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

const char forward_usage[] =
	"usage: triton forward [LOCAL:]NAME:PORT\n"
	"\n"
	"Connects port LOCAL of 127.0.0.1 to a TCP port of a container or service, which need not\n"
	"be published. LOCAL defaults to PORT; 0 takes a free port. It runs until interrupted.\n";

const struct option forward_options[] = {
	AS_OPTION(admin, as),
	ACT_AS_OPTION(admin, act_as),
	OPTION_END,
};

/* One direction of a connection. */
struct flow {
	struct conn *from, *to;
	struct str unsent;
	bool ended;
	char bytes[32 << 10];
};

/* Copies until one side would block, and adds what to wait for to the events of both. */
static int flow_copy(struct flow *f, struct pollfd *from, struct pollfd *to, struct err *e)
{
	for (;;) {
		ssize_t n = f->unsent.n ? f->to->ops->write(f->to, f->unsent.p, f->unsent.n, e)
		            : f->ended  ? f->to->ops->end(f->to, e)
		                        : f->to->ops->flush(f->to, e);

		if (n < 0) {
			to->events |= POLLOUT;
			break;
		}
		if (f->unsent.n) {
			f->unsent = str_drop(f->unsent, (size_t)n);
			continue;
		}
		if (f->ended)
			return 0;
		n = f->from->ops->read(f->from, f->bytes, sizeof f->bytes, e);
		if (n < 0) {
			from->events |= POLLIN;
			break;
		}
		f->unsent = str_make(f->bytes, (size_t)n);
		f->ended = n == 0;
	}
	return e->code == EAGAIN ? 1 : -1;
}

/* Ends with the container's side, or when `parent` hangs up. */
static int relay(struct admin *c, struct str target, struct conn *local, int parent, struct err *e)
{
	struct flow up = { .from = local }, down = { .to = local };
	int sending = 1, receiving;

	if (admin_open(c, "POST", target, STR_NONE, e))
		return -1;
	up.to = down.from = http_client_take(&c->http, &c->arena, &down.unsent);
	if (!up.to || conn_nonblock(up.to, true) || conn_nonblock(local, true))
		return err_set(e, EIO, "the node answered without a stream");
	for (;;) {
		struct pollfd p[] = { { .fd = local->fd },
			              { .fd = up.to->fd },
			              { .fd = parent, .events = POLLIN } };

		if (sending > 0) /* if it fails, the answer may still be on its way */
			sending = flow_copy(&up, &p[0], &p[1], e);
		receiving = flow_copy(&down, &p[1], &p[0], e);
		if (receiving < 0)
			conn_reset_on_close(local, true);
		if (receiving <= 0)
			return receiving;
		for (int i = 0; i < 2; i++)
			p[i].fd = p[i].events ? p[i].fd : -1;
		if (poll(p, 3, -1) > 0 && p[2].revents)
			return 0;
	}
}

static int listen_on(int64_t *port, struct err *e)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
		                  .sin_port = htons((uint16_t)*port),
		                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	auto_fd fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) ||
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) ||
	    bind(fd, (struct sockaddr *)&at, sizeof at) || listen(fd, SOMAXCONN) ||
	    getsockname(fd, (struct sockaddr *)&at, &(socklen_t){ sizeof at }))
		return err_sys(e, "cannot listen on local port %d (choose with LOCAL:)",
		               (int)*port);
	*port = ntohs(at.sin_port);
	return fd_take(&fd);
}

/* Opens the request without a port, which stays open while access lasts. `*path` also says whether
 * the name has meant a service or a container, so that one of the other kind cannot take over. */
static int watch_open(struct admin *c, const char *name, struct str *path, struct err *e)
{
	const char *route = "/triton/v1/forward?name=";
	struct err no_service;

	*path = admin_path(c, route, name, "&kind=service");
	if (admin_open(c, "POST", *path, STR_NONE, &no_service) == 0)
		return 0;
	*path = admin_path(c, route, name, "&kind=container");
	/* Without the kind, a service that is not ready fails again, and says why. */
	return admin_open(c, "POST", admin_path(c, route, name, ""), STR_NONE, e);
}

/* It returns only with an error. */
static int serve(struct admin *c, int64_t local, const char *name, int64_t port, struct err *e)
{
	struct str watch, target;
	auto_fd listener = listen_on(&local, e);
	int alive[2];

	if (listener < 0 || (!c->as && sync_choose_account(c, e)) || watch_open(c, name, &watch, e))
		return -1;
	target = arena_printf(&c->arena, "%.*s&port=%d", STR_ARG(watch), (int)port);
	if (pipe(alive))
		return err_sys(e, "make a pipe");
	printf("Forwarding 127.0.0.1:%d to %s:%d\n", (int)local, name, (int)port);
	fflush(stdout);
	for (;;) {
		struct pollfd p[] = { { .fd = listener, .events = POLLIN },
			              { .fd = c->http.conn->fd, .events = POLLIN } };
		auto_fd client =
			poll(p, 2, -1) > 0 && p[0].revents ? accept(listener, NULL, NULL) : -1;

		if (client >= 0 && fork() == 0) {
			struct admin own = { .as = c->as, .act_as = c->act_as };

			fd_close(&listener);
			close(alive[1]);
			_exit(admin_finish(&own, "forward",
			                   relay(&own, target, conn_plain(client), alive[0], e),
			                   e));
		}
		if (!p[1].revents)
			continue;
		http_client_release(&c->http);
		sleep(1); /* the node's api role may be restarting */
		if (admin_open(c, "POST", watch, STR_NONE, e))
			return -1;
	}
}

int tool_forward(int argc, char **argv)
{
	struct admin c = ADMIN_INIT;
	struct err e = { 0 };
	int words = options_parse(forward_options, "forward", argc, argv, &c, &e);
	struct str first, name, last;
	int64_t local, port;

	if (words < 0)
		return admin_misuse("forward", e.msg);
	str_cut(words == 1 ? str_of(argv[1]) : STR_NONE, ':', &first, &name);
	if (!str_cut(name, ':', &name, &last)) { /* NAME:PORT */
		last = name;
		name = first;
		first = last;
	}
	if (!name.n || !str_to_i64(first, &local) || !str_to_i64(last, &port) || local < 0 ||
	    local > 65535 || port < 1 || port > 65535)
		return admin_misuse("forward",
		                    "give [LOCAL:]NAME:PORT, as in `triton forward db:5432`");
	signal(SIGPIPE, SIG_IGN);
	signal(SIGCHLD, SIG_IGN);
	return admin_finish(&c, "forward", serve(&c, local, arena_cstr(&c.arena, name), port, &e),
	                    &e);
}
