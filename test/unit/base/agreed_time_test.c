#include "base/agreed_time.h"

#include "unit/test.h"

#include <stdlib.h>

TEST(only_a_majority_moves_the_time)
{
	for (int round = 0; round < 2000; round++) {
		size_t n = 2 + test_rand() % 6, wrong = test_rand() % (n / 2 + 1);
		int64_t readings[8];

		for (size_t i = 0; i < n; i++)
			readings[i] = i < wrong ? (int64_t)(test_rand() % 1000) : 500;
		CHECK_INT(agreed_median(500, readings, n), 500);
		if (2 * wrong < n)
			CHECK_INT(agreed_median((int64_t)(test_rand() % 1000), readings, n), 500);
	}
}

TEST(nothing_is_old_until_the_time_is_known)
{
	int64_t yesterday = clock_wall_ns() - NS_PER_DAY;

	CHECK_INT(agreed_known_ns(), 0);
	agreed_time_set(yesterday - clock_boot_ms() * NS_PER_MS, true);
	CHECK(llabs(agreed_known_ns() - yesterday) < NS_PER_HOUR);
	CHECK(llabs(agreed_request_ns() - clock_wall_ns()) < NS_PER_HOUR);
}
