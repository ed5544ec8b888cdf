/* Copying a task's log to the object store (api/service/kept_logs.h). */
#ifndef MODEL_TASK_LOG_H
#define MODEL_TASK_LOG_H

#include "codec/field.h"

#define LOG_SPAN_MAX (8 << 20) /* bytes */

/* Whole lines in one of a container's log files. A file is known by a hash of its first line, which
 * a rotation, a move to another node and a step of the clock all leave as it is. */
struct log_span {
	int64_t file; /* 0: the oldest */
	int64_t offset, bytes;
	bool gap;  /* the file that was asked for is gone */
	bool more; /* further lines follow */
};

struct task_log_keep {
	struct str service, task;
	struct log_span from, to;
	int64_t objects;
	struct str put; /* the payload of CMD_OBJECT_PUT; empty: the log is complete */
};

/* CMD_TASK_LOG_ERROR */
struct task_log_error {
	struct str service, task;
	struct str error; /* empty: nothing is wrong any more */
};

extern const struct field log_span_fields[], task_log_keep_fields[], task_log_error_fields[];

#endif
