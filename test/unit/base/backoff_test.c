#include "base/backoff.h"

#include "unit/test.h"

TEST(it_doubles_up_to_the_limit)
{
	for (int64_t most = 1; most < 300; most++)
		for (int64_t times = 0, want = 7; times < 100; times++, want *= 2) {
			want = want < most ? want : most;
			CHECK_INT(backoff(7, times, most), want);
		}
	CHECK_INT(backoff(3, 62, INT64_MAX), INT64_MAX);
}
