/* OP_SYNC: starts the worker that serves one session of `triton sync` on a volume. */
#ifndef NODE_VOLUME_SYNC_H
#define NODE_VOLUME_SYNC_H

#include "ipc/op.h"

int op_sync(struct ipc_req *r, void *in, struct err *e);

struct node_role;
struct volume_call;
/* The files of a volume for a worker that writes to them. EAGAIN: it is elsewhere, or held. */
int node_volume_open(struct node_role *n, struct arena *a, const struct volume_call *q,
                     struct err *e);

#endif
