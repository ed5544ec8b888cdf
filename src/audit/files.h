/* The files of a node's audit log: DATA/audit/LOG.NUMBER.log. A log is a run of numbers, of which
 * only the highest is written. serve creates and deletes the files; the api role, which can open
 * none, appends through descriptors from serve. All of it blocks on the disk. */
#ifndef AUDIT_FILES_H
#define AUDIT_FILES_H

#include "base/arena.h"
#include "base/err.h"

#define AUDIT_DIR        "audit"
#define AUDIT_FILE_BYTES (8 << 20)

/* Apart, so that neither a flood of refusals nor a busy bucket pushes out the changes. */
enum audit_log { AUDIT_CHANGES, AUDIT_OBJECTS, AUDIT_REFUSALS, AUDIT_LOGS };

struct audit_range {
	int64_t first, last; /* both 0: there is no file */
};

int audit_range(int dir, enum audit_log log, struct audit_range *out, struct err *e);
int audit_file_open(int dir, enum audit_log log, int64_t number, struct err *e); /* to read */

/* The newest file, to append. If it is full, that is a new one, and the oldest goes. */
int audit_file_append(int dir, enum audit_log log, struct err *e);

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

#endif
