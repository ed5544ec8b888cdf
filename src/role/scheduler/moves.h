/* Which containers the scheduler takes from lost and drained nodes. */
#ifndef ROLE_SCHEDULER_MOVES_H
#define ROLE_SCHEDULER_MOVES_H

#include "model/command.h"
#include "sched/liveness.h"
#include "sched/moves.h"
#include "sched/watch.h"
#include "store/view.h"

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

#endif
