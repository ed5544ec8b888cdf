#include "sched/disk_shares.h"

#include "model/node/tidy.h"
#include "unit/test.h"

#include <sys/param.h>

#define GIB      (INT64_C(1) << 30)
#define SIZE     (100 * GIB)
#define ACCOUNTS 12

static int64_t below(int64_t n)
{
	return (int64_t)(test_rand() % (uint64_t)n);
}

TEST(the_largest_pays_first_and_the_next_only_if_the_space_goes_on_falling)
{
	struct disk_share all[] = {
		{ .bytes = GIB }, { .bytes = 35 * GIB }, { .bytes = 40 * GIB }, { .bytes = GIB }
	};

	disk_shares_judge(all, 4, SIZE, 20 * GIB);
	CHECK(!all[1].pays && !all[2].pays && all[2].room == 10 * GIB);
	disk_shares_judge(all, 4, SIZE, 12 * GIB);
	CHECK(!all[0].pays && !all[1].pays && all[2].pays && all[2].room == 2 * GIB);
	disk_shares_judge(all, 4, SIZE, 10 * GIB);
	CHECK(!all[1].pays && all[1].room > 0 && all[2].room == 0);
	disk_shares_judge(all, 4, SIZE, 8 * GIB);
	CHECK(all[1].pays && all[1].room > 0);
	disk_shares_judge(all, 4, SIZE, 3 * GIB);
	CHECK(all[1].room == 0 && !all[0].pays && all[0].room > GIB);
}

TEST(nobody_is_stopped_without_a_neighbour_to_protect)
{
	struct disk_share all[] = { { .bytes = 99 * GIB }, { .bytes = 0 } };

	disk_shares_judge(all, 2, SIZE, GIB);
	CHECK(all[0].pays && all[0].room == DISK_ROOM_ANY);
	all[1].bytes = 1;
	all[0].overcommits = all[1].overcommits = true;
	disk_shares_judge(all, 2, SIZE, GIB);
	CHECK(all[0].room == DISK_ROOM_ANY);
	all[1].overcommits = false;
	disk_shares_judge(all, 2, SIZE, GIB);
	CHECK(all[0].room == 0);
	disk_shares_judge(all, 0, SIZE, GIB);
}

static void check_verdict(const struct disk_share *all, size_t n, int64_t size, int64_t free)
{
	int64_t total = 0, holders = 0;

	for (size_t i = 0; i < n; i++) {
		total += all[i].bytes;
		holders += all[i].bytes > 0;
	}
	for (const struct disk_share *s = all; s < all + n; s++) {
		if (s->bytes * holders < total)
			REQUIRE(!s->pays && (s->room > 0 || free <= disk_reserve(size) / 4 + 1));
		REQUIRE(!s->pays || disk_is_short(size, free));
		REQUIRE(s->room >= free - disk_reserve(size));
		for (const struct disk_share *larger = all; larger < all + n; larger++)
			if (s->pays && larger->bytes > s->bytes)
				REQUIRE(larger->pays && !larger->room);
	}
}

/* In each turn one neighbour takes all or some of its room, or deletes something. */
TEST(neighbours_who_take_all_their_room_leave_some_to_a_small_account)
{
	for (int round = 0; round < 300; round++) {
		struct disk_share all[ACCOUNTS] = { 0 };
		size_t n = 2 + (size_t)below(ACCOUNTS - 1);
		int64_t size = (10 + below(1000)) * GIB, free = size;

		free -= all[0].bytes = 1 + below(size / 1000);
		for (int turn = 0; turn < 200; turn++) {
			struct disk_share *s = &all[1 + below((int64_t)n - 1)];
			int64_t bytes;

			disk_shares_judge(all, n, size, free);
			check_verdict(all, n, size, free);
			REQUIRE(all[0].room > 0 && !all[0].pays);
			bytes = !below(8)  ? -below(s->bytes + 1)
			        : below(2) ? s->room
			                   : below(s->room + 1);
			if (s->bytes + bytes > 2 * all[0].bytes) {
				s->bytes += bytes;
				free -= bytes;
			}
		}
	}
}
