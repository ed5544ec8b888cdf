#include "sched/liveness.h"

#include "sched/watch.h"
#include "unit/test.h"

TEST(a_container_may_run_until_its_last_heartbeat_expires)
{
	static const struct str ids[] = { STR("a"), STR("b"), STR("c") };

	for (uint32_t seed = 1; seed <= 50; seed++) {
		int64_t now = seed, last[] = { now, now, now };
		struct liveness l = { .since_ms = now };
		uint32_t random = seed;

		for (int step = 0; step < 200; step++) {
			random = random * 1664525 + 1013904223;
			now += (int64_t)(random >> 29) * 500;
			liveness_heard(&l, ids[(random >> 8) % 3], now);
			last[(random >> 8) % 3] = now;
			if (random >> 20 & 1)
				liveness_expire(&l, now);
			for (size_t i = 0; i < 3; i++)
				CHECK_INT(liveness_may_run(&l, ids[i], now),
				          now - last[i] < HEARTBEAT_TIMEOUT_MS);
		}
		CHECK(liveness_expire(&l, now + HEARTBEAT_TIMEOUT_MS));
		CHECK_INT(l.until.n, 0);
		liveness_release(&l);
	}
}

TEST(an_answer_holds_for_its_node_and_so_may_one_of_the_listener_before)
{
	const int64_t began = 1000, answered = began + 2 * WATCH_MOVE_MS;
	struct liveness l = { .since_ms = began };

	CHECK(liveness_holds_lease(&l, STR("a"), began + WATCH_MOVE_MS - 1));
	CHECK(!liveness_holds_lease(&l, STR("a"), began + WATCH_MOVE_MS));
	liveness_answered(&l, STR("a"), answered);
	liveness_expire(&l, answered + WATCH_MOVE_MS - 1);
	CHECK(liveness_holds_lease(&l, STR("a"), answered + WATCH_MOVE_MS - 1));
	CHECK(!liveness_holds_lease(&l, STR("b"), answered));
	liveness_expire(&l, answered + WATCH_MOVE_MS);
	CHECK(!liveness_holds_lease(&l, STR("a"), answered + WATCH_MOVE_MS));
	CHECK_INT(l.leased.n, 0);
	liveness_release(&l);
}
