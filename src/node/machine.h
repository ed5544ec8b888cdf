/* The node role's care for the machine as a whole: its certificates, its system image and its
 * shutdown. */
#ifndef NODE_MACHINE_H
#define NODE_MACHINE_H

#include "node/node.h"

/* --- authority.c --- */

int authority_open(const struct node_role *n, struct err *e); /* reads the certificates */
void authority_describe(struct node *self);
void authority_look(struct node_role *n); /* after each change of the state */

/* Then records may be sealed for a key that this manager is about to get. */
bool authority_is_behind(struct view_txn *t);

int op_sealed_renew(struct ipc_req *r, void *in, struct err *e);

/* --- system.c --- */

int op_system(struct ipc_req *r, void *in, struct err *e);

/* The record format to announce. A system on trial announces that of the system it would fall back
 * to, which could not start once the data center had moved on. */
int64_t system_records(const char *run_path);

/* --- shutdown.c --- */

/* Hands over what it can, stops the rest, removes the networks, and then sends OP_READY to serve.
 */
void shutdown_begin(struct node_role *n);
bool shutdown_has_begun(void);
void shutdown_advance(struct node_role *n); /* after each scan */

/* --- interrupted.c --- */

void interrupted_load(struct node_role *n);
void interrupted_record(struct node_role *n); /* adds all that run or start */
bool interrupted_has(struct str id);
void interrupted_forget(struct str id);      /* it starts again */
void interrupted_sweep(struct node_role *n); /* drops the list when all exits are recorded */

#endif
