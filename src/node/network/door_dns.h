/* This node's port 53 for the door's name (model/door/door_dns.h). Only the dns role reads from it.
 */
#ifndef NODE_NET_DOOR_DNS_H
#define NODE_NET_DOOR_DNS_H

#include "model/image/image.h"
#include "node/node.h"

/* With each scan: opens or closes it. While another program has it, the scan comes again. */
void door_dns_sync(struct node_role *n, struct view_txn *t);
void door_dns_role_started(struct node_role *n); /* a new dns role has no sockets */
bool door_dns_answers(void);

/* Adds it to the listeners of this node's record, and tells whether a record is current. */
void door_dns_describe(struct arena *a, struct node *own);
bool door_dns_is_registered(const struct node *own);

#endif
