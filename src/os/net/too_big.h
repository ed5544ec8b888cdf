/* Makes a VXLAN bridge port's own "packet too big" errors reach the sender.
 *
 * If a packet does not fit the way to the other end, the port rewrites that packet into an ICMP
 * error and receives it (skb_tunnel_check_pmtu() in Linux). The error keeps the packet's route and
 * conntrack entry, so NAT takes it for one more packet of the connection, and sends it on towards
 * the destination. A tc program therefore has the port receive each such error once more, for which
 * the kernel clears both. It needs no map, and runs ahead of the port's other programs. */
#ifndef OS_NET_TOO_BIG_H
#define OS_NET_TOO_BIG_H

#include "os/net/netlink.h"

/* Acts at once; nothing may be queued. Idempotent. */
int too_big_attach(struct netlink *nl, int index, struct err *e);

#endif
