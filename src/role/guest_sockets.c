#include "role/guest_sockets.h"

#include "admin/admin.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"
#include "cloud/cloud.h"
#include "codec/rec.h"
#include "docker/docker.h"
#include "ipc/loop.h"
#include "os/fd.h"
#include "os/proc.h"
#include "runtime/guest_socket.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>

#define SHORTAGE_PAUSE_MS 10
#define FORWARD_MS        10000
#define FORWARDS_MAX      64 /* connections that wait for a manager; more are closed */

struct guest_listener {
	struct loop_watch watch;
	struct guest *guest;
	struct door *door;
};

struct guest {
	struct loop_watch link;
	struct arena arena;
	struct str id, account;
	struct guest_listener listeners[GUEST_SOCKETS_MAX];
	size_t n;
};

static struct {
	struct loop loop;
	struct loop_watch inbox; /* a pipe of pointers to new guests, from the channel's thread */
	int inbox_writer;
	struct api *api;
	atomic_int forwards;
	struct server *server;
	struct door *docker, *metadata;
} acceptor;

struct forward {
	struct arena arena;
	struct stream_call whose;
	int fd;
};

static void forward_end(struct forward *f)
{
	acceptor.forwards--;
	close(f->fd);
	arena_release(&f->arena);
	free(f);
}

static void *forward_run(void *arg)
{
	struct forward *f = arg;
	const struct remote_call there = {
		.op = OP_GUEST_DOCKER,
		.body = rec_encode_arena(&f->arena, stream_call_fields, &f->whose),
		.timeout_ms = FORWARD_MS,
		.owner = f->whose.account,
	};
	struct ipc_call call = { .op = OP_REMOTE,
		                 .in_fields = remote_call_fields,
		                 .in = &there,
		                 .fds = &f->fd,
		                 .nfds = 1,
		                 .timeout_ms = FORWARD_MS };
	struct err e;

	if (ipc_call(acceptor.api->peer, &f->arena, &call, &e))
		log_failed("no manager serves a container's Docker socket", &e,
		           L("id", f->whose.id));
	forward_end(f);
	return NULL;
}

/* A worker cannot act for an account, so a manager gets the connection. */
static void forward_docker(const struct guest *from, int fd)
{
	struct forward *f = or_die(calloc(1, sizeof *f));

	f->whose.id = arena_str(&f->arena, from->id);
	f->whose.account = arena_str(&f->arena, from->account);
	f->fd = fd;
	if (++acceptor.forwards > FORWARDS_MAX || proc_thread(forward_run, f))
		forward_end(f);
}

static void watch_close(struct loop_watch *w)
{
	loop_remove(&acceptor.loop, w);
	fd_close(&w->fd);
}

static void guest_free(struct guest *g)
{
	for (size_t i = 0; i < g->n; i++)
		watch_close(&g->listeners[i].watch);
	watch_close(&g->link);
	arena_release(&g->arena);
	free(g);
}

static void guest_watch(struct guest *g, struct loop_watch *w)
{
	struct err e;

	if (loop_add(&acceptor.loop, w, EPOLLIN, &e)) {
		log_failed("a container's sockets are not answered", &e, L("id", g->id));
		guest_free(g);
	}
}

static void on_connection(struct loop_watch *w, uint32_t events)
{
	const struct guest_listener *l = list_entry(w, struct guest_listener, watch);
	int fd = accept4(w->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	(void)events;
	if (fd >= 0 && l->door == acceptor.docker && acceptor.api->worker)
		forward_docker(l->guest, fd);
	else if (fd >= 0)
		server_adopt(acceptor.server, l->door, fd, l->guest->account, l->guest->id);
	else if (errno != EAGAIN)
		clock_sleep_ms(SHORTAGE_PAUSE_MS);
}

/* The shim lends a listener, or ends the loan. */
static void on_link(struct loop_watch *w, uint32_t events)
{
	struct guest *g = list_entry(w, struct guest, link);
	struct door *door = NULL;
	auto_fd fd = -1;
	size_t nfds = 1;
	char name[32];
	ssize_t n = fd_recv(w->fd, name, sizeof name, &fd, &nfds, NULL);

	(void)events;
	if (n <= 0) {
		guest_free(g);
		return;
	}
	if (str_is(str_make(name, (size_t)n), "docker"))
		door = acceptor.docker;
	else if (str_is(str_make(name, (size_t)n), "metadata"))
		door = acceptor.metadata;
	if (!door || fd < 0 || g->n == GUEST_SOCKETS_MAX)
		return;
	g->listeners[g->n] = (struct guest_listener){
		.watch = { .fd = fd_take(&fd), .ready = on_connection },
		.guest = g,
		.door = door,
	};
	guest_watch(g, &g->listeners[g->n++].watch);
}

static void on_inbox(struct loop_watch *w, uint32_t events)
{
	struct guest *g;

	(void)events;
	if (fd_read_full(w->fd, &g, sizeof(void *)) == sizeof(void *))
		guest_watch(g, &g->link);
}

void guest_sockets_on_event(void *ctx, struct ipc_msg *m)
{
	auto_arena a = ARENA_INIT;
	struct stream_call whose = { 0 };
	struct guest *g;

	(void)ctx;
	if (m->op != OP_GUEST_SOCKETS || rec_decode(&a, m->body, stream_call_fields, &whose, NULL))
		return;
	g = or_die(calloc(1, sizeof *g));
	g->link = (struct loop_watch){ .fd = ipc_msg_take(m, 0), .ready = on_link };
	g->id = arena_str(&g->arena, whose.id);
	g->account = arena_str(&g->arena, whose.account);
	if (fd_write_all(acceptor.inbox_writer, &g, sizeof(void *)))
		abort();
}

/* The peer role has checked that the container is on the worker that asks. */
void guest_sockets_on_peer(void *ctx, struct ipc_msg *m)
{
	const struct api *api = ctx;
	auto_arena a = ARENA_INIT;
	struct stream_call whose = { 0 };
	auto_fd fd = ipc_msg_take(m, 0);
	struct err e = { 0 };

	if (m->op != OP_GUEST_DOCKER || m->kind != IPC_REQUEST)
		return;
	if (api->worker || fd < 0 || fd_nonblock(fd, true) ||
	    rec_decode(&a, m->body, stream_call_fields, &whose, NULL))
		err_set(&e, EAGAIN, "this node cannot serve a Docker socket now");
	else
		server_adopt(acceptor.server, acceptor.docker, fd_take(&fd), whose.account,
		             whose.id);
	ipc_client_reply(api->peer, m->op, m->id, e.code ? &e : NULL, NULL, NULL, NULL, 0,
	                 &(struct err){ 0 });
}

static void *run(void *unused)
{
	struct err e = { 0 };

	(void)unused;
	loop_run(&acceptor.loop, &e);
	log_failed("guest sockets cannot be watched", &e);
	_exit(1);
}

int guest_sockets_start(struct api *api, struct server *server, struct err *e)
{
	const struct listener docker = {
		.name = "guest",
		.endpoints = docker_endpoints,
		.more_endpoints = admin_endpoints,
		.authorize = authorize_guest,
		.headers = docker_headers,
		.versions = true,
		.ctx = api,
	};
	pthread_t thread;
	int inbox[2];

	if (loop_init(&acceptor.loop, e) || fd_pipe_wide(inbox, e))
		return -1;
	acceptor.api = api;
	acceptor.server = server;
	acceptor.docker = server_door(&docker);
	acceptor.metadata = metadata_service_door(api);
	acceptor.inbox = (struct loop_watch){ .fd = inbox[0], .ready = on_inbox };
	acceptor.inbox_writer = inbox[1];
	if (loop_add(&acceptor.loop, &acceptor.inbox, EPOLLIN, e))
		return -1;
	errno = pthread_create(&thread, NULL, run, NULL);
	return errno ? err_sys(e, "start the thread for guest sockets") : 0;
}
