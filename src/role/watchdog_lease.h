/* The lease that the watchdog gets from the leader's answers to its heartbeats (sched/watch.h). It
 * tells a serve that is down, which stops nothing, from a node that is also cut off. Times are
 * those of clock_boot_ms(). */
#ifndef ROLE_WATCHDOG_LEASE_H
#define ROLE_WATCHDOG_LEASE_H

#include <stdint.h>

struct heartbeat_lease {
	int64_t until_ms;
	int64_t nonce;   /* that is not answered yet, or 0 */
	int64_t sent_ms; /* when it was first sent */
};

/* For the heartbeats that are sent next. */
int64_t heartbeat_lease_nonce(struct heartbeat_lease *l, int64_t now_ms);

/* Takes the datagrams that wait at the socket, which may be -1, and keeps a new expiry in
 * HEARTBEAT_LEASE_FILE. Does not block. */
void heartbeat_lease_receive(struct heartbeat_lease *l, int socket, int run_dir);

#endif
