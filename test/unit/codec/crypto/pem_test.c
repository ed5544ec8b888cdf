#include "codec/crypto/pem.h"
#include "unit/test.h"

#define FIRST  "-----BEGIN A-----\nYQ==\n-----END A-----"
#define SECOND "-----BEGIN B-----\nYg==\n-----END B-----"
#define MARK   "\xef\xbb\xbf"

TEST(files_that_cat_has_joined_keep_their_blocks)
{
	static const char *const texts[] = {
		FIRST "\n" SECOND "\n",
		FIRST SECOND,
		MARK FIRST "\r\n" MARK SECOND,
		MARK FIRST MARK SECOND "\r\n",
	};
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		struct str rest = str_of(texts[i]);
		struct pem block;
		struct err e;

		CHECK(pem_next(&a, &rest, &block, &e) == 1 && str_is(block.bytes, "a"));
		CHECK(pem_next(&a, &rest, &block, &e) == 1 && str_is(block.bytes, "b"));
		CHECK(pem_next(&a, &rest, &block, &e) == 0);
	}
}

TEST(other_text_after_an_end_marker_is_refused)
{
	struct str rest = STR(FIRST "junk\n");
	auto_arena a = ARENA_INIT;
	struct pem block;
	struct err e;

	CHECK(pem_next(&a, &rest, &block, &e) == -1);
}
