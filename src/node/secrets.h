/* The secrets and configs of a task, as mounts. The node role passes them on sealed; the child that
 * starts the container opens them (runtime/secrets.h). */
#ifndef NODE_SECRETS_H
#define NODE_SECRETS_H

#include "node/node.h"

/* For spec_make(): without their bytes. */
void secret_mounts_add(struct arena *a, const struct container *c, struct runtime_spec *s);
/* For a start. ENOENT: one has been removed. */
int secret_mounts_fill(const struct node_role *n, struct view_txn *t, struct arena *a,
                       const struct container *c, struct runtime_spec *s, struct err *e);

/* A child opens it, so that this process never has the key. The caller wipes `plain`. */
int secret_unseal(const struct node_role *n, struct arena *a, struct str sealed, struct str *plain,
                  struct err *e);

#endif
