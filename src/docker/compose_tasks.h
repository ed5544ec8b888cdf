/* What Compose, or a tool that was written for its containers, may do to a deployed project. */
#ifndef DOCKER_COMPOSE_TASKS_H
#define DOCKER_COMPOSE_TASKS_H

#include "docker/docker.h"

/* For inspect: shows a task to Compose as in its lists. */
int compose_task_show(struct req *r, struct view_txn *t, struct container *c, struct err *e);

/* EBUSY, with the command to type. A stop would only make the service start another task. */
int compose_task_refuse_stop(struct req *r, const struct container *c, struct err *e);
/* The same for a signal after which Docker would leave the container stopped. */
int compose_task_refuse_kill(struct req *r, const struct container *c, int64_t signal,
                             struct err *e);
/* The same for the start of a task that has ended. */
int compose_task_refuse_start(struct req *r, const struct container *c, struct err *e);

/* Whether it is a migration or the like, which `docker compose restart` leaves as it is. */
bool compose_task_is_done(struct req *r, const struct container *c);

#endif
