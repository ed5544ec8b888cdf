#include "node/container/turns.h"

#include "base/clock.h"
#include "unit/test.h"

#include <unistd.h>

#define CROWD 5000

static struct node_role node;
static struct local anns[CROWD], bobs = { .n = &node, .account = { "bob", 3 } };

/* A scan, in which each of ann's containers that has a turn begins its start or its end. Returns
 * how many have. */
static int scan(enum phase from, size_t count)
{
	int begun = 0;

	turns_deal();
	for (struct local *l = anns; l < anns + count; l++) {
		if (!l->n)
			*l = (struct local){ .n = &node, .account = STR("ann"), .phase = from };
		if (l->phase != from || l->kill_sent || !turn_take(l))
			continue;
		l->kill_sent = from == RUNNING;
		l->phase = from == IDLE ? STARTING : ENDING;
		begun++;
	}
	return begun;
}

TEST(a_start_does_not_wait_behind_a_neighbours_crowd)
{
	int at_once = 4 * (int)sysconf(_SC_NPROCESSORS_ONLN);

	CHECK_INT(scan(IDLE, CROWD), at_once);
	CHECK(anns[at_once].turn.state == TURN_AWAITED);
	CHECK(turn_take(&bobs));
}

/* None of these starts ever ends. */
TEST(starts_that_hang_give_up_their_turns_and_the_others_follow_in_order)
{
	size_t count = 8 * (size_t)sysconf(_SC_NPROCESSORS_ONLN) + 1, begun = 0;

	while (begun < count) {
		begun += (size_t)scan(IDLE, count);
		for (size_t i = 0; i < count; i++)
			REQUIRE((anns[i].phase == STARTING) == (i < begun));
		clock_sleep_ms(20);
	}
}

TEST(on_a_shared_node_containers_end_one_by_one)
{
	int64_t began_ms = clock_mono_ms();

	REQUIRE(turn_take(&bobs));
	for (int ended = 0; ended < 10; clock_sleep_ms(1)) {
		int now = scan(RUNNING, 10);

		REQUIRE(now <= 1);
		ended += now;
	}
	CHECK(clock_mono_ms() - began_ms >= 9 * 15);
}
