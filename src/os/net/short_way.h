/* For the upgrade from release 0.5.0. Its tc programs had a "short way", which forwarded and
 * translated some TCP connections by a table of its own. Conntrack has never seen those, and cannot
 * pick one up from a server's packet or a FIN. */
#ifndef OS_NET_SHORT_WAY_H
#define OS_NET_SHORT_WAY_H

#include "base/err.h"

#include <stdint.h>

/* The numbers of its BPF maps, as that release stored them. */
struct short_way_ids {
	uint32_t connections, rules;
};

/* Returns the namespace whose programs have this zone (flow_cache.h), or -1. */
typedef int short_way_netns_fn(void *ctx, uint32_t zone);

/* Closes the short way and moves its connections to conntrack, while its programs are still
 * attached. Returns how many, or -1. It can be repeated after an interruption. */
int short_way_hand_over(struct short_way_ids ids, short_way_netns_fn *netns_of, void *ctx,
                        struct err *e);

#endif
