#include "sched/eviction.h"

#include "unit/test.h"

TEST(the_largest_excess_goes_first)
{
	struct eviction_candidate all[] = {
		{ STR("ann"), .limit = 100, .holds = { 100, 100 } },
		{ STR("ann"), .limit = 0, .holds = { 9000, 0 } },
		{ STR("bob"), .limit = 1000, .holds = { 0, 2100 } },
		{ STR("bob"), .limit = 10, .holds = { 200, 0 } },
	};

	CHECK(eviction_choose(all, 2) == NULL);
	CHECK(eviction_choose(all, 3) == &all[2]);
	CHECK(eviction_choose(all, 4) == &all[3]);
}

TEST(shared_memory_counts_once_and_only_without_a_payer)
{
	struct shared_memory twice[] = { { STR("0:50"), 900 }, { STR("0:50"), 900 } };
	struct eviction_candidate all[] = {
		{ STR("ann"), .limit = 100, .holds.shared = { twice, 2 } },
		{ STR("bob"), .limit = 1000, .charged_shared = 900 },
		{ STR("ann"), .limit = 1000, .charged_shared = 900 },
	};

	CHECK(eviction_choose(all, 2) == &all[0]);
	CHECK_INT(all[0].shared_bytes, 900);
	CHECK(eviction_choose(all, 3) == NULL);
	all[2].charged_shared = 0; /* it was restarted */
	all[2].holds = all[0].holds;
	CHECK(eviction_choose(all, 3) == NULL);
}

TEST(nobody_is_killed_for_what_running_containers_pay)
{
	for (int round = 0; round < 1000; round++) {
		struct eviction_candidate all[6] = { 0 };
		struct shared_memory held[6][4];

		for (size_t i = 0; i < 6; i++) {
			all[i].account = STR("ann");
			all[i].limit = 1 + (int64_t)(test_rand() % 20);
			all[i].holds.shared.v = held[i];
		}
		for (size_t k = 0; k < 4; k++) {
			struct shared_memory m = { str_make(&"abcd"[k], 1),
				                   (int64_t)(test_rand() % 500) };

			all[test_rand() % 6].charged_shared += m.bytes;
			for (size_t i = 0; i < 6; i++)
				if (test_rand() % 2)
					held[i][all[i].holds.shared.n++] = m;
		}
		CHECK(eviction_choose(all, 6) == NULL);
	}
}

TEST(the_one_furthest_above_its_reservation_goes)
{
	const int64_t mib = 1 << 20;
	struct memory_user all[] = {
		{ CLAIM_STATED, 0, 900 * mib },     { CLAIM_OVERCOMMIT, 700 * mib, 800 * mib },
		{ CLAIM_OVERCOMMIT, 0, 200 * mib }, { CLAIM_DEFAULT, 1024 * mib, 600 * mib },
		{ CLAIM_BUILD_STEP, 0, 50 * mib },
	};

	CHECK(eviction_choose_overcommitted(all, 1, 2000 * mib) == NULL);
	CHECK(eviction_choose_overcommitted(all, 4, 2000 * mib) == &all[2]);
	CHECK(eviction_choose_overcommitted(all, 5, 2000 * mib) == &all[4]);
	CHECK(eviction_choose_overcommitted(all, 4, 1000 * mib) == &all[3]);
	CHECK_INT(all[3].reserved, 300 * mib);
	all[1].used = 710 * mib;
	CHECK(eviction_choose_overcommitted(all, 2, 1000 * mib) == NULL);
}
