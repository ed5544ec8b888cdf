/* Accounts take turns at starting, stopping and removing containers. These cost far more in the
 * kernel than in this role, and much of that is under one lock for all networks. So an account has
 * only a few under way, and fewer on a node that others use too. Signals, a shutdown, a move and
 * the end of a container that runs elsewhere never wait. */
#ifndef NODE_TURNS_H
#define NODE_TURNS_H

#include "node/node.h"

/* Whether it may be started, stopped or removed now. If not, a scan follows when it may. */
bool turn_take(struct local *l);
void turn_leave(struct local *l); /* before it is freed */

/* Around the steps of a scan. */
void turns_deal(void);
void turns_watch(struct node_role *n);

bool turns_are_busy(void); /* containers have had to wait just now */

#endif
