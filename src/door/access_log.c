/* The access log. HAProxy writes its lines to a ring in memory, in the form
 *
 *     TIME ACCOUNT HOST/PATH CLIENT STATUS MILLISECONDS BYTES METHOD TARGET
 *
 * where HOST/PATH is the route, and what is not printable ASCII is escaped. This process follows
 * the ring and keeps the lines by account. The node connects to DOOR_LOG_SOCKET and writes a
 * door_log_call. The answer is the lines that match, oldest first. */
#include "door/agent.h"

#include "base/clock.h"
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
#define BATCH_MS   2 /* lines gather meanwhile, so that a busy door does not wake this for each */
#define READ_BYTES (256 << 10)

struct access_log {
	int ring; /* -1: not connected */
	bool followed_before;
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

/* Returns whether it has read all that there is for now. */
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
	for (rest = buf_as_str(&l->unfinished); str_find(rest, '\n') >= 0;) {
		str_cut(rest, '\n', &line, &rest);
		log_store_add(&l->store, line);
	}
	buf_consume(&l->unfinished, l->unfinished.n - rest.n);
	return got < READ_BYTES / 4;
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
	else if (caught_up)
		clock_sleep_ms(BATCH_MS);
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
