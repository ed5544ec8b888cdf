/* Changing the networks of a container that runs. */
#ifndef NODE_NET_CONNECT_H
#define NODE_NET_CONNECT_H

#include "node/node.h"

void connect_wanted(struct local *l, struct view_txn *t); /* docker network connect and disconnect, of one that runs */
void connect_again(struct loop_timer *t);                 /* l->connect_timer */

#endif
