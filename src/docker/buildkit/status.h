/* A build's progress as BuildKit clients draw it. Any thread adds to it without waiting for the
 * client, and one thread takes encoded StatusResponse messages out. */
#ifndef DOCKER_BUILDKIT_STATUS_H
#define DOCKER_BUILDKIT_STATUS_H

#include "codec/field.h"

#include <pthread.h>

struct build_status {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct buf queue;
	bool ended;
};

/* One line of the display. Without a status, its functions do nothing. */
struct vertex {
	struct build_status *status;
	struct str digest, input, name, error;
	struct field_time started, completed;
	bool cached;
	size_t logged;
};

void status_init(struct build_status *s);
void status_release(struct build_status *s);
void status_end(struct build_status *s);
/* Waits briefly, and replaces `out` by the news, which may be none. False after the end. */
bool status_take(struct build_status *s, struct buf *out);

/* `v` is zero, or the step before this one. */
void vertex_begin(struct vertex *v, struct build_status *s, struct arena *a, struct str name);
int vertex_end(struct vertex *v, int rc, const struct err *e); /* returns rc as 0 or -1 */
void vertex_log(struct vertex *v, struct str text);
void vertex_warn(struct vertex *v, struct str text);
/* A line below it, with bytes so far and in all; either may be 0. */
void vertex_progress(struct vertex *v, struct str what, int64_t current, int64_t total, bool done);

#endif
