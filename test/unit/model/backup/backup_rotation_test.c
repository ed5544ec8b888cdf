#include "model/backup/backup_rotation.h"

#include "unit/test.h"

#define START_NS (20000 * NS_PER_DAY)

TEST(a_new_or_damaged_repository_is_read_whole_and_then_a_part_each_day)
{
	struct scheduled_backups s = { 0 };
	auto_arena a = ARENA_INIT;

	CHECK_INT(backup_parts_due(&s, START_NS, NS_PER_DAY), BACKUP_WHOLE);
	backup_parts_note(&a, &s, BACKUP_WHOLE, START_NS);
	CHECK_INT(backup_parts_due(&s, START_NS + NS_PER_HOUR, NS_PER_HOUR), 0);
	for (int day = 1; day < 100; day++) {
		int64_t now_ns = START_NS + day * NS_PER_DAY, part = INT64_C(1)
		                                                     << (day - 1) % BACKUP_PARTS;

		CHECK_INT(backup_parts_due(&s, now_ns, NS_PER_DAY), part);
		backup_parts_note(&a, &s, part, now_ns);
	}
	s.damage = STR("a file is missing");
	CHECK_INT(backup_parts_due(&s, START_NS + 100 * NS_PER_DAY, NS_PER_DAY), BACKUP_WHOLE);
}

/* Some backups come early, as with --now. */
TEST(at_any_interval_all_is_read_within_a_month)
{
	for (int64_t every_ns = NS_PER_HOUR; every_ns <= BACKUP_ROTATION_NS;
	     every_ns += 7 * NS_PER_HOUR) {
		uint64_t seed = (uint64_t)every_ns;
		struct scheduled_backups s = { 0 };
		auto_arena a = ARENA_INIT;

		for (int64_t now_ns = START_NS; now_ns < START_NS + 200 * NS_PER_DAY;) {
			backup_parts_note(&a, &s, backup_parts_due(&s, now_ns, every_ns), now_ns);
			seed = seed * 6364136223846793005u + 1442695040888963407u;
			now_ns += seed >> 62 ? every_ns : (int64_t)(seed % (uint64_t)every_ns);
			REQUIRE(now_ns - s.verified.ns <= BACKUP_ROTATION_NS);
		}
	}
}
