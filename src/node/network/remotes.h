/* Containers of other nodes in this node's networks. */
#ifndef NODE_NET_REMOTES_H
#define NODE_NET_REMOTES_H

#include "node/node.h"

bool net_is_behind(struct node_role *n, struct str account); /* news of that account, or with "" of any, wait for their turn */
bool net_later(struct node_role *n, struct view_txn *t, const struct container *c); /* not all its networks are made yet: the scan comes again */
/* Puts this node on the networks that lead to a container elsewhere. 1: it is; 0: not yet. `e` is zeroed by the caller. */
int  net_reach(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e);
void net_changed(struct node_role *n, struct str account); /* its networks are to be told */
/* Tell this node's networks which of their containers are on other nodes, where that may have changed: those that events spoke of, all of them with
 * remotes_dirty. */
void net_remotes(struct node_role *n, struct view_txn *t);
void net_event(struct node_role *n, const struct event *ev);
bool address_ip(struct str address, struct ip *ip);   /* of "HOST:PORT"; false: the host is no address */

#endif
