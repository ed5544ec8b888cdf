/* Seccomp listeners wait in the shim's loop until their first call, and then move to the responder thread (responder.h). */
#include "runtime/shim/shim.h"
#include "runtime/held.h"
#include "os/fd.h"
#include "os/seccomp_notify.h"
#include "runtime/shim/responder.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>

/* Only this thread knows the current agent. Without one the call fails, and the node starts another for the next. */
static void relay_to_agent(struct shim *s, struct source *src, uint32_t events)
{
	auto_fd conn = -1;
	size_t nfds = 1;
	char byte;

	(void)events;
	if (fd_recv(src->fd, &byte, 1, &conn, &nfds, NULL) <= 0 || nfds != 1 || s->main.exited)
		return;
	if (agent_socketcall(&s->agent, conn, spec_is_closed(s->spec) ? -1 : s->pidfd) && errno == EPIPE)
		fd_close(&s->agent.sock);
	if (s->agent.sock < 0)
		shim_conn_broadcast(s, &(struct runtime_event){ .kind = EVENT_HELPER_GONE, .id = str_of(s->id), .gen = s->spec->gen });
}

static int move_to_responder(struct shim *s, int listener)
{
	if (s->responder.fd < 0)
		s->responder.fd = responder_start(s->view, s->spec);
	source_set(s, &s->responder, EPOLLIN);
	return fd_send(s->responder.fd, "", 1, &listener, 1, NULL);
}

static void call_ready(struct shim *s, struct source *src, uint32_t events)
{
	struct shim_listener *l = src->owner;
	struct seccomp_call c;

	if ((events & EPOLLIN) && move_to_responder(s, src->fd)) {
		if (seccomp_call_next(src->fd, &c) == 1)
			seccomp_call_answer(-1, src->fd, &c, NULL, 0, -ENOMEM);
		return;                               /* the next call tries again */
	}
	source_close(s, src);                         /* moved, or the last who could call has ended */
	list_remove(&l->link);
	free(l);
}

void shim_view_listen(struct shim *s, int listener)
{
	struct shim_listener *l = calloc(1, sizeof *l);

	if (!l) {
		close(listener);                      /* its calls get ENOSYS */
		return;
	}
	*l = (struct shim_listener){ .io = { .fd = listener, .ready = call_ready, .owner = l } };
	list_add_tail(&s->listeners, &l->link);
	source_set(s, &l->io, EPOLLIN);
}

void shim_view_start(struct shim *s, int listener)
{
	list_init(&s->listeners);
	s->responder = (struct source){ .fd = -1, .ready = relay_to_agent };
	if (listener >= 0)
		shim_view_listen(s, listener);
}
