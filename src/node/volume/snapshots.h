/* The snapshots of instances. */
#ifndef NODE_SNAPSHOTS_H
#define NODE_SNAPSHOTS_H

#include "model/container/instance.h"
#include "node/node.h"

int op_snapshot(struct ipc_req *r, void *in, struct err *e);

/* The container must not start yet. A scan follows when its workers are done. */
bool snapshots_busy(struct str id);

#endif
