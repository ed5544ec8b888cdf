/* Opens the connection of a served volume and hands its two ends to the node roles; see
 * volume/share/stream.h. Over TLS go one message with the share_call and one with the error, which
 * is empty on success. The volume's client speaks first after that, so no byte is left behind. */
#include "role/peer/peer.h"

#include "base/budget.h"
#include "model/volume/share.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#define MESSAGE_MAX 4096

static int message_send(struct conn *c, struct str body, struct err *e)
{
	uint32_t size = htonl((uint32_t)body.n);
	const struct iovec parts[] = { { &size, sizeof size }, { (void *)body.p, body.n } };

	return conn_writev_all(c, parts, body.n ? 2 : 1, e);
}

static int read_full(struct conn *c, void *p, size_t n, struct err *e)
{
	for (size_t at = 0; at < n;) {
		ssize_t got = c->ops->read(c, (char *)p + at, n - at, e);

		budget_rest();
		if (got <= 0)
			return got ? -1 : err_set(e, ECONNRESET, "the other node hung up");
		at += (size_t)got;
	}
	return 0;
}

static int message_receive(struct conn *c, struct arena *a, struct str *body, struct err *e)
{
	uint32_t size;

	c->timeout_ms = SHARE_DIAL_MS;
	if (read_full(c, &size, sizeof size, e))
		return -1;
	size = ntohl(size);
	if (size > MESSAGE_MAX)
		return err_set(e, EBADMSG, "a message of %u bytes", size);
	*body = str_make(arena_new_n(a, char, size + 1), size);
	return read_full(c, (char *)body->p, size, e);
}

static int ask(struct conn *c, struct arena *a, struct str call, struct err *e)
{
	struct str error = STR_NONE;
	int fd;

	if (message_send(c, call, e) || message_receive(c, a, &error, e))
		return -1;
	if (error.n) {
		ipc_err_decode(error, e);
		return -1;
	}
	/* A server in a long fsync reads nothing, which this timeout would take for its death. */
	setsockopt(c->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){ 0 }, sizeof(int));
	conn_reset_on_close(c, true); /* requests that the client gave up must not arrive later */
	fd = fcntl(c->fd, F_DUPFD_CLOEXEC, 0);
	return fd < 0 ? err_sys(e, "keep the connection") : fd;
}

int peer_share_dial(struct peer *p, struct arena *a, const struct member *home, struct str call,
                    struct err *e)
{
	struct str ahead;
	struct conn *c = peer_dial(p, a, home, "/share", &ahead, e);
	int fd = c ? ask(c, a, call, e) : -1;

	conn_free(c);
	return fd;
}

int peer_share(struct req *r, struct err *e)
{
	struct ipc_call call = { .op = OP_SHARE, .nfds = 1, .timeout_ms = SHARE_DIAL_MS };
	const struct member *from = r->principal;
	bool worker = peer_asker_is_worker(r); /* while `r` has the connection */
	struct peer *p = r->listener->ctx;
	struct arena *a = &r->arena;
	struct str ahead;
	struct conn *c = reply_take(r, "application/octet-stream", &ahead, e);
	bool failed;

	if (!c)
		return -1;
	call.fds = &c->fd;
	failed = message_receive(c, a, &call.in_body, e) ||
	         (worker && peer_permits(p, from->id, OP_SHARE, call.in_body, INT64_MAX, e)) ||
	         ipc_call(p->node, a, &call, e);
	message_send(c, failed ? ipc_err_encode(a, e) : STR(""), e);
	conn_free(c);
	return 0;
}
