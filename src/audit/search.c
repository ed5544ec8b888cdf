#include "audit/search.h"

#include "audit/files.h"
#include "base/clock.h"
#include "os/fd.h"

#include <errno.h>
#include <sys/stat.h>

#define WINDOW   (64 << 10)
#define SEND_MIN (16 << 10)

/* Reads one log backwards. */
struct reader {
	int dir, fd;
	enum audit_log log;
	struct audit_range left; /* files that were not opened yet */
	char *window;
	off_t start;   /* of the window in the file */
	size_t unread; /* bytes at the beginning of the window */
	struct buf line;
	int64_t time_ns; /* of `line`; 0: the log has no more */
};

/* 1, or 0 when no file is left. */
static int open_older(struct reader *r, int64_t since_ns, struct err *e)
{
	struct stat st;

	for (; r->left.last >= AUDIT_KEPT; r->left.last--) {
		if (r->left.last < r->left.first)
			r->left.last = AUDIT_KEPT;
		fd_close(&r->fd);
		r->fd = audit_file_open(r->dir, r->log, r->left.last, e);
		if (r->fd < 0 && e->code == ENOENT)
			continue;
		if (r->fd < 0)
			return -1;
		if (fstat(r->fd, &st))
			return err_sys(e, "read the audit log");
		if (st.st_mtime + 1 < since_ns / NS_PER_SECOND)
			continue;
		r->start = st.st_size;
		r->left.last--;
		return 1;
	}
	return 0;
}

/* Moves the window back, so that it ends with what is unread. More than a line of that is garbage.
 */
static int slide(struct reader *r, struct err *e)
{
	off_t end = r->start + (off_t)(r->unread > AUDIT_LINE_MAX ? 0 : r->unread);
	ssize_t got;

	r->start = end > WINDOW ? end - WINDOW : 0;
	got = pread(r->fd, r->window, (size_t)(end - r->start), r->start);
	if (got < 0)
		return err_sys(e, "read the audit log");
	r->unread = (size_t)got;
	return 0;
}

/* 1, or 0 at the beginning of the log. */
static int previous_line(struct reader *r, int64_t since_ns, struct str *line, struct err *e)
{
	for (;;) {
		const char *newline = r->unread ? memrchr(r->window, '\n', r->unread) : NULL;
		size_t at = newline ? (size_t)(newline - r->window) : 0;
		int rc;

		if (newline || (r->unread && !r->start)) {
			*line = str_drop(str_make(r->window, r->unread), newline ? at + 1 : 0);
			r->unread = at;
			return 1;
		}
		if (!r->start && (rc = open_older(r, since_ns, e)) <= 0)
			return rc;
		if (slide(r, e))
			return -1;
	}
}

static int advance(struct reader *r, const struct audit_query *q, struct err *e)
{
	struct str line;
	int rc;

	while ((rc = previous_line(r, q->since_ns, &line, e)) > 0)
		if (audit_time_of(line, &r->time_ns) && r->time_ns > 0 &&
		    r->time_ns >= q->since_ns && (!q->until_ns || r->time_ns < q->until_ns) &&
		    audit_select(q, line, &r->line))
			return 0;
	r->time_ns = 0;
	return rc;
}

static int send_all(int out, struct buf *pending, struct err *e)
{
	if (fd_write_all(out, pending->p, pending->n))
		return err_sys(e, "send the audit log");
	pending->n = 0;
	return 0;
}

static int merge(struct reader *all, const struct audit_query *q, int out, struct err *e)
{
	auto_buf pending = BUF_INIT(SEND_MIN + AUDIT_LINE_MAX);

	for (struct reader *r = all; r < all + AUDIT_LOGS; r++)
		if (audit_range(r->dir, r->log, &r->left, e) || advance(r, q, e))
			return -1;
	for (int64_t n = 0; n != q->limit; n++) {
		struct reader *newest = all;

		for (struct reader *r = all; r < all + AUDIT_LOGS; r++)
			if (r->time_ns > newest->time_ns)
				newest = r;
		if (!newest->time_ns)
			break;
		buf_str(&pending, buf_as_str(&newest->line));
		if ((pending.n >= SEND_MIN && send_all(out, &pending, e)) || advance(newest, q, e))
			return -1;
	}
	buf_char(&pending, '\n');
	return send_all(out, &pending, e);
}

int audit_search(int dir, const struct audit_query *q, int out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct reader all[AUDIT_LOGS];
	int rc;

	for (enum audit_log log = 0; log < AUDIT_LOGS; log++)
		all[log] = (struct reader){
			.dir = dir, .fd = -1, .log = log, .window = arena_alloc(&a, WINDOW)
		};
	rc = merge(all, q, out, e);
	for (struct reader *r = all; r < all + AUDIT_LOGS; r++) {
		fd_close(&r->fd);
		buf_release(&r->line);
	}
	return rc;
}
