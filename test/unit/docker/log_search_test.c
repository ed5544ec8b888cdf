#include "docker/log_search.h"

#include "unit/test.h"

static void search(struct str line, size_t piece_bytes, struct log_search *s, struct buf *out)
{
	for (struct str piece; (piece = str_head(line, piece_bytes)).n;
	     line = str_drop(line, piece.n)) {
		size_t from = out->n;

		buf_str(out, piece);
		log_search_filter(s, STR("NEEDLE"), piece, out, from);
	}
}

TEST(a_line_is_found_whole_wherever_it_is_cut)
{
	for (size_t bytes = 1; bytes < 30; bytes++) {
		auto_buf out = BUF_INIT(SIZE_MAX);
		struct log_search s = { 0 };

		search(STR("hay and a nee\n"), bytes, &s, &out);
		search(STR("dle in hay\n"), bytes, &s, &out);
		search(STR("hay, a needle, and hay\n"), bytes, &s, &out);
		search(STR("only hay\n"), bytes, &s, &out);
		CHECK_STR(buf_as_str(&out), "hay, a needle, and hay\n");
	}
}

TEST(little_of_an_endless_line_is_held)
{
	auto_buf out = BUF_INIT(SIZE_MAX);
	struct log_search s = { 0 };

	for (int i = 0; i < 20000; i++)
		search(STR("hay and hay and hay and hay, a nee"), 100, &s, &out);
	search(STR("dle\n"), 100, &s, &out);
	CHECK(str_ends(buf_as_str(&out), STR("a needle\n")));
	CHECK(out.n < LOG_SEARCH_HELD_MAX + 100);
}
