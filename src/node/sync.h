/* OP_SYNC: starts the worker that serves one session of `triton sync` on a volume. */
#ifndef NODE_SYNC_H
#define NODE_SYNC_H

#include "ipc/op.h"

int op_sync(struct ipc_req *r, void *in, struct err *e);

#endif
