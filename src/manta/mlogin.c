/* mlogin: a terminal in a job's container, over a WebSocket. Text messages carry JSON behind a
 * prefix, binary ones the terminal's bytes. The original has an agent in the container for this. */
#include "manta/manta.h"

#include "api/handler.h"
#include "api/job/jobs.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "codec/json_format.h"
#include "http/websocket.h"
#include "manta/job_parse.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#define STEP        8192
#define MESSAGE_MAX (64 << 10)
#define TICK_MS     250
#define SILENCE_MS  120000 /* the client pings every 15 seconds */
#define GOODBYE_MS  2000

struct session {
	struct req *r;
	struct conn *conn;
	struct job job;
	struct container container; /* no id: not ready yet */
	struct str exec;
	int terminal;
	struct websocket reader;
	struct buf text, typed; /* an incomplete message; what the terminal has not taken yet */
	int64_t heard_ms, tick_ms, heartbeat_ms;
};

static int say(struct session *s, enum websocket_op op, struct str bytes, struct err *e)
{
	unsigned char head[WEBSOCKET_HEAD_MAX];
	struct iovec parts[] = { { head, websocket_head(head, op, bytes.n) },
		                 { (void *)bytes.p, bytes.n } };
	int rc;

	conn_nonblock(s->conn, false);
	rc = conn_writev_all(s->conn, parts, 2, e);
	conn_nonblock(s->conn, true);
	return rc;
}

/* The client asks for SmartOS's ctrun around bash; only a final "-c COMMAND" applies here. */
static int shell_start(struct session *s, const struct mlogin_message *q, struct err *e)
{
	struct objects o = OBJECTS_OF(s->r);
	struct str words[6] = { STR("/bin/sh"), STR("-c"), STR("exec " JOB_SHELL_PATH " \"$@\""),
		                STR("mlogin") };
	struct exec_call call = {
		.config = { .cmd = { words, 4 }, .tty = true, .working_dir = q->cwd },
		.rows = q->lines,
		.cols = q->columns,
	};
	size_t n = q->arguments.n;
	struct job_item input;

	if (n >= 2 && str_is(q->arguments.v[n - 2], "-c")) {
		words[call.config.cmd.n++] = STR("-c");
		words[call.config.cmd.n++] = q->arguments.v[n - 1];
	}
	if (job_item_next(o, &s->job, "in", 0, &input, e) < 0)
		return -1;
	call.config.env = job_task_env(o.a, input.path);
	if (q->term.n)
		strs_add(o.a, &call.config.env, arena_printf(o.a, "TERM=%.*s", STR_ARG(q->term)));
	s->terminal = api_exec(s->r, &s->container, &call, e);
	s->exec = call.id;
	return s->terminal < 0 ? -1
	                       : say(s, WEBSOCKET_TEXT,
	                             json_format(o.a, MLOGIN_PREFIX "{'type':'started'}"), e);
}

static void shell_resize(struct session *s, struct arena *a, const struct mlogin_message *q)
{
	struct resize_call in = {
		.id = s->container.id,
		.account = s->job.account,
		.exec = s->exec,
		.rows = q->lines,
		.cols = q->columns,
	};
	struct ipc_call call = {
		.op = OP_RESIZE,
		.in_fields = resize_call_fields,
		.in = &in,
		.timeout_ms = NODE_TIMEOUT_MS,
	};
	struct err ignored; /* the shell may just have ended */

	api_ask(s->r, a, s->container.node, &call, &ignored);
}

static int on_text(struct session *s, struct str piece, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct mlogin_message q;
	struct str text;
	int rc;

	buf_str(&s->text, piece);
	if (!buf_ok(&s->text))
		return err_set(e, EINVAL, "a message has more than %d bytes", MESSAGE_MAX);
	if (s->reader.inside || s->reader.in_message)
		return 0;
	text = arena_str(&a, buf_as_str(&s->text));
	buf_release(&s->text);
	rc = mlogin_message_parse(&a, text, &q, e);
	if (rc <= 0)
		return rc;
	if (str_is(q.type, "start") && s->container.id.n && s->terminal < 0)
		return shell_start(s, &q, e);
	if (!str_is(q.type, "resize") || s->terminal < 0)
		return err_set(e, EINVAL, "unexpected message");
	shell_resize(s, &a, &q);
	return 0;
}

static int client_gone(struct err *e)
{
	return err_set(e, EPIPE, "the client has gone");
}

static int from_client(struct session *s, struct err *e)
{
	unsigned char bytes[STEP], *p = bytes;
	ssize_t got = s->conn->ops->read(s->conn, bytes, sizeof(bytes), e);
	size_t n = (size_t)got;
	struct str piece;
	int op, rc = 0;

	if (got <= 0)
		return got < 0 && e->code == EAGAIN ? 0 : client_gone(e);
	s->heard_ms = clock_mono_ms();
	while (rc == 0 && (op = websocket_next(&s->reader, &p, &n, &piece, e)) != WEBSOCKET_MORE) {
		if (op == WEBSOCKET_DATA && s->reader.is_text)
			rc = on_text(s, piece, e);
		else if (op == WEBSOCKET_DATA && s->terminal >= 0)
			buf_str(&s->typed, piece);
		else if (op == WEBSOCKET_PING)
			rc = say(s, WEBSOCKET_PONG, piece, e);
		else if (op != WEBSOCKET_PONG)
			rc = client_gone(e);
	}
	return rc;
}

static int await_container(struct session *s, struct objects o, struct err *e)
{
	struct job now;

	s->heard_ms = clock_mono_ms();
	if (job_get(o, s->job.account, s->job.id, &now, e) < 0)
		return -1;
	if (!now.shell.n ||
	    job_has_ended(&now)) /* the client polls the job and prints its errors */
		return say(s, WEBSOCKET_TEXT, json_format(o.a, "medusa:{'type':'wait'}"), e);
	if (named_container(s->r, now.shell, &s->container, e))
		return -1;
	return say(s, WEBSOCKET_TEXT, json_format(o.a, "medusa:{'type':'linkup'}"), e);
}

static int tick(struct session *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = api_of(s->r), .a = &a };
	int64_t now = clock_mono_ms();

	if (now - s->tick_ms < TICK_MS)
		return 0;
	s->tick_ms = now;
	if (!s->container.id.n)
		return await_container(s, o, e);
	if (now - s->heard_ms > SILENCE_MS)
		return client_gone(e);
	if (now - s->heartbeat_ms < JOB_HEARTBEAT_MS)
		return 0;
	s->heartbeat_ms = now;
	job_command(o, &s->job, (struct job_change){ .verb = JOB_HEARTBEAT },
	            e); /* a few may fail */
	return 0;
}

/* 0: the shell has ended. */
static int relay(struct session *s, struct err *e)
{
	while (tick(s, e) == 0) {
		struct pollfd p[] = {
			{ .fd = s->typed.n ? -1 : s->conn->fd, .events = POLLIN },
			{ .fd = s->terminal, .events = s->typed.n ? POLLIN | POLLOUT : POLLIN },
		};
		char bytes[STEP];
		ssize_t n;

		budget_rest();
		poll(p, 2, !s->typed.n && s->conn->ops->pending(s->conn) ? 0 : TICK_MS);
		if (p[1].revents & POLLOUT) {
			n = send(s->terminal, s->typed.p, s->typed.n, MSG_NOSIGNAL | MSG_DONTWAIT);
			if (n >= 0 || errno != EAGAIN)
				buf_consume(&s->typed, n < 0 ? s->typed.n : (size_t)n);
		}
		if (p[1].revents & ~POLLOUT) {
			n = read(s->terminal, bytes, sizeof(bytes));
			if (n <= 0)
				return 0;
			if (say(s, WEBSOCKET_DATA, str_make(bytes, (size_t)n), e))
				return -1;
		}
		if (!s->typed.n && from_client(s, e))
			return -1;
	}
	return -1;
}

static void run(struct session *s)
{
	auto_buf last = BUF_INIT(8 * ERR_MSG_MAX);
	struct job_change end = { .verb = JOB_LOGOUT };
	struct err e;

	s->conn->timeout_ms = SILENCE_MS;
	conn_nonblock(s->conn, true);
	if (relay(s, &e) == 0) {
		json_printf(&last, MLOGIN_PREFIX "{'type':'exit'}");
	} else {
		end.verb = JOB_CANCEL;
		json_printf(&last, MLOGIN_PREFIX "{'type':'error','error':'%s'}", e.msg);
	}
	job_command(OBJECTS_OF(s->r), &s->job, end, &e); /* else the missing heartbeats end it */
	if (say(s, WEBSOCKET_TEXT, buf_as_str(&last), &e) == 0)
		poll(&(struct pollfd){ .fd = s->conn->fd, .events = POLLRDHUP }, 1, GOODBYE_MS);
}

int mlogin_attach(struct manta *m, struct err *e)
{
	const struct strs *names = &m->path.names;
	struct session s = {
		.r = m->r,
		.terminal = -1,
		.text.max = MESSAGE_MAX,
		.typed.max = MESSAGE_MAX,
		.tick_ms = clock_mono_ms(),
	};
	struct str accept, ahead;

	if (names->n != 4 || !str_is(names->v[1], "attach") || !str_is(names->v[3], "master"))
		return err_set(e, ENOENT, "%.*s was not found", STR_ARG(m->path.text));
	if (manta_job_find(m, names->v[2], "mlogin", true, &s.job, e))
		return -1;
	if (!s.job.interactive)
		return err_set(e, EALREADY, "job %.*s does not wait for mlogin", STR_ARG(s.job.id));
	if (websocket_check_unversioned(m->o.a, &m->r->head, &accept, e) ||
	    !(s.conn = reply_websocket(m->r, accept, &ahead, e)))
		return -1;
	if (!ahead.n) /* a client must wait for the handshake (RFC 6455 section 4.1) */
		run(&s);
	conn_free(s.conn);
	fd_close(&s.terminal);
	buf_release(&s.text);
	buf_release(&s.typed);
	return 0;
}
