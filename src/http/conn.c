/* Plain connections, and what holds for all; see conn.h. */
#include "http/private.h"

#include "base/budget.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define FLOOD_BYTES 1024

/* The descriptor is always non-blocking; "blocking" means waiting in poll with the timeout. */
int conn_poll(struct conn *c, short events, struct err *e)
{
	struct pollfd p = { .fd = c->fd, .events = events };
	int n;

	budget_rest();
	do
		n = poll(&p, 1, c->timeout_ms);
	while (n < 0 && errno == EINTR);
	if (n < 0)
		return err_sys(e, "poll");
	if (n == 0)
		return err_set(e, ETIMEDOUT, "no %s within %d s", events == POLLIN ? "bytes from the other side" : "progress of the other side",
			       c->timeout_ms / 1000);
	return 0;
}

int conn_wait_first(struct conn *c, struct err *e)
{
	bool wait = c->wait_first && !c->nonblock;

	c->wait_first = false;
	return wait ? conn_poll(c, POLLIN, e) : 0;
}

int fcntl_nonblock(int fd)
{
	return fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}

static void kept_drop(struct conn *c, size_t leave)
{
	char scratch[16 << 10];
	ssize_t got;

	while (c->kept > leave && (got = recv(c->fd, scratch, MIN(c->kept - leave, sizeof scratch), 0)) > 0)
		c->kept -= (size_t)got;
}

/* As recv(2). Whether the other side has ended is asked first, since its last bytes may come in between. */
static ssize_t recv_keeping(struct conn *c, void *p, size_t n)
{
	bool has_ended = c->kept && poll(&(struct pollfd){ .fd = c->fd, .events = POLLRDHUP }, 1, 0) == 1;
	ssize_t got;

	kept_drop(c, c->nonblock);                    /* who waits for more needs none of these */
	got = recvmsg(c->fd, &(struct msghdr){ .msg_iov = (struct iovec[]){ { &(char){ 0 }, c->kept }, { p, n } }, .msg_iovlen = 2 }, MSG_PEEK);
	c->may_have_more = got > (ssize_t)c->kept;
	if (got <= 0)
		return got;
	got -= (ssize_t)c->kept;
	c->kept += (size_t)got;
	c->was_flooded |= c->nonblock && got > FLOOD_BYTES;
	errno = EAGAIN;
	return got || has_ended ? got : -1;
}

static ssize_t plain_read(struct conn *c, void *p, size_t n, struct err *e)
{
	if (conn_wait_first(c, e))
		return -1;
	for (;;) {
		ssize_t got = c->keeps ? recv_keeping(c, p, n) : recv(c->fd, p, n, 0);

		if (got >= 0)
			return got;
		if (errno == EINTR)
			continue;
		if (errno != EAGAIN)
			return err_sys(e, "read");
		if (c->nonblock) {
			if (e)
				e->code = EAGAIN;
			return -1;
		}
		if (conn_poll(c, POLLIN, e))
			return -1;
	}
}

static ssize_t plain_write(struct conn *c, const void *p, size_t n, struct err *e)
{
	for (;;) {
		ssize_t sent = send(c->fd, p, n, MSG_NOSIGNAL);

		if (sent >= 0)
			return sent;
		if (errno == EINTR)
			continue;
		if (errno != EAGAIN)
			return err_sys(e, "write");
		if (c->nonblock) {
			if (e)
				e->code = EAGAIN;
			return -1;
		}
		if (conn_poll(c, POLLOUT, e))
			return -1;
	}
}

static int plain_flush(struct conn *c, struct err *e)
{
	(void)c;
	(void)e;
	return 0;
}

static int plain_end(struct conn *c, struct err *e)
{
	return shutdown(c->fd, SHUT_WR) ? err_sys(e, "shutdown") : 0;
}

static bool plain_no(const struct conn *c)
{
	(void)c;
	return false;
}

static bool plain_pending(const struct conn *c)
{
	return c->keeps && c->nonblock && c->may_have_more;
}

/* A kept byte holds the whole buffer in which it came. A sender with little room would wait for that for ever. */
static void plain_idle(struct conn *c)
{
	if (c->was_flooded && !poll(&(struct pollfd){ .fd = c->fd, .events = POLLRDHUP }, 1, 0))
		kept_drop(c, 0);
}

static void plain_free(struct conn *c)
{
	close(c->fd);
	free(c);
}

static const struct conn_ops plain_ops = {
	plain_read, plain_write, plain_flush, plain_end, plain_pending, plain_no, plain_free, plain_idle,
};

struct conn *conn_plain(int fd)
{
	struct conn *c = calloc(1, sizeof(*c));

	if (!c)
		abort();
	fcntl_nonblock(fd);
	*c = (struct conn){ .ops = &plain_ops, .fd = fd, .timeout_ms = -1, .uid = (unsigned)-1 };
	return c;
}

void conn_free(struct conn *c)
{
	if (!c)
		return;
	if (c->on_free)
		c->on_free(c->on_free_arg);
	c->ops->free(c);
}

void conn_reset_on_close(struct conn *c, bool on)
{
	setsockopt(c->fd, SOL_SOCKET, SO_LINGER, &(struct linger){ .l_onoff = on }, sizeof(struct linger));
	if (!on)
		conn_keep_unread(c, false);
}

void conn_keep_unread(struct conn *c, bool on)
{
	c->keeps = on && !c->tls && c->uid != (unsigned)-1;
	if (!on)
		kept_drop(c, 0);
}

int conn_nonblock(struct conn *c, bool on)
{
	c->nonblock = on;
	return 0;
}

static int write_whole(struct conn *c, const char *p, size_t n, struct err *e)
{
	while (n) {
		ssize_t sent = c->ops->write(c, p, n, e);

		if (sent < 0)
			return -1;
		p += sent;
		n -= (size_t)sent;
	}
	return 0;
}

/* Full records were sealed and sent as work. The last goes at rest: who is woken by it may take this processor. */
static int write_end(struct conn *c, int rc, struct err *e)
{
	budget_rest();
	return rc ? -1 : c->ops->flush(c, e);
}

int conn_write_all(struct conn *c, const void *p, size_t n, struct err *e)
{
	return write_end(c, write_whole(c, p, n, e), e);
}

static int writev_whole(struct conn *c, const struct iovec *v, int n, struct err *e)
{
	size_t done = 0;

	if (c->ops == &plain_ops) {                   /* one system call in the common case */
		struct msghdr m = { .msg_iov = (struct iovec *)v, .msg_iovlen = (size_t)n };
		ssize_t sent = sendmsg(c->fd, &m, MSG_NOSIGNAL);

		if (sent < 0 && errno != EAGAIN && errno != EINTR)
			return err_sys(e, "write");
		done = sent > 0 ? (size_t)sent : 0;
	}
	for (; n; v++, n--) {
		if (done < v->iov_len && write_whole(c, (const char *)v->iov_base + done, v->iov_len - done, e))
			return -1;
		done = done > v->iov_len ? done - v->iov_len : 0;
	}
	return 0;
}

int conn_writev_all(struct conn *c, const struct iovec *v, int n, struct err *e)
{
	return write_end(c, writev_whole(c, v, n, e), e);
}
