/* The rules by which a service of `triton deploy` behaves as Compose's container does. They hold
 * where `compose` is set in the spec; every other service has Swarm's. Pure.
 *
 *   1. When its process ends, the same container starts again. Only a new version that is still on
 *      trial fails instead, so that the update can go back.
 *   2. A health check that fails keeps a task out of the rotation, and fails a trial. It restarts
 *      only a container that has passed it since its start, and never that of a job. A check that
 *      only the image has counts once any task has passed it. A trial goes on while its task has
 *      yet to listen and still prints or writes, since it may be migrating its data.
 *   3. Without a check, a task is ready when it listens where its predecessor did. A predecessor
 *      that listens nowhere stops first.
 *   4. While no task is in rotation, the service's address leads to those that start. During a
 *      pause it holds new connections instead, until the new task listens. A task that is
 *      withdrawn stays reachable while its withdrawn dependents stop.
 *
 * The planner's part is declared in rollout_private.h. */
#ifndef SCHED_COMPOSE_H
#define SCHED_COMPOSE_H

#include "model/project/compose_rules.h"
#include "sched/rollout.h"

bool compose_has_rule(const struct service_spec *spec, const char *rule);

struct task_exit {
	const struct service *service;
	struct tasks tasks;      /* of that service */
	struct tasks neighbours; /* of the project's other services; needed only in an update */
	int64_t status, now_ns;
	struct crashes crashes; /* with this one */
	int64_t backoff_ms;     /* Docker's */
};

/* The process of `t` has ended. Returns after how many milliseconds its container starts again, or
 * -1 if the task ends. The caller saves `t`. */
int64_t compose_exit(const struct task_exit *x, struct task *t);

/* Whether its container has ended again and again of late, and has not outlived that yet. */
bool compose_is_in_crash_loop(const struct task *t, int64_t now_ns);

#endif
