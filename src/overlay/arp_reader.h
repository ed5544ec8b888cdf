/* How a root process hears ARP: it polls the packet socket but never reads it, and asks a confined
 * child (role/arp.h) for what has arrived. Since it asks and waits, a reply that came within the
 * short deadline of a container's start counts even if the child is scheduled late. */
#ifndef OVERLAY_ARP_READER_H
#define OVERLAY_ARP_READER_H

#include "ipc/spawn.h"
#include "os/net/arp.h"

#define ARP_EVENTS_MAX 2048 /* in one reply */

struct arp_reader {
	uid_t uid;
	int timeout_ms;       /* a child that takes longer is replaced */
	struct spawned child; /* pid 0: started with the next packet */
	int channel;
};

DEFINE_LIST(arp_events, struct arp_event);

/* `packets` is from arp_open(), and the same until arp_reader_stop(). A failure is logged and gives
 * no events, like a loss on the wire. */
struct arp_events arp_reader_read(struct arp_reader *r, struct arena *a, int packets);
void arp_reader_stop(struct arp_reader *r); /* does not wait: the caller reaps its children */

#endif
