/* A part of a request that runs in a thread of its own. It gets a copy of the request with its own
 * arena and, in place of the connection, a socket that hangs up when the task is cancelled. So
 * every operation that watches for the client's leaving works unchanged. A task writes no reply. */
#ifndef DOCKER_BUILDER_TASK_H
#define DOCKER_BUILDER_TASK_H

#include "api/api.h"

#include <pthread.h>

struct task {
	struct req r;
	int peer; /* of r.conn's socket */
};

int task_init(struct task *t, const struct req *of, struct err *e); /* `of` outlives it */
void task_cancel(struct task *t);                                   /* from any thread */
void task_release(struct task *t); /* also after task_init() failed */

/* A thread whose memory and work count for the caller of `r`. Errors: EAGAIN. */
int task_thread(pthread_t *thread, struct req *r, void (*run)(void *), void *arg, struct err *e);

#endif
