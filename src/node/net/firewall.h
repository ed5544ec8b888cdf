/* Keeps the firewall of this node's networks equal to the state. Only accounts with a guarded
 * container cost any work, and each has a share of the role's time. */
#ifndef NODE_NET_FIREWALL_H
#define NODE_NET_FIREWALL_H

#include "model/firewall.h"
#include "node/node.h"

/* These two note what firewall_sync() must look at: one account, or all. */
void firewall_event(struct view_txn *t, const struct event *ev);
void firewall_sweep(struct node_role *n, struct view_txn *t);
void firewall_sync(struct node_role *n, struct view_txn *t);

/* True: the account has used its share, and the scan comes again. */
bool firewall_later(struct node_role *n, struct view_txn *t, struct str account);

/* Before a container is connected to its networks, or its ports are relayed. Fails if it is
 * guarded and the rules are not in force. */
int firewall_prepare(struct node_role *n, struct view_txn *t, const struct container *c,
                     struct err *e);

int op_firewall_log(struct ipc_req *r, void *in, struct err *e); /* firewall_log.c */

#endif
