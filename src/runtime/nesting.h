/* A container with the grant nesting administers its own user namespace, so that it can run a
 * container runtime. Its root file system and its seccomp filter are made for that. It also gets a
 * subtree of cgroups (os/cgroup/delegate.h). docs/internals/internals.md says what keeps it in. */
#ifndef RUNTIME_NESTING_H
#define RUNTIME_NESTING_H

#include "runtime/runtime.h"

void nesting_spec(struct arena *a, struct runtime_spec *s); /* after its devices are filled in */

/* In init, once its root is complete but for the files of procview.h. */
int nesting_enter(struct err *e);

#endif
