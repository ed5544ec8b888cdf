/* Finds tasks on several nodes that write to one `local` volume. In Swarm each node would have a
 * volume of its own, so this is rarely what a stack file means. */
#ifndef API_SERVICE_SHARED_WRITES_H
#define API_SERVICE_SHARED_WRITES_H

#include "model/service.h"
#include "store/view.h"

#define SHARED_WRITES_REMEDY                                                                 \
	"for a volume on each node, create one with the option scope=node; to share one on " \
	"purpose, give it the driver tritonnfs"

/* Sets `cause` if the task writes over the network to a `local` volume that a task on another node
 * writes to as well. Otherwise it stays as it is. */
int task_shared_writes(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *cause, struct err *e);

#endif
