/* What the leader's scheduler makes of a node's silence; and the times that keep a container from running twice. Pure.
 *
 *      0 s   last word of the node to the leader. The node counts from when it sent a question that was answered, which is earlier
 *      4 s   its watchdog begins to send heartbeats for the containers that keep running (on-partition keep)
 *      7 s   the leader calls it lost: nothing new goes there, its containers are shown so
 *      9 s   the leader replaces those of them that have no heartbeat
 *     15 s   the node's lease ends: it stops the fenced ones (on-partition stop), with
 *     18 s   SIGKILL for what does not listen
 *   22.5 s   the leader starts that elsewhere
 *
 * While serve is down, the leader's answers to heartbeats stand in for the lease of the containers that follow a volume's failover. The
 * same times then count from the last heartbeat that was answered, but they stop after 12 s: a leader may learn late that it is none.
 *
 * Each counts by its own clock. The kernel lets a clock run a tenth too fast or too slow at most (adjtimex(2)): the margin is for both. */
#ifndef SCHED_WATCH_H
#define SCHED_WATCH_H

#include "model/image/image.h"

#define WATCH_LOST_MS  7000
#define WATCH_REPLACE_MS 9000
#define WATCH_MOVE_MS  22500
#define LEASE_MS       15000
#define LEASE_ASK_MS   3000                           /* how often a node asks for it anew */
#define LEASE_GRACE_S  3

#define HEARTBEAT_AFTER_MS   4000                     /* without a renewal of the lease */
#define HEARTBEAT_MS         500
#define HEARTBEAT_TIMEOUT_MS 6000
#define HEARTBEAT_LEASE_MS   12000                    /* from when a heartbeat was sent that the leader has answered */
#define HEARTBEAT_STALE_MS   2000                     /* a leader answers none if it has not made sure for so long that it leads */

struct watch_verdict {
	const char *state;                            /* what its record should say; NULL: that it says already */
	bool        leave;                            /* containers that can move leave it now */
	bool        replace;                          /* it is lost: those that are not fenced need not wait for `leave` */
};
/* `silent_ms`: since this node heard anything of it (INT64_MAX: never); `leading_ms`: how long this node has been the leader,
 * before which the other one may have heard of it. */
struct watch_verdict watch_node(const struct node *n, int64_t silent_ms, int64_t leading_ms);

#endif
