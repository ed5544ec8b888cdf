/* A cgroup v2 subtree that a container's own init manages (admin-guide/cgroup-v2, "Delegation"). */
#ifndef OS_CGROUP_DELEGATE_H
#define OS_CGROUP_DELEGATE_H

#include "os/cgroup/cgroup.h"

/* Moves `pid` into a new child of the group `name`, owned by `owner`. The limits stay in the
 * parent, out of its reach, and it gets no controllers. Does nothing with cgroup v1. */
int cgroup_delegate(struct cgroups *g, const char *name, pid_t pid, uid_t owner, struct err *e);

#endif
