#include "model/metrics.h"

#include "codec/rec.h"
#include "unit/test.h"

TEST(a_histogram_keeps_its_empty_buckets_in_a_message)
{
	auto_arena a = ARENA_INIT;
	struct histogram sent = { .counts = { [2] = 5, [HISTOGRAM_BOUNDS] = 1 }, .sum_ns = 7 }, got;
	struct role_metrics in = { .fsyncs = histogram_export(&a, &sent) }, out = { 0 };
	struct str message = rec_encode_arena(&a, role_metrics_fields, &in);
	struct err e;

	REQUIRE_OK(rec_decode(&a, message, role_metrics_fields, &out, &e), e);
	histogram_import(&got, &out.fsyncs);
	CHECK(got.sum_ns == 7);
	for (int i = 0; i <= HISTOGRAM_BOUNDS; i++)
		CHECK(got.counts[i] == sent.counts[i]);
}
