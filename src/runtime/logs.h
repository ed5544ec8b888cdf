/* Reading a container's json-file log and writing what Docker's `logs` answers. Log text comes from outside: it is read in a
 * forked child (logs_serve) that has their directory as its root, and no capability. */
#ifndef RUNTIME_LOGS_H
#define RUNTIME_LOGS_H

#include "model/service/task_log.h"
#include "runtime/jsonlog.h"
#include "runtime/runtime.h"

#define LOGS_LINE_BYTES (JSONLOG_LINE_MAX * 6 + 256)  /* of a line in the file */

struct logs_query {
	bool    follow, stdout_, stderr_, timestamps, details, tty; /* tty: raw, no frames */
	int64_t since_ns, until_ns;                   /* 0: open */
	int64_t tail;                                 /* lines; -1 all */
	struct log_span from;                         /* nothing before that, if its file is there */
	bool    undecoded;                            /* only that span, as it is in the file */
	bool    whole_lines;                          /* only the first piece of a long line gets the time and the details */
	bool    has_token;                            /* a byte waits in `out`, and is read at the end. Without that, the peer reads ECONNRESET */
	struct str details_text;                      /* "a=b,c=d", put before each line with `details` */
	const struct attach_opts *then;               /* attach `out` to the container after it; NULL does not */
};

/* Forks a child that drops its rights and writes to `out` until the end (follow: until the container is not running any more; `conn` is
 * a watching shim connection or -1; with `then` one that does not watch), also when the container is removed meanwhile. Both descriptors
 * stay the caller's. Returns the child; 0 when the container has never run and there is nothing to write; -1. */
pid_t logs_serve(struct runtime *rt, struct str account, struct str id, const struct logs_query *q, int conn, int out, struct err *e);
/* Its work, on the files in `dir`. `news` (-1: it looks again and again) is of logs_news(), which tells when the log grows or another file takes its name. */
int logs_copy(int dir, const struct logs_query *q, int conn, int out, int news, struct err *e);
int logs_news(const char *dir);

/* Finds the next lines at or after `from`. It only looks for line feeds, so the node role calls it, and a quiet log costs no process. */
struct log_span logs_find(int dir, struct log_span from);
size_t logs_stamp(int64_t ns, char out[48]);          /* a time as it stands before a line, with the blank; returns its length */

/* One line of the file, {"log":"...","stream":"stdout","time":"..."}. `text` is decoded in place into `line`. */
struct logs_line { struct str text; bool is_stderr; int64_t time_ns; };
bool logs_parse(char *line, size_t n, struct logs_line *out);

#endif
