#include "model/backup/backup_gaps.h"

#include "unit/test.h"

#define DAYS   40
#define GROUPS (BACKUP_GAPS_MAX + 4)

static const char *const accounts[] = { "careful", "careless" };

static uint64_t draw(uint64_t *seed)
{
	*seed = *seed * 6364136223846793005u + 1442695040888963407u;
	return *seed >> 33;
}

/* The careful account never has more gaps than are kept apart. */
TEST(a_group_goes_back_to_a_backup_that_has_it_and_no_neighbour_sends_it_further)
{
	for (uint64_t first = 1; first <= 50; first++) {
		struct backup_status s = { .scheduled.recorded = true };
		bool had[DAYS + 1][2][GROUPS] = { 0 };
		int64_t last[GROUPS] = { 0 };
		auto_arena a = ARENA_INIT;
		uint64_t seed = first;

		for (int64_t day = 1; day <= DAYS; day++) {
			const struct backup_run run = { arena_printf(&a, "%d", (int)day),
				                        .started.ns = day };
			const uint64_t percent = draw(&seed) % 3 * 49;
			struct backup_gaps gaps = { 0 };

			for (int i = 0; i < 2 * GROUPS; i++) {
				const int who = i % 2, group = i / 2;

				had[day][who][group] = draw(&seed) % 100 >= percent ||
				                       (!who && group >= BACKUP_GAPS_MAX);
				if (!had[day][who][group])
					backup_gap_add(&a, &gaps, &s, str_of(accounts[who]),
					               arena_printf(&a, "%d", group));
				else if (!who)
					last[group] = day;
			}
			REQUIRE(gaps.n <= (size_t)2 * BACKUP_GAPS_MAX);
			s.scheduled.gaps = gaps;
			s.scheduled.partial = gaps.n ? run : (struct backup_run){ 0 };
			s.scheduled.good = gaps.n ? s.scheduled.good : run;
			for (int i = 0; i < 2 * GROUPS; i++) {
				const int who = i % 2, group = i / 2;
				const struct backup_run whole = backup_last_whole(
					&s, str_of(accounts[who]), arena_printf(&a, "%d", group));

				REQUIRE(!whole.started.ns || had[whole.started.ns][who][group]);
				REQUIRE(who || whole.started.ns == last[group]);
			}
		}
	}
}
