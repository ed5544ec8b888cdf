/* The leases that the watchdog gets from the leader's answers to its heartbeats (sched/watch.h).
 * They tell a serve that is down, which stops nothing, from a node that is also cut off. Each
 * container has its own, so that the restore of one volume stops only the users of that volume.
 * Times are those of clock_boot_ms(). */
#ifndef ROLE_WATCHDOG_LEASE_H
#define ROLE_WATCHDOG_LEASE_H

#include "base/map.h"

struct heartbeat_leases {
	int64_t inherited_ms; /* the latest expiry that an earlier watchdog knew */
	struct map by_container;
};

/* For the heartbeat that is sent next for this container. */
int64_t heartbeat_lease_nonce(struct heartbeat_leases *all, struct str id, int64_t now_ms);
int64_t heartbeat_lease_until_ms(const struct heartbeat_leases *all, struct str id);

/* Takes the datagrams that wait at the socket, which may be -1, and keeps the latest expiry in
 * HEARTBEAT_LEASE_FILE. Does not block. */
void heartbeat_leases_receive(struct heartbeat_leases *all, int socket, int run_dir);

/* It can be used again afterwards. */
void heartbeat_leases_release(struct heartbeat_leases *all);

#endif
