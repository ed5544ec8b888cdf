#include "base/portion.h"

#include "base/arena.h"
#include "base/map_values.h"
#include "unit/test.h"

#include <sys/param.h>

TEST(the_level_is_the_highest_that_fits_and_at_least_an_equal_share)
{
	for (int round = 0; round < 500; round++) {
		size_t owners = 1 + test_rand() % 20, room = test_rand() % 5000;
		size_t has[20], level, at_level = 0, above_it = 0;
		auto_arena a = ARENA_INIT;
		auto_map held = { 0 };

		for (size_t i = 0; i < owners; i++) {
			has[i] = test_rand() % (test_rand() % 2 ? 50 : 3000);
			portion_add(&held, arena_printf(&a, "%zu", i), has[i]);
		}
		level = portion_level(&held, room);
		for (size_t i = 0; i < owners; i++) {
			at_level += MIN(has[i], level);
			above_it += MIN(has[i], level + 1);
		}
		CHECK(level >= room / owners && at_level <= room);
		CHECK(level == room || above_it > room);
	}
}
