/* The watchdog looks after a node's reschedulable containers when the lease is not renewed,
 * whether the leader is unreachable or `triton serve` is dead. It kills those that must run at most
 * once, and tells the other nodes that the rest still run, so that they are not replaced.
 *
 * The node role starts it. Like a shim it outlives serve, until its last container has exited. It
 * runs as root and reads no packet: its input is two files (runtime/watchlist.h) and role/arp.h.
 *
 * argv: run directory, instance, pid of the node role, uid of the ARP reader. */
#ifndef ROLE_WATCHDOG_H
#define ROLE_WATCHDOG_H

int role_watchdog(int argc, char **argv);

#endif
