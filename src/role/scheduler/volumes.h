/* Which volumes with the option failover=snapshot the scheduler restores now. */
#ifndef ROLE_SCHEDULER_VOLUMES_H
#define ROLE_SCHEDULER_VOLUMES_H

#include "model/drbd_volume.h"
#include "model/volume_restore.h"
#include "model/volume_standby.h"
#include "sched/liveness.h"
#include "store/view.h"

/* Of a node that has been silent for WATCH_MOVE_MS. A restore discards writes, so it must bring a
 * container back: one should be running with the volume, and none has a heartbeat. */
struct volume_restores volumes_to_fail_over(struct view_txn *t, struct arena *a, struct str node,
                                            const struct liveness *liveness);

/* Those that may need another node. */
struct volume_standbys standbys_to_review(struct view_txn *t, struct arena *a);

/* The mirrors of a lost home that are in sync, unless a container there still has a heartbeat. */
struct drbd_volumes drbd_volumes_to_promote(struct view_txn *t, struct arena *a, struct str node,
                                            const struct liveness *liveness);

#endif
