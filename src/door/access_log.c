/* The access log. HAProxy keeps its newest lines in memory, in the form
 *
 *     TIME ACCOUNT HOST/PATH CLIENT STATUS MILLISECONDS BYTES METHOD TARGET
 *
 * where HOST/PATH is the route, and what is not printable ASCII is escaped. The node connects to
 * DOOR_LOG_SOCKET and writes a door_log_call. The answer is the lines that match, oldest first. */
#include "door/agent.h"

#include "codec/rec.h"
#include "door/haproxy.h"
#include "door/listen.h"
#include "os/fd.h"

#include <unistd.h>

#define READER_ID 3 /* the owner of HAProxy's socket "log" */

static bool matches(const struct door_log_call *want, struct str line)
{
	struct str time, account, route, host;

	str_cut(line, ' ', &time, &line);
	str_cut(line, ' ', &account, &line);
	str_cut(line, ' ', &route, &line);
	str_cut(route, '/', &host, &route);
	return line.n && (!want->account.n || str_eq(account, want->account)) &&
	       (!want->host.n || str_eq(host, want->host));
}

static void answer(int listener)
{
	auto_fd client = door_socket_accept(listener, true);
	auto_buf found = BUF_INIT(SIZE_MAX);
	struct door_log_call want = { 0 };
	auto_arena a = ARENA_INIT;
	struct str all, line;
	char call[1024];
	ssize_t got = client < 0 ? 0 : read(client, call, sizeof call);

	if (got <= 0 ||
	    rec_decode(&a, str_make(call, (size_t)got), door_log_call_fields, &want, NULL) ||
	    haproxy_command("log", &a, STR("show events access"), &all, NULL))
		return;
	while (str_next(&all, '\n', &line))
		if (matches(&want, line))
			buf_printf(&found, "%.*s\n", STR_ARG(line));
	for (all = buf_as_str(&found); all.n > DOOR_LOG_MAX;)
		str_next(&all, '\n', &line);
	write(client, all.p, all.n);
}

int access_log_start(struct err *e)
{
	auto_fd listener = door_socket_listen(DOOR_LOG_SOCKET, SOCK_STREAM, e);
	pid_t pid = listener < 0 ? -1 : fork();

	if (pid)
		return pid < 0 ? err_sys(e, "serve the access log") : 0;
	while (getuid() == READER_ID || setuid(READER_ID) == 0)
		answer(listener);
	_exit(1);
}
