/* When the scheduler last had a heartbeat for each container of a node without a lease. Pure. */
#ifndef SCHED_LIVENESS_H
#define SCHED_LIVENESS_H

#include "base/map.h"

struct liveness {
	int64_t since_ms; /* when it began to listen */
	struct map until; /* container id -> when its last heartbeat expires */
};

void liveness_heard(struct liveness *l, struct str id, int64_t now_ms);
/* False only after HEARTBEAT_TIMEOUT_MS of listening without a heartbeat for it. */
bool liveness_may_run(const struct liveness *l, struct str id, int64_t now_ms);
/* Forgets expired heartbeats. Returns whether there were any. */
bool liveness_expire(struct liveness *l, int64_t now_ms);
void liveness_release(struct liveness *l);

#endif
