/* A cgroup v2 subtree that a container manages (admin-guide/cgroup-v2, "Delegation"). On a machine
 * with cgroup v1 it lies in the unified hierarchy, which has no controllers. */
#ifndef OS_CGROUP_DELEGATE_H
#define OS_CGROUP_DELEGATE_H

#include "os/cgroup/cgroup.h"

/* Moves `pid` into a new child of the group `name`, owned by `owner`. The limits stay in the
 * parent, out of its reach, and it gets no controllers. ENOTSUP unless cgroups_can_delegate(). */
int cgroup_delegate(struct cgroups *g, const char *name, pid_t pid, uid_t owner, struct err *e);

/* Then hands the controllers down to that child. No process may stay above a group that has
 * controllers, so its only ones, `init` and `agent` (0: the caller), move into a leaf below it. */
int cgroup_delegate_controllers(struct cgroups *g, const char *name, pid_t init, pid_t agent,
                                struct err *e);

#endif
