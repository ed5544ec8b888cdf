/* From a container's record to what the runtime is told. */
#ifndef NODE_SPEC_H
#define NODE_SPEC_H

#include "node/node.h"

void spec_make(struct arena *a, const struct container *c, struct runtime_spec *s);
/* For a start: what of other containers is shared. They must run. After spec_make. */
int spec_join(struct node_role *n, struct view_txn *t, struct arena *a, const struct container *c, struct runtime_spec *s, struct err *e);
bool spec_join_later(struct node_role *n, struct view_txn *t, const struct container *c); /* they start again by themselves, as this one does */
uint64_t spec_caps(const struct container *c);
bool spec_seccomp(const struct container *c);
bool spec_no_new_privs(const struct host_config *h);
void spec_limits(struct arena *a, const struct container *c, struct runtime_spec *s); /* only what its control group is told */
struct strs spec_env(struct arena *a, const struct container *c);

#endif
