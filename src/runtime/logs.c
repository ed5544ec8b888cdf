#include "runtime/logs.h"

#include "base/buf.h"
#include "base/clock.h"
#include "cluster/crc32c.h"
#include "ipc/sandbox.h"
#include "os/errand.h"
#include "os/fd.h"
#include "os/path.h"
#include "runtime/shim/call.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FILES_MAX  1001                               /* max-file's limit and the newest */
#define OUT_BYTES  (64 << 10)
#define IDLE_MIN_MS 10                                /* between two looks at a log, doubling while it is quiet */
#define IDLE_MAX_MS 200
#define TOLD_MS     1000                              /* where we are told of news: for the end of `until` */

/* --- one line ----------------------------------------------------------------------------------------- */

static int hex4(const char *p, unsigned *out)
{
	*out = 0;
	for (int i = 0; i < 4; i++) {
		int d = p[i] >= '0' && p[i] <= '9' ? p[i] - '0' : (p[i] | 32) >= 'a' && (p[i] | 32) <= 'f' ? (p[i] | 32) - 'a' + 10 : -1;

		if (d < 0)
			return -1;
		*out = *out * 16 + (unsigned)d;
	}
	return 0;
}

static size_t utf8_put(char *to, unsigned c)
{
	if (c < 0x80) {
		to[0] = (char)c;
		return 1;
	}
	if (c < 0x800) {
		to[0] = (char)(0xc0 | c >> 6);
		to[1] = (char)(0x80 | (c & 0x3f));
		return 2;
	}
	to[0] = (char)(0xe0 | c >> 12);
	to[1] = (char)(0x80 | (c >> 6 & 0x3f));
	to[2] = (char)(0x80 | (c & 0x3f));
	return 3;
}

/* Undo the writer's escapes in place; the text ends at the first bare quote. Never grows. Returns bytes of input taken, or 0. */
static size_t unescape(char *p, size_t n, size_t *text_n)
{
	size_t from = 0, to = 0;
	unsigned c;

	while (from < n && p[from] != '"') {
		if (p[from] != '\\') {
			p[to++] = p[from++];
			continue;
		}
		if (from + 1 >= n)
			return 0;
		switch (p[from + 1]) {
		case 'n': p[to++] = '\n'; break;
		case 'r': p[to++] = '\r'; break;
		case 't': p[to++] = '\t'; break;
		case 'b': p[to++] = '\b'; break;
		case 'f': p[to++] = '\f'; break;
		case 'u':
			if (from + 6 > n || hex4(p + from + 2, &c))
				return 0;
			to += utf8_put(p + to, c);
			from += 4;
			break;
		default: p[to++] = p[from + 1]; break;
		}
		from += 2;
	}
	*text_n = to;
	return from < n ? from + 1 : 0;
}

static bool cut(struct str *s, const char *prefix)
{
	if (!str_starts(*s, str_of(prefix)))
		return false;
	*s = str_drop(*s, strlen(prefix));
	return true;
}

bool logs_parse(char *line, size_t n, struct logs_line *out)
{
	static const char head[] = "{\"log\":\"";
	struct str rest, time;
	size_t text_n, taken;

	if (n < sizeof(head) || memcmp(line, head, sizeof(head) - 1) != 0)
		return false;
	taken = unescape(line + sizeof(head) - 1, n - (sizeof(head) - 1), &text_n);
	if (!taken)
		return false;
	out->text = str_make(line + sizeof(head) - 1, text_n);
	rest = str_make(line + sizeof(head) - 1 + taken, n - (sizeof(head) - 1) - taken);
	if (!cut(&rest, ",\"stream\":\"std"))
		return false;
	out->is_stderr = str_starts(rest, STR("err"));
	if (!cut(&rest, out->is_stderr ? "err\",\"time\":\"" : "out\",\"time\":\""))
		return false;
	return str_cut(rest, '"', &time, &rest) && clock_parse(time, &out->time_ns);
}

/* --- out ---------------------------------------------------------------------------------------------- */

struct copy {
	const struct logs_query *q;
	int  dir, out, news;                          /* news: inotify(7) of dir; -1: there is none */
	struct buf pending;
	char *line;                                   /* LOGS_LINE_BYTES; what is read but not ended by a line feed */
	size_t have;
	bool goes_on[2];                              /* stdout, stderr: the last that was written is a piece of a longer line */
	int64_t tail_end;                             /* the size of the newest file when its last lines were counted */
	bool over;                                    /* a line after `until` was met */
};

static int flush(struct copy *c, struct err *e)
{
	if (c->pending.n && fd_write_all(c->out, c->pending.p, c->pending.n))
		return err_sys(e, "write the log");
	c->pending.n = 0;
	return 0;
}

/* Docker prints nine digits whatever they are. */
size_t logs_stamp(int64_t ns, char out[48])
{
	time_t s = ns / 1000000000;
	struct tm tm;
	size_t n;

	gmtime_r(&s, &tm);
	n = strftime(out, 48, "%Y-%m-%dT%H:%M:%S", &tm);
	return n + (size_t)snprintf(out + n, 48 - n, ".%09dZ ", (int)(ns % 1000000000));
}

static int line_out(struct copy *c, char *line, size_t n, struct err *e)
{
	const struct logs_query *q = c->q;
	struct logs_line l;
	char time[48];
	size_t time_n = 0, details_n = q->details ? q->details_text.n + 1 : 0, total; /* a space, as Docker, where there are none */

	if (!logs_parse(line, n, &l) || (l.is_stderr ? !q->stderr_ : !q->stdout_) || (q->since_ns && l.time_ns < q->since_ns))
		return 0;
	if (q->until_ns && l.time_ns > q->until_ns) {
		c->over = true;
		return 0;
	}
	if (c->goes_on[l.is_stderr])
		details_n = 0;
	else if (q->timestamps)
		time_n = logs_stamp(l.time_ns, time);
	c->goes_on[l.is_stderr] = q->whole_lines && l.text.n >= JSONLOG_LINE_MAX - JSONLOG_HELD_MAX && l.text.p[l.text.n - 1] != '\n';
	total = time_n + details_n + l.text.n;
	if (c->pending.n + total + 8 > OUT_BYTES && flush(c, e))
		return -1;
	if (!q->tty) {
		char frame[4] = { l.is_stderr ? 2 : 1 };

		buf_add(&c->pending, frame, 4);
		buf_be32(&c->pending, (uint32_t)total);
	}
	buf_add(&c->pending, time, time_n);
	if (details_n) {
		buf_str(&c->pending, q->details_text);
		buf_char(&c->pending, ' ');
	}
	buf_str(&c->pending, l.text);
	return buf_ok(&c->pending) ? 0 : err_set(e, E2BIG, "a log line is too long");
}

/* The whole lines in the next `left` bytes from where `fd` stands. */
static int part_out(struct copy *c, int fd, int64_t left, struct err *e)
{
	ssize_t got = 0;

	while (!c->over && left > 0 && (got = read(fd, c->line + c->have, (size_t)MIN(left, (int64_t)(LOGS_LINE_BYTES - c->have)))) > 0) {
		size_t n = c->have + (size_t)got, at = 0;
		char *lf;

		left -= got;
		while (!c->over && (lf = memchr(c->line + at, '\n', n - at))) {
			size_t len = (size_t)(lf - (c->line + at));

			if (line_out(c, c->line + at, len, e))
				return -1;
			at += len + 1;
		}
		memmove(c->line, c->line + at, n - at);
		c->have = n - at;
		if (c->have == LOGS_LINE_BYTES)
			c->have = 0;                  /* no line of ours is that long */
	}
	return got < 0 ? err_sys(e, "read the log") : 0;
}

static int file_out(struct copy *c, int fd, struct err *e)
{
	return part_out(c, fd, INT64_MAX, e);
}

/* --- which part --------------------------------------------------------------------------------------- */

static const char *file_name(int i, char name[16])
{
	snprintf(name, 16, i ? "log.%d" : "log", i);
	return name;
}

/* Stand where the last *lines lines of the file begin; *lines is how many are still missing, and *size where they end. */
static int seek_tail(int fd, int64_t *lines, int64_t *size, struct err *e)
{
	char block[64 << 10];
	struct stat st;
	off_t end;
	bool last = true;

	if (fstat(fd, &st))
		return err_sys(e, "look at the log");
	for (*size = end = st.st_size; end > 0;) {
		size_t n = end < (off_t)sizeof(block) ? (size_t)end : sizeof(block);
		ssize_t got = pread(fd, block, n, end - (off_t)n);

		if (got != (ssize_t)n)                /* it was cut just now: all of it */
			return got < 0 ? err_sys(e, "read the log") : 0;
		for (size_t i = n; i-- > 0;) {
			if (block[i] != '\n' || (last && end - (off_t)n + (off_t)i == st.st_size - 1))
				continue;             /* the last byte ends the last line, it begins none */
			if (--*lines == 0)
				return lseek(fd, end - (off_t)n + (off_t)i + 1, SEEK_SET) < 0 ? err_sys(e, "seek in the log") : 0;
		}
		last = false;
		end -= (off_t)n;
	}
	if (st.st_size > 0)
		--*lines;                             /* the first line has no line feed before it */
	return lseek(fd, 0, SEEK_SET) < 0 ? err_sys(e, "seek in the log") : 0;
}

static bool same_file(int a, int b)
{
	struct stat x, y;

	return fstat(a, &x) == 0 && fstat(b, &y) == 0 && x.st_ino == y.st_ino;
}

/* Returns 0 while the file has no whole line. */
static int64_t file_id(int fd)
{
	char block[1024], *lf;
	uint32_t sum = 0;
	ssize_t n;

	for (off_t at = 0; at < LOGS_LINE_BYTES && (n = pread(fd, block, sizeof block, at)) > 0; at += n) {
		lf = memchr(block, '\n', (size_t)n);
		sum = crc32c(sum, block, (size_t)(lf ? lf - block : n));
		if (lf)
			return (int64_t)sum + 1;
	}
	return 0;
}

/* The whole lines from `offset` on. A power failure can leave a long run without a line feed, which counts as one. */
static struct log_span span_at(int fd, int64_t offset)
{
	int64_t size = lseek(fd, 0, SEEK_END), end = size - offset > LOG_SPAN_MAX ? offset + LOG_SPAN_MAX : size;
	struct log_span s = { .file = file_id(fd), .offset = offset, .more = end < size };
	char block[4096], *lf = NULL;

	for (int64_t at = end, n; s.file && !lf && (n = MIN(at - offset, (int64_t)sizeof block)) > 0; at -= n)
		if (pread(fd, block, (size_t)n, at - n) == n && (lf = memrchr(block, '\n', (size_t)n)))
			s.bytes = at - n + (lf - block) + 1 - offset;
	if (s.file && !lf && s.more)
		s.bytes = end - offset;
	return s;
}

/* A rotation moves the files in the direction of this search, and leaves one name unused for a moment. */
struct log_span logs_find(int dir, struct log_span from)
{
	struct log_span found = { 0 };
	char name[16];

	for (int i = 0, missing = 0; i < FILES_MAX && missing < 2; i++) {
		auto_fd fd = path_open(dir, file_name(i, name), O_RDONLY, 0, NULL);
		bool reached = fd >= 0 && from.file && file_id(fd) == from.file;
		struct log_span s = fd < 0 ? (struct log_span){ 0 } : span_at(fd, reached ? MAX(from.offset, 0) : 0);

		missing = fd < 0 ? missing + 1 : 0;
		s.more |= found.bytes > 0;
		if (s.bytes)
			found = s;
		if (reached)
			return found;
	}
	found.gap = from.file != 0;
	return found;
}

/* Sends nothing if `fd` is another file, because the wanted one has gone meanwhile. */
static int span_out(struct copy *c, int fd, struct err *e)
{
	int64_t left = file_id(fd) == c->q->from.file ? c->q->from.bytes : 0;

	for (ssize_t n; left > 0 && (n = read(fd, c->line, (size_t)MIN(left, LOGS_LINE_BYTES))) > 0; left -= n)
		if (fd_write_all(c->out, c->line, (size_t)n))
			return err_sys(e, "write the log");
	return 0;
}

/* Descriptors of the files to show, newest first, each standing where to begin. *n are open, also after an error. */
static int files_open(struct copy *c, int *fds, size_t *n, struct err *e)
{
	int64_t lines = c->q->tail, size = INT64_MAX;
	struct err why;
	char name[16];

	for (int i = 0, missing = 0; i < FILES_MAX && missing < 2; i++) {
		int fd = path_open(c->dir, file_name(i, name), O_RDONLY, 0, &why);

		if (fd < 0 && why.code != ENOENT)
			return err_set(e, why.code, "%s", why.msg);
		missing = fd < 0 ? missing + 1 : 0;
		if (fd < 0 || (*n && same_file(fd, fds[*n - 1]))) { /* they are renamed just now */
			fd_close(&fd);
			continue;
		}
		fds[(*n)++] = fd;
		if (lines == 0)
			size = lseek(fd, 0, SEEK_END);
		else if (lines > 0 && seek_tail(fd, &lines, &size, e))
			return -1;
		if (*n == 1)
			c->tail_end = size;
		if (c->q->from.file && file_id(fd) == c->q->from.file) {
			lseek(fd, MAX(lseek(fd, 0, SEEK_CUR), c->q->from.offset), SEEK_SET);
			break;
		}
		if (lines == 0)
			break;
	}
	return 0;
}

/* --- following ---------------------------------------------------------------------------------------- */

/* A watching connection of the shim: other events than the exit may come. */
static bool ended(int conn)
{
	auto_arena a = ARENA_INIT;
	struct runtime_event ev;
	struct err e;
	int got;

	while ((got = runtime_event_recv(&a, conn, &ev, &e)) == 1)
		if (ev.kind == EVENT_EXIT)
			return true;
	return got == 0 || e.code != EAGAIN;
}

static bool reader_gone(int out)
{
	struct pollfd p = { .fd = out };

	return poll(&p, 1, 0) > 0 && (p.revents & (POLLERR | POLLHUP));
}

/* Is the file `ino` called log.`i` now? 1, 0, -1: nothing is. */
static int is_called(int dir, int i, ino_t ino)
{
	struct stat st;
	char name[16];

	return fstatat(dir, file_name(i, name), &st, AT_SYMLINK_NOFOLLOW) ? -1 : st.st_ino == ino;
}

/* The file that was begun after this one, which was renamed; the oldest that there is when this one was deleted. -1: try again. */
static int next_file(int dir, ino_t ino)
{
	char name[16];
	int i = 1, is, fd;

	while (i < FILES_MAX && (is = is_called(dir, i, ino)) == 0)
		i++;
	fd = path_open(dir, file_name(i - 1, name), O_RDONLY, 0, NULL);
	if (fd >= 0 && i < FILES_MAX && is_called(dir, i, ino) != is) /* renamed meanwhile, the oldest first */
		fd_close(&fd);
	return fd;
}

/* The newest file was renamed or cut: go on in those that came after it, up to the one that has its name now. */
static int newest(struct copy *c, int *fd, struct err *e)
{
	struct stat mine, now;
	int next;

	while (fstat(*fd, &mine) == 0 && fstatat(c->dir, "log", &now, AT_SYMLINK_NOFOLLOW) == 0 && mine.st_ino != now.st_ino) {
		if (file_out(c, *fd, e))
			return -1;
		next = next_file(c->dir, mine.st_ino);
		if (next < 0)
			return 0;
		close(*fd);
		*fd = next;
	}
	if (lseek(*fd, 0, SEEK_CUR) > mine.st_size)
		lseek(*fd, 0, SEEK_SET);
	return 0;
}

int logs_news(const char *dir)
{
	int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

	if (fd >= 0 && inotify_add_watch(fd, dir, IN_MODIFY | IN_CREATE | IN_MOVED_TO) < 0)
		fd_close(&fd);
	return fd;
}

static int follow(struct copy *c, int *fd, int conn, struct err *e)
{
	int pause = IDLE_MIN_MS;
	char events[4096];

	while (!c->over) {
		bool last = conn < 0 || ended(conn), quiet; /* asked before reading: what came before the end is read below */
		off_t at = lseek(*fd, 0, SEEK_CUR);
		struct pollfd p[3] = { { .fd = conn, .events = POLLIN }, { .fd = c->out }, { .fd = c->news, .events = POLLIN } };

		while (c->news >= 0 && read(c->news, events, sizeof events) > 0)
			;
		if (newest(c, fd, e) || file_out(c, *fd, e))
			return -1;
		quiet = lseek(*fd, 0, SEEK_CUR) == at; /* lines that are not for this reader are news, too */
		if (c->pending.n)
			pause = IDLE_MIN_MS;
		if (flush(c, e) || last || reader_gone(c->out))
			return last ? 0 : e->code ? -1 : 0;
		if (c->q->until_ns && clock_wall_ns() > c->q->until_ns)
			return 0;
		if (quiet && c->news >= 0) {
			poll(p, 3, TOLD_MS);
			pause = IDLE_MIN_MS;
			continue;
		}
		poll(p, 2, pause);                    /* a busy container's lines go on together */
		pause = pause * 2 > IDLE_MAX_MS ? IDLE_MAX_MS : pause * 2;
	}
	return 0;
}

int logs_copy(int dir, const struct logs_query *q, int conn, int out, int news, struct err *e)
{
	static int fds[FILES_MAX];
	struct copy c = { .q = q, .dir = dir, .out = out, .news = news, .pending = BUF_INIT(OUT_BYTES + LOGS_LINE_BYTES), .line = malloc(LOGS_LINE_BYTES) };
	size_t n = 0;
	int rc;

	if (!c.line)
		abort();
	e->code = 0;
	rc = files_open(&c, fds, &n, e);
	for (size_t i = n; i-- > 0;) {
		/* Lines that have come since would be more than were asked for. */
		int64_t left = i > 0 || q->follow ? INT64_MAX : c.tail_end - lseek(fds[i], 0, SEEK_CUR);

		rc = rc ? rc : q->undecoded ? span_out(&c, fds[i], e) : part_out(&c, fds[i], left, e);
		if (i > 0)
			close(fds[i]);
	}
	if (rc == 0)
		rc = flush(&c, e);
	if (rc == 0 && q->follow && n)
		rc = follow(&c, &fds[0], conn, e);
	if (n)
		close(fds[0]);
	buf_release(&c.pending);
	free(c.line);
	return rc;
}

/* Docker's clients fail with the text of a frame of stream 3. */
static void tell_failure(const struct logs_query *q, int out, const struct err *e)
{
	auto_buf b = BUF_INIT(2 * ERR_MSG_MAX);

	if (!q->tty) {
		buf_be32(&b, 3 << 24);
		buf_be32(&b, (uint32_t)strlen(e->msg) + 1);
	}
	buf_printf(&b, "%s\n", e->msg);
	fd_write_all(out, b.p, b.n);
}

static _Noreturn void reader_main(struct runtime *rt, struct str account, int dir, const struct logs_query *q, int conn, int out)
{
	static const char *const calls[] = { "@base", "openat2", "newfstatat", NULL };
	auto_arena a = ARENA_INIT;
	struct err e = { 0 };
	/* Still the owner of the files, which rotation makes anew, but of no others, and without a single capability. */
	const struct sandbox box = { .root = arena_printf(&a, "/proc/self/fd/%d", dir).p, .syscalls = calls };
	int news = q->follow ? logs_news(box.root) : -1;

	if (errand_begin(&rt->cgroups, account, "triton-logs", (int[]){ out, conn, dir, news }, 4, &e) || sandbox_enter(&box, &e) ||
	    logs_copy(dir, q, conn, out, news, &e)) {
		tell_failure(q, q->undecoded ? -1 : out, &e); /* It would be taken for a part of the file. */
		if (q->tty)                           /* there it looks like a line of the log */
			_exit(1);
	} else if (q->then) {
		shim_send(conn, &(struct shim_call){ .op = SHIM_ATTACH, .attach = *q->then }, out, &e); /* it ended meanwhile: so does the stream */
	}
	if (q->has_token && read(out, &(char){ 0 }, 1) != 1)
		_exit(1);
	_exit(0);
}

pid_t logs_serve(struct runtime *rt, struct str account, struct str id, const struct logs_query *q, int conn, int out, struct err *e)
{
	auto_fd dir = runtime_logs_hold(rt, id, e);   /* not in the child: the container may be removed before that runs */
	pid_t pid;

	if (dir < 0)
		return e->code == ENOENT ? 0 : -1;
	pid = fork();
	if (pid == 0)
		reader_main(rt, account, dir, q, conn, out);
	return pid < 0 ? err_sys(e, "fork") : pid;
}
