/* The flow cache (os/net/flow_cache.h) in two places: in a network, on its uplink, VXLAN and
 * container ports; and with overlay_config.cache_node in the node's namespace, from an uplink to a
 * LAN link or another uplink, and back.
 * It is optional: a kernel or a link without it takes every packet the ordinary way. */
#ifndef OVERLAY_FAST_PATH_H
#define OVERLAY_FAST_PATH_H

#include "os/net/netlink.h"
#include "overlay/apply.h"

/* How long conntrack keeps a silent connection that looks stalled, as a cached one may. */
#define FLOW_IDLE_SECONDS    7440 /* RFC 5382, REQ-5 */
#define FLOW_STALLED_SECONDS 300  /* the kernel's default */

struct net;

/* At the start, once the networks are found: keeps the cache of an earlier process. */
void fast_path_take_over(struct overlay *o);

/* Once the network has its uplink. Again with each repair. The first failure is logged. */
void fast_path_ensure(struct overlay *o, struct net *n);

/* A new port of a network that has it. `nl` is in that namespace and has nothing queued. */
void fast_path_add_port(struct netlink *nl, int index);

/* Now and then: the node's links come, go and change. */
void fast_path_repair(struct overlay *o);

/* After the last network: frees the node's links and restores its conntrack settings. */
int fast_path_remove(struct overlay *o, struct err *e);
void fast_path_close(struct overlay *o); /* the cache goes on working */

/* Whether a container's link counts the packets that skip its queue. The bill needs that. */
bool fast_path_counts_direct_packets(void);

uint16_t fast_path_sender(struct str network, struct mac source); /* flow_sender() */

#endif
