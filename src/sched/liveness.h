/* When the scheduler last had a heartbeat for each container of a node without a lease, and when it
 * last answered one of each node. Pure. */
#ifndef SCHED_LIVENESS_H
#define SCHED_LIVENESS_H

#include "base/map.h"

struct liveness {
	int64_t since_ms;  /* when it began to listen */
	struct map until;  /* container id -> when its last heartbeat expires */
	struct map leased; /* node id -> when what runs on the last answer has been killed */
};

void liveness_heard(struct liveness *l, struct str id, int64_t now_ms);
/* False only after HEARTBEAT_TIMEOUT_MS of listening without a heartbeat for it. */
bool liveness_may_run(const struct liveness *l, struct str id, int64_t now_ms);
void liveness_answered(struct liveness *l, struct str node, int64_t now_ms);
/* Whether the node may still rely on an answer, be it one from before this listener began. */
bool liveness_holds_lease(const struct liveness *l, struct str node, int64_t now_ms);
/* Forgets expired heartbeats and answers. Returns whether there were such heartbeats. */
bool liveness_expire(struct liveness *l, int64_t now_ms);
void liveness_release(struct liveness *l);

#endif
