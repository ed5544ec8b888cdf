#include "tool/attach.h"

#include "codec/json.h"
#include "os/fd.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#define CHUNK      (16 << 10)
#define FRAME_HEAD 8
#define SIGNAL_MS  200 /* A signal may come just before poll(). */

struct attachment {
	struct admin *c;
	struct str id;
	struct conn *conn;
	bool tty;
	bool reading, ending; /* the standard input is open; its end is still to be sent */
	char typed[CHUNK];
	struct str unsent;
	unsigned char head[FRAME_HEAD]; /* without a terminal, output comes in Docker's frames */
	size_t head_n, frame_left;
};

struct waited {
	int64_t status;
};
static const struct field waited_fields[] = {
	FIELD(0, waited, status, "StatusCode", FIELD_REQUIRED),
	FIELD_END,
};

static volatile sig_atomic_t interrupted, resized;

static void note_signal(int sig)
{
	*(sig == SIGWINCH ? &resized : &interrupted) = 1;
}

static int post(struct admin *c, struct str id, const char *verb, struct err *e)
{
	http_client_release(&c->http); /* It may have been idle for long. */
	return admin_open(c, "POST",
	                  arena_printf(&c->arena, "/containers/%.*s/%s", STR_ARG(id), verb),
	                  STR_NONE, e);
}

static void signals_follow(struct attachment *at)
{
	struct winsize size;
	struct err why;

	if (resized && at->tty && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0) {
		resized = 0;
		post(at->c, at->id,
		     arena_printf(&at->c->arena, "resize?h=%d&w=%d", size.ws_row, size.ws_col).p,
		     &why);
	}
	if (interrupted) {
		interrupted = 0;
		if (post(at->c, at->id, "stop", &why))
			fprintf(stderr, "triton: warning: the container was not stopped: %s\n",
			        why.msg);
	}
}

/* The command goes on if nobody reads its output. */
static void output_write(struct attachment *at, struct str bytes)
{
	while (bytes.n) {
		struct str piece = at->tty ? bytes : str_head(bytes, at->frame_left);

		fd_write_all(at->head[0] == 2 ? STDERR_FILENO : STDOUT_FILENO, piece.p, piece.n);
		at->frame_left -= at->tty ? 0 : piece.n;
		bytes = str_drop(bytes, piece.n ?: 1);
		if (piece.n)
			continue;
		at->head[at->head_n++] = (unsigned char)piece.p[0];
		for (size_t i = 4; at->head_n == FRAME_HEAD && i < FRAME_HEAD; i++)
			at->frame_left = at->frame_left << 8 | at->head[i];
		at->head_n %= FRAME_HEAD;
	}
}

static void input_send(struct attachment *at, bool readable)
{
	struct conn *conn = at->conn;
	struct err why = { 0 };
	ssize_t n;

	if (readable) {
		n = read(STDIN_FILENO, at->typed, sizeof at->typed);
		at->unsent = str_make(at->typed, n > 0 ? (size_t)n : 0);
		at->ending = n == 0 || (n < 0 && errno != EINTR && errno != EAGAIN);
		at->reading = !at->ending;
	}
	n = at->unsent.n ? conn->ops->write(conn, at->unsent.p, at->unsent.n, &why) : 0;
	at->unsent = str_drop(at->unsent, n > 0 ? (size_t)n : 0);
	if (n >= 0 && conn->ops->flush(conn, &why) == 0 && at->ending)
		at->ending = conn->ops->end(conn, &why) != 0;
	if (why.code && why.code != EAGAIN) { /* The command reads no more. */
		at->reading = at->ending = false;
		at->unsent.n = 0;
	}
}

static int relay(struct attachment *at, struct err *e)
{
	struct conn *conn = at->conn;
	char chunk[CHUNK];

	conn_nonblock(conn, true);
	for (;;) {
		bool writes = at->unsent.n || at->ending || conn->ops->wants_write(conn);
		struct pollfd ready[] = {
			{ conn->fd, (short)(POLLIN | (writes ? POLLOUT : 0)), 0 },
			{ at->reading && !at->unsent.n ? STDIN_FILENO : -1, POLLIN, 0 },
		};
		ssize_t n;

		signals_follow(at);
		poll(ready, 2, conn->ops->pending(conn) ? 0 : SIGNAL_MS);
		input_send(at, ready[1].revents != 0);
		n = conn->ops->read(conn, chunk, sizeof chunk, e);
		if (n == 0 || (n < 0 && e->code != EAGAIN))
			return (int)n;
		output_write(at, str_make(chunk, n > 0 ? (size_t)n : 0));
	}
}

static int relay_on_terminal(struct attachment *at, struct str ahead, struct err *e)
{
	struct termios before, raw;
	bool is_raw = at->tty && at->reading && tcgetattr(STDIN_FILENO, &before) == 0;
	int rc;

	if (is_raw) {
		raw = before;
		cfmakeraw(&raw);
		tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
	}
	output_write(at, ahead);
	rc = relay(at, e);
	if (is_raw)
		tcsetattr(STDIN_FILENO, TCSADRAIN, &before);
	return rc;
}

/* Both requests precede the start, so that neither output nor the status is missed. */
static int start(struct attachment *at, struct admin *waiter, struct str *ahead, struct err *e)
{
	struct admin *c = at->c;

	if (post(c, at->id,
	         arena_printf(&c->arena, "attach?stream=1&stdout=1&stderr=1&stdin=%d", at->reading)
	                 .p,
	         e))
		return -1;
	at->conn = http_client_take(&c->http, &c->arena, ahead);
	return post(waiter, at->id, "wait?condition=removed", e) ?: post(c, at->id, "start", e);
}

int attach_run(struct admin *c, struct str id, bool interactive, bool tty, struct err *e)
{
	static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGWINCH };
	struct attachment at = { .c = c, .id = id, .tty = tty, .reading = interactive };
	struct admin waiter = { .run_dir = c->run_dir, .as = c->as, .http.stall_ms = -1 };
	struct waited out = { -1 };
	struct str ahead, answer;
	struct err ignored;

	resized = 1;
	signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		signal(signals[i], note_signal);
	if (start(&at, &waiter, &ahead, e)) {
		http_client_release(&c->http);
		admin_open(c, "DELETE",
		           arena_printf(&c->arena, "/containers/%.*s?force=1&v=1", STR_ARG(id)),
		           STR_NONE, &ignored);
	} else {
		if (relay_on_terminal(&at, ahead, &ignored) && ignored.code != ECONNRESET)
			fprintf(stderr, "triton: warning: the output may be incomplete: %s\n",
			        ignored.msg);
		for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
			signal(signals[i], SIG_DFL);
		if (http_body(&waiter.http, &waiter.arena, CHUNK, &answer, e) ||
		    json_decode(&waiter.arena, answer, waited_fields, &out, e))
			err_wrap(e, "the outcome is unknown, and container %.12s may still run",
			         id.p);
	}
	conn_free(at.conn);
	admin_finish(&waiter, "", 0, e);
	return (int)out.status;
}
