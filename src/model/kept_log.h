/* The logs of services in the object store (docs/logs.md). Plain data; nothing blocks.
 *
 *     log/account/<login>                        struct kept_log
 *     log/segment/<login>/<end, 20 digits>       struct log_segment
 *     log/cursor/<login>/<service>/<task>        struct task_cursor, for as long as the task's
 * record log/due/<login>/<service>/<task>           since when (ns) its removal waits for its log
 *
 * All that an account's tasks write is one stream of parts that only grows at its end. Segments
 * hold the stream in blobs that have no name, so no quota, bill or object API sees them. One
 * command appends parts and moves their tasks' cursors, so each line is kept exactly once. */
#ifndef MODEL_KEPT_LOG_H
#define MODEL_KEPT_LOG_H

#include "codec/log_lines.h"
#include "codec/source.h"
#include "model/op.h"

#define KEY_KEPT_LOG    "log/account"
#define KEY_LOG_SEGMENT "log/segment"
#define KEY_LOG_CURSOR  "log/cursor"
#define KEY_LOG_DUE     "log/due"

#define KEPT_LOG_DAYS         7
#define KEPT_LOG_SIZE_DEFAULT (INT64_C(1) << 30)
#define KEPT_LOG_SIZE_MAX     (INT64_C(10) << 30) /* that an account may set; operators set any */
#define LOG_DROPS_MAX         256                 /* segments in one command */

struct kept_log {
	int64_t size;  /* the most bytes to keep, compressed and of one copy; 0: none */
	int64_t bytes; /* that are kept */
	int64_t end;   /* of the stream */
	struct str unknown;
};

struct log_segment {
	int64_t start, end; /* in the stream */
	struct str blob;
	struct field_time began, written;
	int64_t newest_ns; /* of its lines, by the clocks of their nodes */
	struct strs services;
	struct str unknown;
};

/* A place in a container's rotating log files. A file is known by a hash of its first line, which
 * survives renames and moves to other nodes. */
struct log_position {
	int64_t file, offset; /* file 0: before the oldest */
};

struct task_cursor {
	int64_t origin; /* the first file */
	struct log_position next;
	int64_t lines;    /* that were ever kept */
	int64_t from, to; /* its parts lie in this range of the stream */
	bool complete;    /* the task has ended, and nothing is left */
};

/* In a stream, a part is its length as 32 bits in network order, and then its record. */
struct log_part {
	int64_t lines, newest_ns;
	struct str packed;
	struct log_position next; /* these two come from the node, and are not stored */
	bool last;
	struct str service, task, node; /* these are added by the collector */
	int64_t slot;
};

void log_part_add(struct buf *stream, const struct log_part *part);
/* Returns the bytes that it took, 0 at the end, or -1. `room` is scratch memory. */
ssize_t log_part_read(struct arena *a, struct source from, struct buf *room, struct log_part *out,
                      struct err *e);
#define LOG_PART_MAX (LOG_PACKED_MAX + 1024)

struct str log_segment_key(struct arena *a, struct str login, int64_t end);

/* OP_LOGS_FROM */
struct logs_from_call {
	struct logs_call logs;
	struct log_position from;
	bool strict; /* ESTALE if that place was rotated away; otherwise a line says so */
	bool pack;   /* parts instead of frames, and no descriptor if there is nothing new */
};

struct log_progress {
	struct str service, task;
	int64_t lines_before;
	struct task_cursor cursor;
};

/* CMD_LOG_KEEP. Each also drops what has expired. The first says that logs are collected. */
struct log_keep {
	struct str account;
	struct {
		struct log_progress *v;
		size_t n;
	} tasks;
	int64_t added, newest_ns; /* bytes of new parts */
	int64_t base;             /* the end of the segment that the blob repeats first, or 0 */
	struct str blob;
	struct strs holders;
	int64_t sealed;   /* as in struct object_change */
	struct strs drop; /* keys of segments whose blobs are lost */
	bool crowded;     /* the disks are nearly full, so a quarter goes */
};

extern const struct field kept_log_fields[], log_segment_fields[], task_cursor_fields[],
	logs_from_call_fields[], log_keep_fields[];

#endif
