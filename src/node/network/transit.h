/* Which of a container's ports cross its network without state (overlay/transit.h). A failure is
 * logged, and leaves them on the ordinary way. */
#ifndef NODE_NET_TRANSIT_H
#define NODE_NET_TRANSIT_H

#include "node/node.h"

/* Before its links are made, and before life_ports(). */
void transit_before_start(struct local *l, struct view_txn *t);
void transit_started(struct local *l);

/* Before a running container joins networks, where it gets the ordinary way. */
void transit_before_connect(struct local *l);

#endif
