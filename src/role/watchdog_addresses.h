/* What the watchdog does for own addresses while its node does not hear the leader. Their
 * containers may be replaced elsewhere at any time, so it keeps probing for each address, and gives
 * one up when a node with a higher epoch claims it or its container has ended. */
#ifndef ROLE_WATCHDOG_ADDRESSES_H
#define ROLE_WATCHDOG_ADDRESSES_H

#include "base/map.h"
#include "overlay/arp_reader.h"
#include "runtime/watchlist.h"

struct address_watch {
	int arp; /* -1 while idle */
	struct arp_reader reader;
	int64_t probe_ms;
	struct map held; /* address -> link: what the node has answered for during this watch */
};

/* `running` has one entry for each container of the list. */
void address_watch_run(struct address_watch *w, const struct watchlist *list, const bool *running);
void address_watch_stop(struct address_watch *w);

#endif
