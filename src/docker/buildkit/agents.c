/* The agent protocol is strictly request and response, each with a length of four bytes. So one
 * thread serves all connections of a step in turn. */
#include "docker/buildkit/session.h"

#include "docker/builder/node.h"
#include "docker/builder/task.h"
#include "os/fd.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#define SLOTS       64 /* listeners and connections; more connections wait */
#define PACKET_MAX  (256 << 10)
#define LENGTH_SIZE 4

/* How many bytes the packet still lacks, as far as is known. */
static size_t missing(const struct buf *packet)
{
	uint32_t length = 0;
	size_t whole;

	if (packet->n >= LENGTH_SIZE)
		memcpy(&length, packet->p, LENGTH_SIZE);
	whole = LENGTH_SIZE + (size_t)ntohl(length);
	return whole > packet->n ? whole - packet->n : 0;
}

static bool exchange(int fd, struct grpc_call *c)
{
	auto_buf request = BUF_INIT(PACKET_MAX), response = BUF_INIT(PACKET_MAX);
	struct str data;
	struct err e;

	for (size_t n; (n = missing(&request)); request.n += n) {
		void *room = buf_reserve(&request, n);

		if (!room || recv(fd, room, n, MSG_WAITALL) != (ssize_t)n)
			return false;
	}
	data = buf_as_str(&request);
	if (grpc_send(c, proto_string_fields, &data, &e))
		return false;
	while (missing(&response)) {
		auto_arena a = ARENA_INIT;

		data = STR_NONE;
		if (!buf_ok(&response) || grpc_recv_one(c, &a, proto_string_fields, &data, &e))
			return false;
		buf_str(&response, data);
	}
	return send(fd, response.p, response.n, MSG_NOSIGNAL) == (ssize_t)response.n;
}

/* A listener on another node stays there. A socket pair stands in for it, which carries the
 * numbers of the descriptors that this thread gets from there. It ends with the step. */
static void fetch_connections(void *arg)
{
	struct far_listener *l = arg;

	for (;;) {
		auto_arena a = ARENA_INIT;
		int fd = -1;
		struct ipc_call c = { .op = OP_BUILD_ACCEPT,
			              .in_fields = step_socket_fields,
			              .in = &l->socket,
			              .out_fds = &fd,
			              .out_fds_max = 1,
			              .timeout_ms = -1 };

		if (api_ask(l->r, &a, build_node(l->r), &c, &(struct err){ 0 }) || fd < 0)
			break;
		if (send(l->to, &fd, sizeof(fd), MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
			close(fd);
	}
}

static int next_connection(struct agents *a, size_t i)
{
	int fd;

	if (!a->nfar)
		return accept4(a->listeners[i], NULL, NULL, SOCK_CLOEXEC);
	return recv(a->listeners[i], &fd, sizeof(fd), MSG_DONTWAIT) == sizeof(fd) ? fd : -1;
}

static int stand_in(struct agents *a, struct req *r, struct str container, struct err *e)
{
	struct far_listener *l = &a->far[a->n];
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "socketpair");
	*l = (struct far_listener){ .r = r,
		                    .socket = { container, (uint32_t)a->n },
		                    .to = pair[1] };
	a->listeners[a->n++] = pair[0];
	if (task_thread(&l->thread, r, fetch_connections, l, e)) {
		close(pair[1]);
		return -1;
	}
	a->nfar++;
	return 0;
}

static int connect_agent(struct agents *a, size_t i, struct grpc_call **call)
{
	const struct timeval patience = { .tv_sec = 10 };
	struct pair id = { STR("buildkit.ssh.id"), a->ids.v[i] };
	int fd = next_connection(a, i);

	if (fd < 0)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
	*call = grpc_begin(a->session->grpc, "/moby.sshforward.v1.SSH/ForwardAgent",
	                   &(struct pairs){ &id, 1 });
	return fd;
}

/* Ends when the first listener is shut down. */
static void forward(void *arg)
{
	struct agents *a = arg;
	struct grpc_call *calls[SLOTS] = { 0 };
	struct pollfd p[SLOTS] = { 0 };
	size_t n = a->n;

	for (;;) {
		for (size_t i = 0; i < a->n; i++)
			p[i] = (struct pollfd){ .fd = a->listeners[i],
				                .events = n < SLOTS ? POLLIN : 0 };
		if (poll(p, n, -1) < 0)
			continue;
		if (p[0].revents & POLLHUP)
			break;
		for (size_t i = n; i-- > a->n;) {
			if (!p[i].revents || exchange(p[i].fd, calls[i]))
				continue;
			close(p[i].fd);
			grpc_release(&calls[i]);
			p[i] = p[--n];
			calls[i] = calls[n];
		}
		for (size_t i = 0; i < a->n && n < SLOTS; i++) {
			int fd = p[i].revents ? connect_agent(a, i, &calls[n]) : -1;

			if (fd >= 0)
				p[n++] = (struct pollfd){ .fd = fd, .events = POLLIN };
		}
	}
	while (n-- > a->n) {
		close(p[n].fd);
		grpc_release(&calls[n]);
	}
}

int agents_start(struct agents *a, struct req *r, struct str container, struct err *e)
{
	while (build_node(r).n && a->n < a->ids.n && a->n < STEP_SOCKETS_MAX)
		if (stand_in(a, r, container, e))
			return -1;
	if (a->n && task_thread(&a->thread, r, forward, a, e))
		return -1;
	a->started = a->n;
	return 0;
}

void agents_stop(struct agents *a)
{
	if (a->started) {
		shutdown(a->listeners[0], SHUT_RDWR);
		pthread_join(a->thread, NULL);
	}
	for (size_t i = 0; i < a->nfar; i++) {
		shutdown(a->listeners[i], SHUT_RDWR);
		for (int fd; (fd = next_connection(a, i)) >= 0;)
			close(fd);
	}
	while (a->n)
		close(a->listeners[--a->n]);
}

void agents_await(struct agents *a)
{
	while (a->nfar) {
		pthread_join(a->far[--a->nfar].thread, NULL);
		close(a->far[a->nfar].to);
	}
}
