/* The access log. HAProxy writes its lines to a ring in memory, in the form
 *
 *     TIME ACCOUNT HOST/PATH CLIENT STATUS MILLISECONDS BYTES METHOD TARGET
 *
 * where HOST/PATH is the route, and what is not printable ASCII is escaped. This process follows
 * the ring and keeps the lines by account. The node connects to DOOR_LOG_SOCKET and writes a
 * door_log_call. The answer is the lines that match, oldest first. */
#include "door/agent.h"

#include "codec/rec.h"
#include "door/haproxy.h"
#include "door/listen.h"
#include "door/log_store.h"
#include "os/fd.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#define READER_ID  3 /* the owner of HAProxy's socket "log" */
#define CONNECT_MS 100
#define READ_BYTES (256 << 10)

/* Lines gather during a pause, so that a busy door does not wake this process for each. What the
 * socket does not take meanwhile stays in the ring, and then comes in full buffers of HAProxy. */
#define PAUSE_MS      50
#define BACKLOG_BYTES (16 << 10)

struct access_log {
	int ring; /* -1: not connected */
	bool followed_before;
	bool paused; /* since the last read */
	struct buf unfinished;
	struct log_store store;
};

/* The ring's old lines are wanted only the first time. */
static void ring_connect(struct access_log *l)
{
	struct str command =
		l->followed_before ? STR("show events access -w -n") : STR("show events access -w");

	l->ring = haproxy_command_begin("log", command, NULL);
	l->followed_before |= l->ring >= 0;
	l->unfinished.n = 0;
}

/* Returns whether HAProxy had little to send. */
static bool ring_read(struct access_log *l)
{
	ssize_t got =
		recv(l->ring, buf_reserve(&l->unfinished, READ_BYTES), READ_BYTES, MSG_DONTWAIT);
	struct str rest, line;

	if (got <= 0) {
		if (got == 0 || errno != EAGAIN)
			fd_close(&l->ring);
		return true;
	}
	l->unfinished.n += (size_t)got;
	for (rest = buf_as_str(&l->unfinished); str_cut(rest, '\n', &line, &rest);)
		log_store_add(&l->store, line);
	buf_consume(&l->unfinished, l->unfinished.n - line.n);
	return got < BACKLOG_BYTES;
}

static void answer(const struct access_log *l, int listener)
{
	auto_fd client = door_socket_accept(listener, true);
	struct door_log_call want = { 0 };
	auto_arena a = ARENA_INIT;
	struct str found;
	char call[1024];
	ssize_t got = client < 0 ? 0 : read(client, call, sizeof call);

	if (got <= 0 ||
	    rec_decode(&a, str_make(call, (size_t)got), door_log_call_fields, &want, NULL))
		return;
	found = log_store_find(&l->store, &a, &want);
	write(client, found.p, found.n);
}

/* The read after a pause shows no backlog, since a few hundred short writes fill the socket. */
static void step(struct access_log *l, int listener)
{
	struct pollfd p[] = { { l->ring, POLLIN, 0 }, { listener, POLLIN, 0 } };
	bool caught_up;

	poll(p, sizeof p / sizeof *p, l->ring < 0 ? CONNECT_MS : -1);
	if (l->ring < 0)
		ring_connect(l);
	caught_up = l->ring < 0 || ring_read(l);
	if (p[1].revents)
		answer(l, listener);
	l->paused = caught_up && !l->paused;
	if (l->paused)
		poll(&p[1], 1, PAUSE_MS);
}

pid_t access_log_start(struct err *e)
{
	struct access_log l = { .ring = -1, .unfinished = BUF_INIT(SIZE_MAX) };
	auto_fd listener = door_socket_listen(DOOR_LOG_SOCKET, SOCK_STREAM, e);
	pid_t pid = listener < 0 ? -1 : fork();

	if (pid)
		return pid < 0 ? err_sys(e, "serve the access log") : pid;
	if (setuid(READER_ID))
		_exit(1);
	for (;;)
		step(&l, listener);
}
