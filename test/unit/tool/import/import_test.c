#include "tool/import/transfer.h"

#include "unit/test.h"

TEST(documents_are_read_as_the_data_center_reads_them)
{
	const struct json *doc =
		doc_parse("{\"a\":{\"B\":1,\"b\":[\"x\\n\",null,2]},\"t\":true,\"n\":null}");

	CHECK_STR(PRINT(json_at(doc, "A/b")), "[\"x\\n\",null,2]");
	CHECK_STR(PRINT(json_at(doc_copy(doc), "A/B")), "[\"x\\n\",null,2]");
	CHECK(!json_at(doc, "n") && !json_at(doc, "t/deeper"));
	CHECK(!doc_parse("{\"a\":\"unfinished") && !doc_parse(NULL));
	CHECK_STR(PRINT(doc_with(doc, "a/b", NULL)), "{\"a\":{},\"t\":true,\"n\":null}");
	CHECK_STR(PRINT(doc_with(NULL, "q\"/r", TREE("1"))), "{\"q\\\"\":{\"r\":1}}");
}

TEST(what_is_not_set_passes_unchanged)
{
	const char *text =
		"{\"n\":[18446744073709551615,1.10,-0,1e400],\"Labels\":{\"a\":\"1\",\"A\":\"2\"}}";

	CHECK_STR(PRINT(doc_with(doc_parse(text), "Labels/b", NULL)), text);
}

TEST(setting_a_member_changes_no_other)
{
	static const char *const paths[] = { "a/x", "A/X", "a/y", "b", "c/d/e", "C/d/f" };
	static const int member[] = { 0, 0, 1, 2, 3, 4 };
	int64_t model[5] = { 0 };
	const struct json *doc = NULL;

	for (int round = 0; round < 500; round++) {
		size_t i = test_rand() % 6;
		int64_t value = (int64_t)(test_rand() % 4);

		model[member[i]] = value;
		doc = doc_with(doc, paths[i], value ? json_number(&doc_arena, value) : NULL);
		REQUIRE((doc = doc_parse(PRINT(doc))));
		for (size_t k = 0; k < 6; k++)
			CHECK_INT(json_int(doc, paths[k]), model[member[k]]);
	}
}

TEST(frames_may_be_cut_anywhere)
{
	const struct str frames = STR("\1\0\0\0\0\0\0\2ok"
	                              "\2\0\0\0\0\0\0\0"
	                              "\2\0\0\0\0\0\0\12why\n{\"sent"
	                              "\1\0\0\0\0\0\0\1!"
	                              "\2\0\0\0\0\0\0\21\":7,\"idle\":true}\n");

	for (int round = 0; round < 200; round++) {
		struct stream s = { .out = BUF_INIT(3), .line = BUF_INIT(100) };
		struct err e;

		for (struct str rest = frames, piece; rest.n; rest = str_drop(rest, piece.n)) {
			piece = str_head(rest, test_rand() % 20);
			REQUIRE_OK(stream_feed(&s, piece, &e), e);
		}
		CHECK_STR(buf_as_str(&s.out), "ok!");
		CHECK_STR(s.said, "why");
		CHECK(s.idle && s.sent == 7);
		CHECK_ERR(stream_feed(&s, frames, &e), e, "too large");
		buf_release(&s.out);
	}
}
