/* The node role's way to `triton init`, on a machine that boots from the stick. */
#ifndef NODE_SYSTEM_H
#define NODE_SYSTEM_H

#include "node/node.h"

int op_system(struct ipc_req *r, void *in, struct err *e);

/* The record format to announce. A system on trial announces that of the system it would fall back
 * to, which could not start once the data center had moved on. */
int64_t system_records(const char *run_path);

#endif
