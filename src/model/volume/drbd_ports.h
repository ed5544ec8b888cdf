/* TCP ports of DRBD, which DRBD volumes the volumes with two copies. Both nodes of a DRBD volume
 * listen on DRBD_PORT_FIRST + its slot, at their node addresses. The sockets belong to the kernel,
 * are in the first network namespace, and carry clear text, which overlay/tunnel.h encrypts. */
#ifndef MODEL_DRBD_PORTS_H
#define MODEL_DRBD_PORTS_H

enum {
	DRBD_PORT_FIRST = 7800,
	DRBD_VOLUME_SLOTS = 200, /* per node */
	DRBD_PORT_LAST = DRBD_PORT_FIRST + DRBD_VOLUME_SLOTS - 1,
};

#endif
