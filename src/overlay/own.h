/* The path between the node and a container's own address: a host route into its network, one to
 * the container, and the ports that are open. No address is translated. overlay/lan.h brings the
 * packets to the node. */
#ifndef OVERLAY_OWN_H
#define OVERLAY_OWN_H

#include "overlay/apply.h"

struct overlay_own {
	struct str network;
	struct ip ip, via; /* via: the container's address on that network, of the same family */
	struct own_port {
		uint16_t proto, outside, inside;
	} * ports;
	size_t nports;
	bool all_open; /* every port, not only those */
};

/* The whole list of this node. Networks whose part is unchanged cost no system call, unless
 * `repair` is set. One that fails does not hold up the others. */
int overlay_own_set(struct overlay *o, const struct overlay_own *v, size_t n, bool repair,
                    struct err *e);

#endif
