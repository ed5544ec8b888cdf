/* This node's answer to a barrier (model/barrier.h). It only reads, and starts no work. */
#ifndef NODE_BUSY_H
#define NODE_BUSY_H

#include "node/node.h"

int op_busy(struct ipc_req *r, void *in, struct err *e);

#endif
