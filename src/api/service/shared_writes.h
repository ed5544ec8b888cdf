/* Finds tasks on several nodes that write to one `local` volume. In Swarm each node would have a
 * volume of its own, so this is rarely what a stack file means. */
#ifndef API_SERVICE_SHARED_WRITES_H
#define API_SERVICE_SHARED_WRITES_H

#include "model/service.h"
#include "store/view.h"

/* If the task writes over the network to a `local` volume that a task on another node writes to as
 * well, sets `notice` to that cause and its remedies. */
int task_shared_writes(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *notice, struct err *e);

#endif
