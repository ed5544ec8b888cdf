/* The files of a node's audit log: DATA/audit/LOG.NUMBER.log. A log is a run of numbers, of which
 * only the highest is written. serve creates the files; the api role, which can open none, appends
 * through descriptors from serve. The node role moves each account's share of the oldest ones into
 * kept-LOG.log, and deletes them. All of it blocks on the disk. */
#ifndef AUDIT_FILES_H
#define AUDIT_FILES_H

#include "base/arena.h"
#include "base/err.h"

#define AUDIT_DIR        "audit"
#define AUDIT_FILE_BYTES (8 << 20)
#define AUDIT_KEPT       0  /* the number of the kept file */
#define AUDIT_BACKLOG    32 /* files that may wait for the node role */

/* Apart, so that neither a flood of refusals nor a busy bucket pushes out the changes. */
enum audit_log { AUDIT_CHANGES, AUDIT_OBJECTS, AUDIT_REFUSALS, AUDIT_LOGS };

struct audit_range {
	int64_t first, last; /* both 0: there is no file */
};

int audit_range(int dir, enum audit_log log, struct audit_range *out, struct err *e);
int audit_file_open(int dir, enum audit_log log, int64_t number, struct err *e); /* to read */

/* The newest file, to append. If it is full, that is a new one. */
int audit_file_append(int dir, enum audit_log log, struct err *e);

/* The oldest files, if the log has too many. */
bool audit_surplus(int dir, enum audit_log log, struct audit_range *out);
size_t audit_kept_bytes(enum audit_log log); /* at most */

/* Returns a file for audit_thin(). With `is_whole`, the end puts it in the place of the kept file
 * and of `old`, and returns true. */
int audit_kept_begin(int dir, struct err *e);
bool audit_kept_end(int dir, enum audit_log log, struct audit_range old, bool is_whole);

/* --- thin.c --- */

/* Writes the lines of the kept file and of `old` to `out`. If they do not fit, the accounts that
 * have most lose their oldest. */
int audit_thin(int dir, enum audit_log log, struct audit_range old, int out, struct err *e);

/* --- follow.c --- */

struct audit_position {
	int64_t number, offset; /* zeroed: before the oldest file */
};

/* Gets a line without its newline. -1 stops before that line. */
typedef int audit_follow_fn(void *ctx, struct str line, struct err *e);

/* Calls `each` for the complete lines behind *at, about 64 KiB of them at most, and advances *at.
 * Returns 1 if there may be more, 0 at the end, or -1. Blocks on the disk. One thread only. */
int audit_follow(int dir, enum audit_log log, struct audit_position *at, audit_follow_fn *each,
                 void *ctx, struct err *e);
/* The same within one file. */
int audit_read_lines(int fd, struct audit_position *at, audit_follow_fn *each, void *ctx,
                     struct err *e);

#endif
