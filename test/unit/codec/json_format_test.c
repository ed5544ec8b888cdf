#include "codec/json_format.h"

#include "unit/test.h"

TEST(only_what_stands_in_quotes_is_escaped)
{
	auto_arena a = ARENA_INIT;
	struct str two[] = { STR_NONE, STR("a\0b") };

	CHECK_STR(json_format(&a, "{'%s\n%d':[%s,%lld,%zu,'']}\n", "\"'%s", -1, "\"raw\"",
	                      -(1LL << 40), (size_t)7),
	          "{\"\\\"'%s\\n-1\":[\"raw\",-1099511627776,7,\"\"]}\n");
	CHECK_STR(json_strings(&a, (struct strs){ two, 2 }), "[\"\",\"a\\u0000b\"]");
	CHECK_STR(json_strings(&a, (struct strs){ 0 }), "[]");
}

TEST(any_text_reads_back)
{
	unsigned seed = 1;

	for (size_t round = 0; round < 2000; round++) {
		auto_arena a = ARENA_INIT;
		char text[400] = "";
		struct json_reader r;
		struct str back;

		for (size_t i = 0; i < round % sizeof text; i++)
			text[i] = (char)(1 + rand_r(&seed) % 127);
		r = json_reader_of(&a, json_format(&a, "'%s'", text));
		REQUIRE(json_read_str(&r, &back) && json_finish(&r, NULL) == 0);
		CHECK_STR(back, text);
	}
}
