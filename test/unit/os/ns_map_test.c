/* Id maps: every id inside is mapped once, and never to another container's private range. */
#include "unit/test.h"

#include "model/container/container.h"
#include "os/ns.h"

static uint64_t end_of(struct ns_extent x)
{
	return (uint64_t)x.outside + x.count;
}

TEST(the_map_of_every_slot_is_one_to_one)
{
	uint64_t seed = 0;

	for (uint32_t slot = 0; slot < 65000; slot++) { /* as many as earlier builds gave out */
		uint32_t first = UID_BASE + slot * UID_RANGE, next = 0;
		struct ns_extent map[3];

		ns_map_plan(first, UID_RANGE, seed, map);
		seed = seed * 6364136223846793005u + 1442695040888963407u;
		REQUIRE(map[0].outside == first && map[0].count == UID_RANGE);
		for (int i = 0; i < 3 && map[i].count; i++) {
			REQUIRE(map[i].inside == next && end_of(map[i]) < UINT32_MAX);
			REQUIRE(i == 0 || map[i].outside >= NS_RING_FIRST);
			for (int k = 0; k < i; k++)
				REQUIRE(end_of(map[k]) <= map[i].outside ||
				        end_of(map[i]) <= map[k].outside);
			next += map[i].count;
		}
		REQUIRE(next - 1 == NS_ID_MAX);
	}
}
