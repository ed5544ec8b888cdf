#include "unit/test.h"

#include "base/page_set.h"
#include "volume/copy/page_sums.h"
#include "volume/copy/stream.h"

#include <sys/param.h>

#define FILE_BYTES (3 * COPY_BLOCK)
#define FILE_PAGES (FILE_BYTES / PAGE_BYTES)

static char file[FILE_BYTES];

static int64_t below(int64_t limit)
{
	return (int64_t)(test_rand() % (uint64_t)limit);
}

static int64_t first_difference(struct page_sums *s)
{
	int64_t wrong = -1;

	for (int64_t block = 0; wrong < 0 && block < FILE_BYTES; block += COPY_BLOCK)
		wrong = page_sums_compare(s, block, file + block);
	return wrong;
}

static void change_both(struct page_sums *s)
{
	const int64_t from = below(FILE_PAGES) * PAGE_BYTES, length = 1 + below(FILE_BYTES - from);

	memset(file + from, 0, (size_t)roundup(length, PAGE_BYTES));
	if (below(3)) {
		memset(file + from, (int)below(4), (size_t)length);
		page_sums_write(s, from, str_make(file + from, (size_t)length));
	} else {
		page_sums_punch(s, from, from + length);
	}
}

TEST(sums_follow_random_changes_and_find_any_other_byte)
{
	struct page_sums *s = page_sums_new();

	for (int round = 0; round < 40; round++) {
		const int64_t at = below(FILE_BYTES);

		change_both(s);
		CHECK_INT(first_difference(s), -1);
		file[at] ^= 1;
		CHECK_INT(first_difference(s), at - at % PAGE_BYTES);
		file[at] ^= 1;
	}
	page_sums_free(s);
}

TEST(a_page_that_was_sent_is_missed_in_a_hole_unless_it_was_cut_off)
{
	const int64_t far = (INT64_C(1) << 50) + PAGE_BYTES;
	struct page_sums *s = page_sums_new();

	page_sums_write(s, far, STR("x"));
	page_sums_punch(s, far + 1, INT64_MAX);
	CHECK_INT(page_sums_find_uncompared(s), far);
	page_sums_punch(s, 0, INT64_MAX);
	CHECK_INT(page_sums_find_uncompared(s), -1);
	page_sums_free(s);
}

TEST(blocks_beyond_the_limit_always_match)
{
	const int64_t limit = (int64_t)page_sums_blocks_max() * COPY_BLOCK;
	struct page_sums *s = page_sums_new();

	for (int64_t block = 0; block <= limit; block += COPY_BLOCK)
		page_sums_write(s, block, STR("x"));
	memset(file, 'y', COPY_BLOCK);
	CHECK_INT(page_sums_compare(s, limit - COPY_BLOCK, file), limit - COPY_BLOCK);
	CHECK_INT(page_sums_compare(s, limit, file), -1);
	CHECK(page_sums_are_partial(s));
	page_sums_free(s);
}
