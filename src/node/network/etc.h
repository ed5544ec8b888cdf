/* A container's hosts, hostname and resolv.conf. */
#ifndef NODE_NET_ETC_H
#define NODE_NET_ETC_H

#include "node/node.h"

void etc_make(struct arena *a, const struct container *c, struct runtime_spec *s); /* s->hostname is set */
int  etc_change(struct node_role *n, const struct container *c, struct err *e);    /* in a child: its networks have changed, and it runs */

#endif
