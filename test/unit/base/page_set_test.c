#include "unit/test.h"

#include "base/page_set.h"

#include <sys/mman.h>
#include <sys/param.h>

#define SPAN 20000

TEST(a_page_set_agrees_with_an_array_after_a_trip_through_a_file)
{
	const int file = memfd_create("", 0);

	for (int round = 0; round < 100; round++) {
		const int64_t first = (int64_t)(test_rand() % SPAN),
			      limit = (int64_t)(test_rand() % SPAN);
		bool wanted[SPAN] = { 0 }, found[SPAN] = { 0 };
		auto_page_set a = { 0 }, b = { 0 }, all = { 0 };

		for (int i = 0; i < round; i++) {
			int64_t from = (int64_t)(test_rand() % SPAN);
			int64_t to = from + (int64_t)(test_rand() % (i % 20 == 9 ? 5000 : 70));

			page_set_add(i % 2 ? &a : &b, from, to);
			for (int64_t page = MAX(from, first); page < MIN(to, limit); page++)
				wanted[page] = true;
		}
		page_set_add_all(&a, &b);
		REQUIRE(page_set_write(&a, file, &(int64_t){ 0 }) &&
		        page_set_read(&all, file, &(int64_t){ 0 }));
		for (int64_t from = first, to; page_set_next_run(&all, limit, &from, &to);
		     from = to) {
			REQUIRE(from < to && to <= limit && !wanted[to]);
			memset(found + from, true, (size_t)(to - from));
		}
		REQUIRE(memcmp(wanted, found, SPAN) == 0);
	}
}

TEST(a_page_set_that_has_overflowed_is_not_passed_on)
{
	auto_page_set s = { 0 }, sum = { 0 };

	for (int64_t leaf = 0; leaf <= PAGE_SET_LEAVES_MAX; leaf++) {
		REQUIRE(!s.overflowed);
		page_set_add_word(&s, leaf * PAGE_LEAF_WORDS, 1);
	}
	page_set_add_all(&sum, &s);
	CHECK(!page_set_write(&sum, memfd_create("", 0), &(int64_t){ 0 }));
}
