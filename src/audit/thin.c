/* Makes a log's next kept file. It reads what clients sent, so root never runs it. */
#include "audit/files.h"

#include "audit/line.h"
#include "base/map_values.h"
#include "base/portion.h"
#include "os/fd.h"

#include <errno.h>

#define WRITE_MIN (64 << 10)

struct thinning {
	struct map held; /* bytes by account */
	size_t level;
	struct buf pending;
	int out;
};

static int weigh(void *ctx, struct str line, struct err *e)
{
	struct thinning *t = ctx;

	(void)e;
	portion_add(&t->held, audit_account_of(line), line.n + 1);
	return 0;
}

static int flush(struct thinning *t, struct err *e)
{
	if (fd_write_all(t->out, t->pending.p, t->pending.n))
		return err_sys(e, "write the lines that are kept");
	t->pending.n = 0;
	return 0;
}

static int keep(void *ctx, struct str line, struct err *e)
{
	struct thinning *t = ctx;

	if (portion_take_above(&t->held, audit_account_of(line), line.n + 1, t->level) ||
	    line.n >= AUDIT_LINE_MAX)
		return 0;
	buf_str(&t->pending, line);
	buf_char(&t->pending, '\n');
	return t->pending.n < WRITE_MIN ? 0 : flush(t, e);
}

static int read_file(int dir, enum audit_log log, int64_t number, audit_follow_fn *each,
                     struct thinning *t, struct err *e)
{
	auto_fd fd = audit_file_open(dir, log, number, e);
	struct audit_position at = { 0 };
	int more = 1;

	if (fd < 0)
		return e->code == ENOENT ? 0 : -1;
	while (more > 0)
		more = audit_read_lines(fd, &at, each, t, e);
	return more;
}

static int read_all(int dir, enum audit_log log, struct audit_range old, audit_follow_fn *each,
                    struct thinning *t, struct err *e)
{
	int rc = read_file(dir, log, AUDIT_KEPT, each, t, e);

	for (int64_t number = old.first; rc == 0 && number <= old.last; number++)
		rc = read_file(dir, log, number, each, t, e);
	return rc;
}

int audit_thin(int dir, enum audit_log log, struct audit_range old, int out, struct err *e)
{
	struct thinning t = { .pending = BUF_INIT(WRITE_MIN + AUDIT_LINE_MAX), .out = out };
	int rc = read_all(dir, log, old, weigh, &t, e);

	t.level = portion_level(&t.held, audit_kept_bytes(log));
	rc = rc ?: read_all(dir, log, old, keep, &t, e) ?: flush(&t, e);
	map_release(&t.held);
	buf_release(&t.pending);
	return rc;
}
