/* Reads a log forwards while it is written, across its files. */
#include "audit/files.h"

#include "base/fd.h"

#include <errno.h>

#define WINDOW (64 << 10)

int audit_read_lines(int fd, struct audit_position *at, audit_follow_fn *each, void *ctx,
                     struct err *e)
{
	static char window[WINDOW];
	ssize_t got = pread(fd, window, sizeof window, at->offset);
	int64_t before = at->offset;
	struct str rest, line;

	if (got < 0)
		return err_sys(e, "read the audit log");
	rest = str_make(window, (size_t)got);
	while (str_cut(rest, '\n', &line, &rest)) {
		if (each(ctx, line, e))
			return -1;
		at->offset += (int64_t)line.n + 1;
	}
	if (at->offset == before && got == WINDOW) /* no line is that long */
		at->offset += WINDOW;
	if (!got && at->offset > lseek(fd, 0, SEEK_END)) /* somebody replaced the file */
		at->offset = 0;
	return at->offset != before;
}

int audit_follow(int dir, enum audit_log log, struct audit_position *at, audit_follow_fn *each,
                 void *ctx, struct err *e)
{
	struct audit_range range;
	auto_fd fd = -1;
	int rc;

	/* First: a file is complete only if it had a successor before it was read. */
	if (audit_range(dir, log, &range, e))
		return -1;
	if (!range.last)
		return 0;
	if (at->number < range.first || at->number > range.last)
		*at = (struct audit_position){ range.first, 0 };
	fd = audit_file_open(dir, log, at->number, e);
	if (fd < 0 && e->code != ENOENT)
		return -1;
	rc = fd < 0 ? 0 : audit_read_lines(fd, at, each, ctx, e);
	if (rc || at->number == range.last)
		return rc;
	*at = (struct audit_position){ at->number + 1, 0 };
	return 1;
}
