#include "codec/text.h"

#include "unit/test.h"

TEST(files_as_editors_save_them)
{
	const struct pair cases[] = {
		{ STR(""), STR("") },
		{ STR("\xef\xbb\xbfx\r\ny\rz\n"), STR("x\ny\nz\n") },
		{ STR("\xff\xfex\0\xfc\0\r\0\n\0"), STR("x\u00fc\n") },
		{ STR("\xfe\xff\0x\xd8\x3d\xde\x00"), STR("x\U0001f600") },
		{ STR("x\0y\0"), STR("xy") },
		{ STR("\0x\0y"), STR("xy") },
		{ STR("j\xfcrgen \x80 \xc3\xbc"), STR("j\u00fcrgen \u20ac \u00fc") },
		{ STR("x\u00a0y\n\ufeffz\x1a"), STR("x y\nz") },
	};
	auto_arena a = ARENA_INIT;
	struct err e = { 0 };
	struct str got;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		REQUIRE_OK(text_decode(&a, cases[i].key, &got, &e), e);
		CHECK_STR(got, cases[i].val);
	}
	REQUIRE_OK(text_transcode(&a, STR("\xef\xbb\xbfx\xfc\r\n"), &got, &e), e);
	CHECK_STR(got, "x\xfc\r\n");
}

TEST(what_is_not_text_is_named)
{
	auto_arena a = ARENA_INIT;
	struct err e = { 0 };
	struct str got;

	CHECK_ERR(text_decode(&a, STR("\177ELF\0\0"), &got, &e), e, "binary");
	CHECK_ERR(text_decode(&a, STR("\xff\xfex\0y"), &got, &e), e, "damaged UTF-16");
	CHECK_ERR(text_decode(&a, STR("\xff\xfe\x3d\xd8"), &got, &e), e, "damaged UTF-16");
	CHECK_ERR(text_decode(&a, STR("\xff\xfe\0\0x\0\0\0"), &got, &e), e, "UTF-32");
	CHECK_ERR(text_decode(&a, str_make("", TEXT_MAX + 1), &got, &e), e, "16 MiB");
}

TEST(any_bytes_decode_to_utf8_that_decodes_to_itself)
{
	for (int i = 0; i < 2000; i++) {
		auto_arena a = ARENA_INIT;
		uint64_t bytes[] = { test_rand(), test_rand() };
		struct str once, twice;

		if (i % 2)
			bytes[0] = bytes[0] << 16 | 0xfeff;
		if (text_decode(&a, str_make(bytes, sizeof bytes), &once, NULL))
			continue;
		CHECK(str_is_utf8(once));
		REQUIRE(text_decode(&a, once, &twice, NULL) == 0);
		CHECK_STR(twice, once);
	}
}

TEST(values_as_people_paste_them)
{
	auto_arena a = ARENA_INIT;

	CHECK_STR(text_value(STR(" \"a b\"\r\n")), "a b");
	CHECK_STR(text_value(STR("\u00a0\u201cx\u201d")), "x");
	CHECK_STR(text_value(STR("'")), "'");
	CHECK_STR(text_value(STR("'x\"")), "'x\"");
	CHECK_STR(text_unwrap(&a, STR("'ab\r\n  cd'\n")), "abcd");
	CHECK_STR(text_unwrap(&a, STR_NONE), "");
}
