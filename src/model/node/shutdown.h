/* The orderly shutdown of a node. Its node role goes through the stages below, each with a time
 * limit (node/shutdown.c), and repeats CMD_NODE_SHUTDOWN until the leader has nothing left to wait
 * for in that stage (store/cmd/shutdown.c). The node's next registration ends it. Plain data.
 *
 *     absence/<node>                        (empty) the node's silence is planned
 *     handover/<node>/<account>/<volume>    struct volume_handover
 *
 * A volume never fails over from a node with a planned absence, except to its last snapshot. The
 * absence is recorded first, so a power cut at any later moment leaves the volume waiting.
 *
 * Without a quorum, a node cannot say that it shuts down. So a manager whose shutdown may take the
 * quorum away records an absence for all nodes, which the scheduler ends for those that stay. */
#ifndef MODEL_SHUTDOWN_H
#define MODEL_SHUTDOWN_H

#include "model/image/image.h"

#define KEY_ABSENCE  "absence"
#define KEY_HANDOVER "handover"

#define SNAPSHOT_SHUTDOWN_PREFIX "auto-shutdown-" /* these count as the schedule's own */

#define SHUTDOWN_MAX_MS 345000 /* for all stages; TimeoutStopSec of the systemd unit is longer */

/* The numbers cross nodes of different releases. */
enum shutdown_stage {
	SHUTDOWN_LOCAL,    /* needs no leader */
	SHUTDOWN_REPLACE,  /* the planner replaces the node's tasks */
	SHUTDOWN_DRAIN,    /* those that found no other node leave the rotation and stop */
	SHUTDOWN_MOVE,     /* volumes and reschedulable containers move */
	SHUTDOWN_WITHDRAW, /* tasks that stay with their data leave the rotation */
	SHUTDOWN_SNAPSHOT, /* nothing on the node writes any more */
	SHUTDOWN_LEAVE,    /* the node counts as lost, and volumes fail over to those snapshots */
};

struct shutdown_progress {
	int64_t waiting;      /* objects */
	struct str example;   /* one of them, for the log */
	struct strs warnings; /* each comes once */
};
extern const struct field shutdown_progress_fields[];

struct volume_handover {
	bool move_decided;
	struct str move;     /* the migration's id, until it has ended */
	struct str snapshot; /* the name of the last one */
	bool snapshot_ended, snapshot_stored;
	struct field_time snapshot_taken;
	struct str unknown;
};
extern const struct field volume_handover_fields[];

/* "up", "lost", "shutting down" or "shut down". */
struct str node_state_name(const struct node *n);
bool node_is_away(const struct node *n); /* lost or shutting down */

#endif
