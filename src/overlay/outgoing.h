/* Refuses the new connections that the setting block-outgoing names (model/network/outgoing.h). The
 * rules have a table of their own in the node's namespace. So they hold while the node's other
 * table is made anew, and a node without the setting has no such chain to pass. */
#ifndef OVERLAY_OUTGOING_H
#define OVERLAY_OUTGOING_H

#include "model/network/outgoing.h"
#include "overlay/apply.h"

struct overlay_outgoing {
	struct outgoing_block block; /* with the servers' subnets among its addresses */
	struct range_set open[2];    /* IPv4, IPv6: left to the node's other rules */
	struct ip door;              /* its floating address; family 0: none */
	struct strs unfiltered;      /* ids of networks; those that are not here are skipped */
};

/* Sorts and merges the sets. Without a change it makes no system call, unless `repair` is set.
 * Call it again before the first container of a new network starts: that may have the uplink of an
 * unfiltered one that is gone. */
int overlay_outgoing_set(struct overlay *o, struct overlay_outgoing *want, bool repair,
                         struct err *e);

/* Adds the ports that this node's loopback leads into the network, at the address of its uplink. */
void overlay_localhost_add(struct overlay *o, struct arena *a, struct str network,
                           struct localhost *out);

#endif
