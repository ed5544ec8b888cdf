/* The watchdog looks after a node's reschedulable containers when the lease is not renewed,
 * whether the leader is unreachable or `triton serve` is dead. It kills those that must run at most
 * once, and tells the other nodes that the rest still run, so that they are not replaced. Of these
 * it also kills the ones that follow a volume's failover, unless the leader answers.
 *
 * The node role starts it. Like a shim it outlives serve, until its last container has exited. It
 * runs as root and parses no packet: its input is the files of runtime/watchlist.h, role/arp.h, and
 * answers that it only compares with its own nonce (role/watchdog_lease.h).
 *
 * argv: run directory, instance, pid of the node role, uid of the ARP reader. */
#ifndef ROLE_WATCHDOG_H
#define ROLE_WATCHDOG_H

int role_watchdog(int argc, char **argv);

#endif
