#include "runtime/jsonlog.h"
#include "base/clock.h"
#include "codec/hex.h"
#include "model/container/container.h"
#include "os/fd.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#define OUT_MAX (512 << 10)
#define LIMIT_FILE  "limit"                           /* beside the log: the bytes that all its files may have, in decimal */
#define CHECK_BYTES (512 << 10)                       /* between looks at it */

/* 0: as it is. Else the letter after the backslash, or 'u'. What Docker's encoder escapes, ours does too. */
static const char escapes[256] = {
	['"'] = '"', ['\\'] = '\\', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't', ['<'] = 'u', ['>'] = 'u', ['&'] = 'u',
	[0] = 'u', [1] = 'u', [2] = 'u', [3] = 'u', [4] = 'u', [5] = 'u', [6] = 'u', [7] = 'u', [8] = 'u', [11] = 'u', [12] = 'u',
	[14] = 'u', [15] = 'u', [16] = 'u', [17] = 'u', [18] = 'u', [19] = 'u', [20] = 'u', [21] = 'u', [22] = 'u', [23] = 'u',
	[24] = 'u', [25] = 'u', [26] = 'u', [27] = 'u', [28] = 'u', [29] = 'u', [30] = 'u', [31] = 'u', [127] = 'u',
	[128 ... 255] = 'x',
};

/* Length of the UTF-8 sequence at p (RFC 3629), 0 when it is none. */
static size_t utf8_len(const unsigned char *p, size_t n)
{
	size_t len = p[0] >= 0xc2 && p[0] <= 0xdf ? 2 : (p[0] & 0xf0) == 0xe0 ? 3 : p[0] >= 0xf0 && p[0] <= 0xf4 ? 4 : 0;

	if (len == 0 || len > n)
		return 0;
	for (size_t i = 1; i < len; i++)
		if ((p[i] & 0xc0) != 0x80)
			return 0;
	if ((p[0] == 0xe0 && p[1] < 0xa0) || (p[0] == 0xed && p[1] > 0x9f) || (p[0] == 0xf0 && p[1] < 0x90) ||
	    (p[0] == 0xf4 && p[1] > 0x8f))
		return 0;
	return len;
}

/* Is none of these eight bytes in `escapes`? They are compared side by side: a subtraction borrows into the highest bit of what was
 * smaller, or zero. `"` and `&` differ in one bit, so do `<` and `>`; DEL and all above it pass 0x7f when one is added. */
static bool is_plain(const char *p)
{
	const uint64_t ones = 0x0101010101010101;
	uint64_t w, quote, angle, back;

	memcpy(&w, p, 8);
	quote = (w | ones * 4) ^ ones * '&';
	angle = (w | ones * 2) ^ ones * '>';
	back = w ^ ones * '\\';
	return (((w - ones * ' ') | (quote - ones) | (angle - ones) | (back - ones) | (w + ones) | w) & ones << 7) == 0;
}

static void add_escaped(struct buf *b, const char *p, size_t n)
{
	char u[6] = { '\\', 'u', '0', '0' };
	size_t start = 0, i = 0;

	while (i < n) {
		unsigned char c;
		char kind;
		size_t len;

		while (n - i >= 8 && is_plain(p + i))
			i += 8;
		if (i == n)
			break;
		c = (unsigned char)p[i];
		kind = escapes[c];
		if (kind == 0) {
			i++;
			continue;
		}
		if (kind == 'x' && (len = utf8_len((const unsigned char *)p + i, n - i))) {
			i += len;
			continue;
		}
		buf_add(b, p + start, i - start);
		if (kind == 'x')
			buf_add(b, "\\ufffd", 6);
		else if (kind == 'u') {
			hex_write(u + 4, &c, 1);
			buf_add(b, u, sizeof(u));
		} else
			buf_add(b, (char[2]){ '\\', kind }, 2);
		start = ++i;
	}
	buf_add(b, p + start, n - start);
}

void jsonlog_line(struct buf *b, const char *p, size_t n, int stream, const char *time)
{
	buf_add(b, "{\"log\":\"", 8);
	add_escaped(b, p, n);
	buf_puts(b, stream ? "\",\"stream\":\"stderr\",\"time\":\"" : "\",\"stream\":\"stdout\",\"time\":\"");
	buf_puts(b, time);
	buf_add(b, "\"}\n", 3);
}

/* Does it end in the middle of a line? The power went, or the disk was full when the run before this one ended. */
static bool is_torn(int fd, int64_t size)
{
	char last;

	return size > 0 && pread(fd, &last, 1, size - 1) == 1 && last != '\n';
}

int jsonlog_open(struct jsonlog *l, int dir, int64_t max_size, int max_file, struct err *e)
{
	struct stat st;

	*l = (struct jsonlog){ .dir = dir, .max_size = max_size, .max_file = max_file > 0 ? max_file : 1,
		.partial = { BUF_INIT(JSONLOG_LINE_MAX), BUF_INIT(JSONLOG_LINE_MAX) }, .out = BUF_INIT(OUT_MAX) };
	l->fd = path_open(dir, "log", O_RDWR | O_CREAT | O_APPEND, 0600, e);
	if (l->fd < 0)
		return -1;
	if (fstat(l->fd, &st) == 0)
		l->size = st.st_size;
	l->torn = is_torn(l->fd, l->size);
	return 0;
}

static void rotate(struct jsonlog *l)
{
	char from[32], to[32];
	struct stat st;
	int fd;

	if (l->max_file <= 1) {
		if (ftruncate(l->fd, 0) == 0)
			l->size = 0;
		return;
	}
	/* Is there one? Else it was renamed the last time, when no new one could be made: the older ones must not go for that. */
	for (int i = fstatat(l->dir, "log", &st, AT_SYMLINK_NOFOLLOW) ? 0 : l->max_file - 1; i >= 1; i--) {
		snprintf(to, sizeof to, "log.%d", i);
		snprintf(from, sizeof from, i == 1 ? "log" : "log.%d", i - 1);
		renameat(l->dir, from, l->dir, to);
	}
	fd = path_open(l->dir, "log", O_WRONLY | O_CREAT | O_APPEND, 0600, NULL);
	if (fd < 0)
		return;                               /* goes on in the renamed file; tried again with the next line */
	close(l->fd);
	l->fd = fd;
	l->size = 0;
}

/* Returns their number, with the current one. */
static int files_measure(int dir, int64_t *bytes)
{
	char name[32] = "log";
	struct stat st;
	int n = 0;

	for (*bytes = 0; fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0; snprintf(name, sizeof name, "log.%d", ++n))
		*bytes += st.st_size;
	return n;
}

int64_t jsonlog_bytes(int dir)
{
	int64_t bytes;

	files_measure(dir, &bytes);
	return bytes;
}

static bool limit_read(int dir, int64_t *limit)
{
	auto_arena a = ARENA_INIT;
	struct str text;

	return path_read(&a, dir, LIMIT_FILE, 32, &text, NULL) == 0 && str_to_i64(text, limit);
}

void jsonlog_set_room(int dir, int64_t bytes, int64_t room)
{
	char text[32];
	int64_t had;

	if (room >= LOG_TOTAL_MAX)
		unlinkat(dir, LIMIT_FILE, 0);
	else if (!limit_read(dir, &had) || llabs(had - bytes - room) > room / 8 + CHECK_BYTES)
		path_write(dir, LIMIT_FILE, str_make(text, (size_t)snprintf(text, sizeof text, "%lld", (long long)(bytes + room))), 0600, false, NULL);
}

/* The current file is only rotated, so the newest lines stay until the next look. */
static void keep_within_limit(struct jsonlog *l)
{
	int64_t limit, bytes;
	char oldest[32];
	struct stat st;

	l->unchecked = 0;
	if (!limit_read(l->dir, &limit))
		return;
	for (int n = files_measure(l->dir, &bytes); n > 1 && bytes > limit; n--) {
		snprintf(oldest, sizeof oldest, "log.%d", n - 1);
		if (fstatat(l->dir, oldest, &st, AT_SYMLINK_NOFOLLOW) == 0 && unlinkat(l->dir, oldest, 0) == 0)
			bytes -= st.st_size;
	}
	if (bytes > limit || (l->max_file > 1 && l->size > limit / 2))
		rotate(l);
}

static void put_out(struct jsonlog *l)
{
	struct stat st;

	if (l->out.n == 0)
		return;
	if ((l->unchecked += (int64_t)l->out.n) >= CHECK_BYTES)
		keep_within_limit(l);
	if (l->max_size > 0 && l->size > 0 && l->size + (int64_t)l->out.n > l->max_size)
		rotate(l);
	if (l->torn && fd_write_all(l->fd, "\n", 1) == 0)
		l->torn = false;
	if (!l->torn && fd_write_all(l->fd, l->out.p, l->out.n) == 0) {
		l->size += (int64_t)l->out.n;
	} else {
		l->torn = true;
		if (fstat(l->fd, &st) == 0)
			l->size = st.st_size;
	}
	l->out.n = 0;
	l->out.overflow = false;
}

static void add_line(struct jsonlog *l, int stream, const char *p, size_t n, const char *time)
{
	/* At most six bytes for one, and the frame. With rotation each line is weighed alone. */
	if (l->out.n + n * 6 + 128 > OUT_MAX || (l->max_size > 0 && l->size + (int64_t)l->out.n + (int64_t)n + 80 > l->max_size))
		put_out(l);
	jsonlog_line(&l->out, p, n, stream, time);
}

size_t jsonlog_piece_bytes(const char *p)
{
	for (size_t back = 1; back <= JSONLOG_HELD_MAX; back++) {
		unsigned char c = (unsigned char)p[JSONLOG_LINE_MAX - back];
		size_t length = c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : c >= 0xc0 ? 2 : 1;

		if ((c & 0xc0) != 0x80)
			return length > back ? JSONLOG_LINE_MAX - back : JSONLOG_LINE_MAX;
	}
	return JSONLOG_LINE_MAX;
}

void jsonlog_write(struct jsonlog *l, int stream, const char *p, size_t n)
{
	struct buf *part = &l->partial[stream];
	char time[RFC3339_MAX];
	struct str t;

	if (l->fd < 0 || n == 0)
		return;
	t = clock_rfc3339(clock_wall_ns(), time);
	time[t.n] = 0;
	while (n) {
		const char *nl = memchr(p, '\n', n);
		size_t take = nl ? (size_t)(nl - p) + 1 : n;
		size_t room = JSONLOG_LINE_MAX - part->n;

		if (take > room)
			take = room;
		if (part->n == 0 && p[take - 1] == '\n') {
			add_line(l, stream, p, take, time);
		} else {
			buf_add(part, p, take);
			if (part->p[part->n - 1] == '\n' || part->n == JSONLOG_LINE_MAX) {
				size_t whole = part->n == JSONLOG_LINE_MAX ? jsonlog_piece_bytes(part->p) : part->n;

				add_line(l, stream, part->p, whole, time);
				buf_consume(part, whole);
			}
		}
		p += take;
		n -= take;
	}
	put_out(l);
}

void jsonlog_flush(struct jsonlog *l)
{
	char time[RFC3339_MAX];
	struct str t;

	if (l->fd < 0)
		return;
	t = clock_rfc3339(clock_wall_ns(), time);
	time[t.n] = 0;
	for (int s = 0; s < 2; s++) {
		if (l->partial[s].n)
			add_line(l, s, l->partial[s].p, l->partial[s].n, time);
		l->partial[s].n = 0;
	}
	put_out(l);
}

void jsonlog_close(struct jsonlog *l)
{
	jsonlog_flush(l);
	fd_close(&l->fd);
	buf_release(&l->partial[0]);
	buf_release(&l->partial[1]);
	buf_release(&l->out);
}
