/* How much a link can send, and how much it has sent. */
#ifndef OS_NET_LINK_LOAD_H
#define OS_NET_LINK_LOAD_H

#include "os/net/netlink.h"

/* Mbit/s. 0 if the driver does not know, or if no device is behind the link: veth and tap make a
 * speed up. */
uint32_t link_speed(const struct netlink *nl, const char *name);

int link_sent_bytes(struct netlink *nl, int index, uint64_t *out, struct err *e);

#endif
