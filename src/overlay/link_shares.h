/* Divides what one of the node's links sends among containers, while it is busy. An idle link keeps
 * the kernel's default qdisc, which has no lock in common between its queues. */
#ifndef OVERLAY_LINK_SHARES_H
#define OVERLAY_LINK_SHARES_H

#include "base/map.h"
#include "os/net/netlink.h"

struct link_sender {
	uint16_t id;    /* fast_path_sender() */
	int64_t weight; /* above 0 */
};

struct shared_link {
	int index;
	uint64_t rate; /* bytes a second */
	uint64_t sent;
	int64_t sampled_ms, busy_ms; /* 0: never */
	bool divided;
	struct map classes; /* that the kernel has: id -> rate */
};

/* Takes a reading of the link's counter. Returns whether the link is to be divided. */
bool shared_link_sample(struct shared_link *l, uint64_t sent, int64_t now_ms);

/* The whole list; only what differs is sent. EEXIST: the operator has given the link a qdisc. */
int shared_link_divide(struct shared_link *l, struct netlink *nl, const struct link_sender *v,
                       size_t n, struct err *e);

/* Back to the default qdisc, also from an earlier process's shares. Frees what `l` holds. */
void shared_link_reset(struct shared_link *l, struct netlink *nl);

#endif
