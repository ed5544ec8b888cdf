/* The only task of a project's service keeps what it has written outside its mounts, as Compose's
 * container does. So it leaves a node as a plain container does (store/container/vacate.h), and the
 * planner does not replace it. While its account is suspended it is dormant, but is not retired, so
 * that the same container can start again. */
#ifndef STORE_TASK_FILES_H
#define STORE_TASK_FILES_H

#include "model/container/container.h"
#include "store/state_walk.h"

/* Whether it is such a task, and no deploy is about to replace it. */
bool task_keeps_files(struct object_tree state, const struct container *ct);
/* Whether it also has no volume that holds it on its node, and with which it would move. */
bool task_moves_alone(struct object_tree state, const struct container *ct);

#endif
