#include "base/ranges.h"
#include "unit/test.h"

static unsigned port_of(const uint8_t *number)
{
	return (unsigned)number[RANGE_BYTES - 2] << 8 | number[RANGE_BYTES - 1];
}

TEST(merging_keeps_the_members_and_leaves_gaps)
{
	for (int round = 0; round < 200; round++) {
		bool want[600] = { 0 }, got[600] = { 0 };
		auto_arena a = ARENA_INIT;
		struct range_set s = { 0 };

		for (int i = 0; i < round % 40; i++) {
			size_t first = test_rand() % 570, more = test_rand() % 30;

			range_set_add(&a, &s,
			              range_of_ports((uint16_t)first, (uint16_t)(first + more)));
			memset(want + first, true, more + 1);
		}
		range_set_merge(&s);
		for (size_t i = 0; i < s.n; i++) {
			CHECK(i == 0 || port_of(s.v[i - 1].last) + 1 < port_of(s.v[i].first));
			for (unsigned p = port_of(s.v[i].first); p <= port_of(s.v[i].last); p++)
				got[p] = true;
		}
		CHECK(memcmp(want, got, sizeof want) == 0);
	}
}
