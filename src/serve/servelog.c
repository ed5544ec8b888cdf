#include "serve/servelog.h"

#include "base/arena.h"
#include "base/log.h"
#include "codec/logline.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAME    "triton.log"
#define NOBODY  65534

/* --- the viewer: JSON lines to lines for people, or for the journal ----------------------------------- */

typedef void format_fn(struct str line, struct buf *out);

/* systemd.exec(5): the variable is inherited, so it must name this very stream. */
static bool is_journal(int fd)
{
	char own[48];
	struct stat st;

	if (fstat(fd, &st))
		return false;
	snprintf(own, sizeof(own), "%llu:%llu", (unsigned long long)st.st_dev, (unsigned long long)st.st_ino);
	return str_is(str_of(getenv("JOURNAL_STREAM")), own);
}

static _Noreturn void viewer(int in, format_fn *format)
{
	static char text[2 * LOGLINE_MAX_BYTES];
	size_t have = 0;
	ssize_t n;

	prctl(PR_SET_NAME, "triton-log");
	signal(SIGINT, SIG_IGN);                      /* ^C is for serve; the viewer ends with the pipe */
	if (setgroups(0, NULL) || setgid(NOBODY) || setuid(NOBODY))
		_exit(1);
	while ((n = read(in, text + have, sizeof(text) - have)) > 0) {
		auto_buf out = BUF_INIT(1 << 20);
		struct str all = str_make(text, have += (size_t)n), line;
		ptrdiff_t end;

		while ((end = str_find(all, '\n')) >= 0) {
			line = str_head(all, (size_t)end);
			all = str_drop(all, (size_t)end + 1);
			format(line, &out);
		}
		if (all.n == sizeof(text))            /* one endless line: let it go */
			all.n = 0;
		memmove(text, all.p, all.n);
		have = all.n;
		if (fd_write_all(2, out.p, out.n))
			break;
	}
	_exit(0);
}

static int viewer_start(format_fn *format, struct err *e)
{
	int fds[2];
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC))
		return err_sys(e, "pipe");
	pid = fork();
	if (pid < 0)
		return err_sys(e, "fork");
	if (pid == 0) {
		const int keep[] = { fds[0] };

		fd_close_others(keep, 1);
		viewer(fds[0], format);
	}
	close(fds[0]);
	fcntl(fds[1], F_SETPIPE_SZ, 1 << 20);
	return fds[1];
}

/* --- the file ----------------------------------------------------------------------------------------- */

static int file_open(struct servelog *l, struct err *e)
{
	struct stat st;

	l->file = openat(l->dir, NAME, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640);
	if (l->file < 0 || fstat(l->file, &st))
		return err_sys(e, "open log/%s", NAME);
	l->bytes = (size_t)st.st_size;
	return 0;
}

static void rotate(struct servelog *l)
{
	char from[32], to[32];
	struct err ignored;

	for (int i = SERVELOG_KEEP; i > 0; i--) {
		snprintf(to, sizeof(to), NAME ".%d", i);
		snprintf(from, sizeof(from), i > 1 ? NAME ".%d" : NAME, i - 1);
		renameat(l->dir, from, l->dir, to);
	}
	close(l->file);
	if (file_open(l, &ignored))
		l->file = -1;
}

int servelog_open(struct servelog *l, int dir, struct err *e)
{
	int fds[2];

	*l = (struct servelog){ .dir = dir, .file = -1, .tty = 2 };
	if (file_open(l, e))
		return -1;
	if ((isatty(2) || is_journal(2)) && (l->tty = viewer_start(isatty(2) ? logline_format : logline_prioritize, e)) < 0)
		return -1;
	if (pipe2(fds, O_CLOEXEC))
		return err_sys(e, "pipe");
	fcntl(fds[1], F_SETPIPE_SZ, 1 << 20);
	fcntl(fds[0], F_SETFL, O_NONBLOCK);
	fcntl(fds[1], F_SETFL, O_NONBLOCK);           /* a role never waits for its log */
	l->read_fd = fds[0];
	l->write_fd = fds[1];
	return 0;
}

/* Who reads there may have stopped (^S, a pager), which must not stop serve: what finds no room is in the file only. */
static void show(int fd, const char *p, size_t n)
{
	struct pollfd w = { .fd = fd, .events = POLLOUT };

	for (size_t part; n && poll(&w, 1, 0) == 1 && w.revents == POLLOUT; p += part, n -= part) {
		part = n < PIPE_BUF ? n : PIPE_BUF;   /* a pipe that is writable has room for so much */
		if (write(fd, p, part) != (ssize_t)part)
			return;
	}
}

/* One read's worth. False when nothing waits. */
static bool copy(struct servelog *l)
{
	char bytes[16384];
	ssize_t n = read(l->read_fd, bytes, sizeof(bytes));

	if (n <= 0)
		return false;
	if (l->file >= 0 && write(l->file, bytes, (size_t)n) > 0)
		l->bytes += (size_t)n;
	show(l->tty, bytes, (size_t)n);
	if (l->bytes > SERVELOG_MAX_BYTES && bytes[n - 1] == '\n')
		rotate(l);
	return true;
}

void servelog_copy(struct servelog *l)
{
	copy(l);
}

void servelog_flush(struct servelog *l)
{
	while (copy(l))
		;
}
