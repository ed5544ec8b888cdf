#include "api/problem/cache.h"
#include "unit/test.h"

TEST(only_a_costly_result_is_kept_and_only_for_a_while)
{
	struct problem one = { .name = STR("web"), .text = STR("down"), .wait = WAIT_LONG };
	auto_arena a = ARENA_INIT;
	struct problems kept;

	problem_cache_put(STR("cheap"), 0, 1000, (struct problems){ &one, 1 });
	problem_cache_put(STR("costly"), 0, 50000, (struct problems){ &one, 1 });
	problem_cache_put(STR("huge"), 0, 50000000, (struct problems){ 0 });
	CHECK(!problem_cache_get(STR("cheap"), 0, &a, &kept));
	REQUIRE(problem_cache_get(STR("costly"), 4999, &a, &kept));
	CHECK(kept.n == 1 && str_is(kept.v[0].text, "down") && kept.v[0].wait == WAIT_LONG);
	CHECK(!problem_cache_get(STR("costly"), 5000, &a, &kept));
	CHECK(problem_cache_get(STR("huge"), 29999, &a, &kept) && kept.n == 0);
	CHECK(!problem_cache_get(STR("huge"), 30000, &a, &kept));
}
