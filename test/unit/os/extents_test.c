#include "unit/test.h"

#include "os/extents.h"

/* Of a file of 64 pages. `places` gets each page's place, and 0 for none. */
static struct extents draw(struct extent *room, int64_t *places)
{
	struct extents x = { room, 0 };

	for (int64_t from = 0, to; (to = from + 1 + (int64_t)(test_rand() % 9)) <= 64; from = to) {
		int64_t shift = (int64_t)(test_rand() % 3) * 50;

		if (shift)
			x.v[x.n++] = (struct extent){ from, to, shift };
		for (int64_t page = from; shift && page < to; page++)
			places[page] = page + shift;
	}
	return x;
}

TEST(extents_tell_exactly_the_pages_that_have_moved_or_were_written)
{
	for (int round = 0; round < 500; round++) {
		auto_page_set moved = { 0 }, written = { 0 }, hit = { 0 };
		int64_t old[64] = { 0 }, now[64] = { 0 };
		struct extent room[2][64];
		const struct extents a = draw(room[0], old), b = draw(room[1], now);

		for (int word = 0; word < 3; word++)
			page_set_add_word(&written, word, test_rand() & ~UINT64_C(1));
		extents_compare(&a, &b, &moved);
		extents_translate(&a, &written, &hit);
		for (int page = 0; page < 64; page++) {
			REQUIRE((page_set_word(&moved, 0) >> page & 1) == (old[page] != now[page]));
			REQUIRE((page_set_word(&hit, 0) >> page & 1) ==
			        (page_set_word(&written, old[page] / 64) >> old[page] % 64 & 1));
		}
	}
}
