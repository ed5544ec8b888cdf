/* Setting a node's published ports takes time in proportion to all of them, so whoever makes a part
 * of that list compares it with the last. */
#ifndef OVERLAY_PORT_LIST_H
#define OVERLAY_PORT_LIST_H

#include "overlay/plan.h"

static inline bool overlay_port_eq(const struct overlay_port *x, const struct overlay_port *y)
{
	return x->proto == y->proto && x->host_port == y->host_port && x->port == y->port &&
	       ip_eq(x->ip, y->ip) && ip_eq(x->host_ip, y->host_ip) &&
	       x->is_direct == y->is_direct && str_eq(x->network, y->network);
}

static inline bool port_lists_eq(const struct overlay_port *x, size_t nx,
                                 const struct overlay_port *y, size_t ny)
{
	for (size_t i = 0; nx == ny && i < nx; i++)
		if (!overlay_port_eq(&x[i], &y[i]))
			return false;
	return nx == ny;
}

#endif
