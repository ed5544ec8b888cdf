#include "runtime/shim/unsent.h"

#include "base/str.h"
#include "os/fd.h"

#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define STATES_CLOSED (1 << TCP_FIN_WAIT1 | 1 << TCP_LAST_ACK | 1 << TCP_CLOSING)

struct unsent unsent_open(int proc, pid_t pid)
{
	struct unsent u = { .tables = { -1, -1 } };
	char path[32];

	for (int i = 0; pid && i < 2; i++) {
		snprintf(path, sizeof path, "%d/net/tcp%s", pid, i ? "6" : "");
		u.tables[i] = openat(proc, path, O_RDONLY | O_CLOEXEC);
	}
	return u;
}

void unsent_close(struct unsent *u)
{
	fd_close(&u->tables[0]);
	fd_close(&u->tables[1]);
}

/* "0: LOCAL REMOTE STATE QUEUED:UNREAD ...", and a line feed. The FIN counts as a byte there. */
static uint64_t line_bytes(struct str line)
{
	uint64_t state, queued;
	struct str word;
	char *end;

	for (int words = 0; words < 3 && str_next(&line, ' ', &word);)
		words += word.n > 0;
	if (!line.n)
		return 0;
	state = strtoull(line.p, &end, 16);
	queued = strtoull(end, NULL, 16);
	return state <= TCP_CLOSING && STATES_CLOSED >> state & 1 && queued ? queued - 1 : 0;
}

static uint64_t table_bytes(int fd)
{
	struct str rest = STR_NONE, line;
	uint64_t sum = 0;
	char text[4096];
	ssize_t got;

	for (off_t at = 0; (got = pread(fd, text + rest.n, sizeof text - rest.n, at)) > 0;
	     at += got) {
		rest = str_make(text, rest.n + (size_t)got);
		for (struct str after; str_cut(rest, '\n', &line, &after); rest = after)
			sum += line_bytes(line);
		memmove(text, rest.p, rest.n);
	}
	return sum;
}

bool unsent_is_awaited(struct unsent *u, int64_t now_ms)
{
	uint64_t bytes =
		u->tables[0] < 0 ? 0 : table_bytes(u->tables[0]) + table_bytes(u->tables[1]);

	u->began_ms = u->began_ms ?: now_ms;
	if (bytes != u->bytes)
		u->moved_ms = now_ms;
	u->bytes = bytes;
	if (bytes && now_ms - u->moved_ms < UNSENT_STALL_MS && now_ms - u->began_ms < UNSENT_MAX_MS)
		return true;
	unsent_close(u);
	return false;
}
