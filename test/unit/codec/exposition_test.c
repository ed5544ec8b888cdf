#include "codec/exposition.h"

#include "base/arena.h"
#include "unit/test.h"

#include <stdlib.h>

TEST(a_label_cannot_end_its_quotes_or_its_line)
{
	auto_buf b = BUF_INIT(4096);

	metric_sample(metric_family(&b, "m", "gauge", "Help."),
	              LABELS({ "a", STR("\"} 1\n\\\xff") }, { "b", STR("") }), -2);
	CHECK_STR(buf_as_str(&b),
	          "# HELP m Help.\n# TYPE m gauge\nm{a=\"\\\"} 1?\\\\?\",b=\"\"} -2\n");
}

TEST(a_bucket_counts_what_is_at_most_its_bound)
{
	auto_arena a = ARENA_INIT;
	auto_buf b = BUF_INIT(4096);
	struct histogram h = { 0 };
	unsigned seed = 1;
	int wanted[HISTOGRAM_BOUNDS] = { 0 };

	for (int i = 0; i < 1000; i++) {
		int64_t ns = histogram_bounds_ns[rand_r(&seed) % HISTOGRAM_BOUNDS];

		ns += rand_r(&seed) % 3 - 1;
		histogram_observe(&h, ns);
		for (int k = 0; k < HISTOGRAM_BOUNDS; k++)
			wanted[k] += ns <= histogram_bounds_ns[k];
	}
	metric_histogram((struct metric_family){ &b, "m" }, NULL, &h);
	for (int k = 0; k < HISTOGRAM_BOUNDS; k++) {
		struct str line = arena_printf(&a, "m_bucket{le=\"%g\"} %d\n",
		                               (double)histogram_bounds_ns[k] / 1e9, wanted[k]);

		CHECK(str_find_str(buf_as_str(&b), line) >= 0);
	}
	CHECK(str_find_str(buf_as_str(&b), STR("m_bucket{le=\"+Inf\"} 1000\n")) >= 0);
	CHECK(str_ends(buf_as_str(&b), STR("m_count 1000\n")));
}
