/* An errand is a child of the node that works for a client: it reads a log, pulls an image, packs, unpacks or counts files. How much that takes is for the client to
 * say, so all errands of one account share a control group beside the containers': the weight of one CPU, a sixteenth of the machine's memory. Neither the node nor
 * another account may ever wait for an errand: its own may keep it from running. */
#ifndef OS_ERRAND_H
#define OS_ERRAND_H

#include "os/cgroup/cgroup.h"

#define ERRANDS_MAX 4096                              /* of one account on one node */

/* First in the child: it gets this name, default signals, no descriptors but `keep`, and enters the group. EAGAIN: there are too many. */
int  errand_begin(const struct cgroups *g, struct str account, const char *name, const int *keep, size_t n, struct err *e);
int  errand_join(const struct cgroups *g, struct str account, struct err *e); /* the last of that alone */
bool errand_is_of(pid_t pid, struct str account);
void errands_sweep(struct cgroups *g, bool end);      /* groups that are empty go; with `end` their errands are killed first */

#endif
