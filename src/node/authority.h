/* The node's certificates, and how it follows a rotation of the CA. */
#ifndef NODE_AUTHORITY_H
#define NODE_AUTHORITY_H

#include "node/node.h"

int authority_open(const struct node_role *n, struct err *e); /* reads the certificates */
void authority_describe(struct node *self);
void authority_look(struct node_role *n); /* after each change of the state */

/* Then records may be sealed for a key that this manager is about to get. */
bool authority_is_behind(struct view_txn *t);

int op_sealed_renew(struct ipc_req *r, void *in, struct err *e);

#endif
