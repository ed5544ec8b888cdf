/* What the scheduler finds to do in the state: the containers to move, the volumes to fail over,
 * and the services to step. */
#ifndef ROLE_SCHEDULER_DECISIONS_H
#define ROLE_SCHEDULER_DECISIONS_H

#include "ipc/op.h"
#include "model/command.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_standby.h"
#include "sched/liveness.h"
#include "sched/moves.h"
#include "sched/watch.h"
#include "store/view.h"

/* --- moves.c --- */

struct departure {
	const struct node *node;
	struct watch_verdict verdict;
};

DEFINE_LIST(departures, struct departure);

DEFINE_LIST(move_list, struct move);

/* Reads all containers: it is rare, and only while a node is to be left. The list is in `a`. */
struct move_list containers_to_move(struct view_txn *t, struct arena *a,
                                    const struct departures *nodes, const struct liveness *liveness,
                                    int64_t now_ms);

struct container_move move_command(const struct move *m);

/* --- volumes.c --- */

/* Of a node that has been silent for WATCH_MOVE_MS. A restore discards writes, so it must bring a
 * container back: one should be running with the volume, and none has a heartbeat. */
struct volume_restores volumes_to_fail_over(struct view_txn *t, struct arena *a, struct str node,
                                            const struct liveness *liveness);

/* Whether a restore replaces one of its volumes, or has done so since it started. The restore
 * relies on the end of the container's lease, so that must not be renewed. */
bool container_awaits_restore(struct view_txn *t, struct str account, struct str id);

/* Those that may need another node. */
struct volume_standbys standbys_to_review(struct view_txn *t, struct arena *a);

/* The mirrors of a lost home that are in sync, unless a container there still has a heartbeat. */
struct drbd_volumes drbd_volumes_to_promote(struct view_txn *t, struct arena *a, struct str node,
                                            const struct liveness *liveness);

/* --- services.c --- */

struct service_driver {
	struct loop *loop;
	struct view *view;
	struct ipc_chan **state;
	bool leads;
	int64_t time_seen_ns;
	struct loop_timer timer;
	struct map accounts;          /* login -> struct turn */
	unsigned char nodes_seen[32]; /* a digest */
	struct map unswept;           /* "<account>/<service>" that have not seen those nodes */
};

void service_driver_init(struct service_driver *d, struct loop *loop, struct view *view,
                         struct ipc_chan **state);
void service_driver_release(struct service_driver *d);
/* Says whether this node leads, which need not be exact. Call it at least once a second. Returns
 * whether it leads and finds that a node has changed. */
bool service_driver_lead(struct service_driver *d, bool leads);
void service_driver_wake(struct service_driver *d); /* the state has changed */
/* Whether it has seen the nodes as they are now. */
bool service_driver_knows_nodes(const struct service_driver *d);
/* Whether a service of the account ("": of any) has not had its step since then. */
bool service_driver_is_busy(const struct service_driver *d, struct str account);

#endif
