#include "model/node/waiting.h"

#include "unit/test.h"

TEST(a_code_is_read_as_people_type_it)
{
	auto_arena a = ARENA_INIT;
	struct str code = join_code(&a, STR("00443214c74254b6"));

	CHECK(str_is(code, "0123-4567-89AB"));
	CHECK(join_code_matches(code, STR("ol23 4567 89ab")));
	CHECK(join_code_matches(code, STR("OI23456789AB-")));
	CHECK(!join_code_matches(code, STR("0123-4567-89ABC")));
	for (size_t n = 0; n < code.n; n++)
		CHECK(!join_code_matches(code, str_head(code, n)));
}

TEST(each_of_sixty_bits_changes_the_code)
{
	auto_arena a = ARENA_INIT;

	for (int i = 0; i < 600; i++) {
		unsigned long long key = test_rand(), other = key ^ 16ULL << i % 60;

		CHECK(!join_code_matches(join_code(&a, arena_printf(&a, "%016llx", key)),
		                         join_code(&a, arena_printf(&a, "%016llx", other))));
	}
}

static bool ask(struct waiting_table *t, int key, int address, int64_t now_ms)
{
	auto_arena a = ARENA_INIT;
	struct waiting w = { .key = arena_printf(&a, "%064d", key),
		             .name = STR("n"),
		             .address = arena_printf(&a, "%d", address) };

	return waiting_add(t, &w, now_ms);
}

TEST(a_flood_displaces_no_waiting_machine)
{
	auto_arena a = ARENA_INIT;
	struct waiting_table *t = arena_new(&a, struct waiting_table);

	CHECK(ask(t, 0, 0, 0));
	for (int i = 1; i < 20; i++)
		CHECK(ask(t, i, 1, 0) == (i <= WAITING_PER_ADDRESS));
	for (int i = 20; i < 2 * WAITING_MAX; i++)
		ask(t, i, i, 0);
	CHECK(ask(t, 0, 0, 1));
	CHECK(waiting_all(t, &a, 1).n == WAITING_MAX);
	CHECK(waiting_all(t, &a, WAITING_EXPIRY_MS).n == 1);
	CHECK(ask(t, 5000, 1, WAITING_EXPIRY_MS));
}
