#include "sched/liveness.h"

#include "base/map_values.h"
#include "sched/watch.h"

void liveness_heard(struct liveness *l, struct str id, int64_t now_ms)
{
	map_count_set(&l->until, id, (size_t)(now_ms + HEARTBEAT_TIMEOUT_MS));
}

bool liveness_may_run(const struct liveness *l, struct str id, int64_t now_ms)
{
	return now_ms < l->since_ms + HEARTBEAT_TIMEOUT_MS ||
	       now_ms < (int64_t)map_count(&l->until, id);
}

void liveness_answered(struct liveness *l, struct str node, int64_t now_ms)
{
	map_count_set(&l->leased, node, (size_t)(now_ms + WATCH_MOVE_MS));
}

bool liveness_holds_lease(const struct liveness *l, struct str node, int64_t now_ms)
{
	return now_ms < l->since_ms + WATCH_MOVE_MS ||
	       now_ms < (int64_t)map_count(&l->leased, node);
}

bool liveness_expire(struct liveness *l, int64_t now_ms)
{
	size_t before = l->until.n;

	for (struct map_entry it = { 0 }; map_next_entry(&l->until, &it);)
		if (!liveness_may_run(l, it.key, now_ms))
			map_del(&l->until, it.key);
	for (struct map_entry it = { 0 }; map_next_entry(&l->leased, &it);)
		if (!liveness_holds_lease(l, it.key, now_ms))
			map_del(&l->leased, it.key);
	return l->until.n < before;
}

void liveness_release(struct liveness *l)
{
	map_release(&l->until);
	map_release(&l->leased);
}
