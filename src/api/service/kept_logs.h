/* The logs of services, kept as ordinary objects of their account (docs/applications/logs.md):
 *
 *     /LOGIN/reports/logs/SERVICE.SERVICE_ID/CREATED.SLOT.TASK_ID.NUMBER.json.gz
 *
 * An object is a piece of the task's json-file log. The account can write there too, so neither
 * bytes nor headers are trusted. All calls block, except for the scanner. */
#ifndef API_SERVICE_KEPT_LOGS_H
#define API_SERVICE_KEPT_LOGS_H

#include "api/background.h"
#include "api/object/objects.h"
#include "model/service/service.h"
#include "runtime/logs.h"

#define LOG_ROOT "/%.*s/reports/logs"
#define LOG_GAP  "triton: lines may be missing here\n"

struct log_object {
	const struct object *object;
	struct str path;
	struct task task; /* only id, slot and node */
	int64_t lines;
	struct log_span next; /* where the node's log goes on */
};

background_scan_fn kept_logs_scan;

/* The bytes that the caller's account keeps. It can set them in a header of the directory. */
int64_t kept_logs_size(struct req *r, struct limits limits);
/* Deletes what is too old or too much. Its argument is the caller's login. */
background_fn kept_logs_expire;

/* Sends OP_LOGS to the task's node. `fd` may stay as it is if there is nothing to read. */
int task_log_open(struct req *r, const struct task *t, struct logs_call call, int *fd,
                  struct log_span *span, struct err *e);

/* What the paths of the task's objects begin with; with `t` NULL, those of all tasks. */
struct str log_path_prefix(struct arena *a, const struct service *s, const struct task *t);
bool log_object_parse(const struct object *obj, struct log_object *out); /* false: it is none */

/* Calls `fn` for the objects whose paths begin with `prefix`, in order and in constant memory. */
typedef int log_object_fn(void *ctx, const struct log_object *l, struct err *e);
int log_objects_walk(struct api *api, struct str prefix, log_object_fn *fn, void *ctx,
                     struct err *e);

struct log_reader {
	struct req *r;
	const struct service *service;
	struct logs_call call; /* which lines */
	/* Takes each kept line, and remarks, which have no time. Its error ends the reading. */
	int (*emit)(struct log_reader *self, const struct task *t, struct logs_line l,
	            struct err *e);
	void *to;
};

/* Emits the kept lines that the task's node lacks, and sets `fd` to the stream of the others, if
 * there are any. What cannot be read is replaced by a remark. */
int task_log_read(struct log_reader *reader, const struct task *t, int *fd, struct err *e);
/* Emits the lines of the tasks that are not `listed`, or `only` of that one. They share a tail. */
int former_logs_read(struct log_reader *reader, const struct tasks *listed, struct str only,
                     struct err *e);

/* If the message names a task that failed an update, and the caller may read logs, this appends the
 * task's last lines. */
struct str update_message_quote(struct req *r, const struct service *s, struct str message);

#endif
