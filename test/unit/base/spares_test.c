#include "base/arena.h"
#include "base/spares.h"
#include "unit/test.h"

TEST(an_arena_gets_the_large_block_of_an_earlier_one_cleared)
{
	enum { BYTES = 100000 };
	struct arena a = ARENA_INIT;
	char *first, *second;

	spares_keep(true);
	first = memset(arena_alloc(&a, BYTES), 1, BYTES);
	arena_release(&a);
	second = arena_alloc(&a, BYTES - 1000);
	CHECK(second == first && !memchr(second, 1, BYTES - 1000));
	arena_release(&a);
	spares_keep(false);
}

TEST(a_spare_is_taken_only_if_it_fits_and_until_it_is_trimmed)
{
	size_t size = 10001;
	void *block = malloc(10000);

	spares_keep(true);
	spares_give(block, 10000);
	CHECK(!spares_take(&size));
	size = 5000;
	CHECK(!spares_take(&size));
	size = 6000;
	CHECK(spares_take(&size) == block && size == 10000);
	spares_give(block, size);
	spares_trim();
	CHECK(!spares_take(&size));
	spares_keep(false);
	spares_give(malloc(size), size);
	CHECK(!spares_take(&size));
}
