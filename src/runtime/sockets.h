/* Sockets whose memory the kernel charges to no control group: netlink, packet, raw and ping sockets, and whatever it has as modules.
 * Each holds what was sent to it and not read, megabytes for the two kilobytes that it costs its container. What is in one cannot be
 * bounded from outside, so their number is: a container may have as many as its memory limit could hold if all were full.
 * The shim is asked before each is made (os/seccomp_notify.h). `proc`: a directory with the machine's processes. */
#ifndef RUNTIME_SOCKETS_H
#define RUNTIME_SOCKETS_H

#include "base/str.h"
#include "os/seccomp_notify.h"

#define SOCKETS_LEAST  16                             /* that every container may have, however large the machine lets queues grow */
#define SOCKETS_RING   (4 << 20)                      /* bytes of one ring; a packet socket may have two. tcpdump asks for 2 MiB */
#define SOCKETS_GRANTS 256                            /* threads that may be making one at a time */

struct sockets {                                      /* all 0 at first */
	int64_t queue;                                /* bytes that one may hold */
	int64_t limit, held;                          /* bytes; what all may hold at most, as counted last, and those granted since */
	int64_t others;                               /* no more than so many are neither netlink nor packet sockets */
	struct socket_grant { pid_t tid; bool packet; } *grants; /* whose socket may not be there yet, when it is looked for */
	size_t  ngrants;
};

/* May this CALL_SOCKET go on? 0, or the errno for its caller. ENOBUFS: not by what is known; sockets_count() may know better. */
int sockets_grant(struct sockets *k, const struct seccomp_call *c);

/* Look how many there are in the network namespace of thread `tid`, for a container with `memory` bytes. Returns how many files of
 * /proc that took; does not wait for the container. */
int sockets_count(struct sockets *k, int proc, pid_t tid, int64_t memory);

/* Do a CALL_RING for its caller, who could change the size after it was looked at. 0 or the errno; ENOMEM for more than SOCKETS_RING,
 * whereupon libpcap asks for less. Waits for the caller's memory. */
int sockets_ring(int proc, int listener, const struct seccomp_call *c);

/* The pure core, from the texts of /proc/net. Raw and ping sockets leave the kernel's lists when they are disconnected, and keep their
 * queues: so they are among those that are in no list, like a TCP socket before it connects. */
struct socket_census { int64_t netlink, packet, unlisted; };
bool socket_census_parse(struct str sockstat, struct str protocols, struct socket_census *out);

#endif
