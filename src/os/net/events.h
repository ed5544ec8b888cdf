/* Notices when another program takes away what a node has put into the kernel, or changes the
 * machine's addresses. */
#ifndef OS_NET_EVENTS_H
#define OS_NET_EVENTS_H

#include "base/err.h"

/* Non-blocking sockets for the caller's network namespace. */
int net_events_nftables(struct err *e);
int net_events_routing_rules(struct err *e);
int net_events_addresses(struct err *e); /* it has only to be read empty */

enum net_event {
	NET_TABLE_DELETED = 1,  /* of nftables */
	NET_FILTER_CHANGED = 2, /* a chain or rule of nftables */
	NET_RULE_DELETED = 4,   /* a routing rule */
};
/* Reads all that waits. If the kernel has dropped some, every bit is set. */
unsigned net_events_read(int fd);

#endif
