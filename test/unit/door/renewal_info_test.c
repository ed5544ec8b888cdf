#include "door/renewal_info.h"

#include "base/clock.h"
#include "unit/test.h"

static int time_in(struct arena *a, const char *start, const char *end, struct str id, int64_t *ns)
{
	struct str answer = arena_printf(
		a,
		"{\"suggestedWindow\":{\"start\":\"%s\",\"end\":\"%s\"},\"explanationURL\":\"x\"}",
		start, end);
	struct err e;

	return renewal_info_time(a, answer, id, ns, &e);
}

TEST(the_id_is_that_of_the_example_in_rfc_9773)
{
	struct x509 leaf = { .authority_key_id = STR("\x69\x88\x5b\x6b\x87\x46\x40\x41\xe1\xb3"
		                                     "\x7b\x84\x7b\xa0\xae\x2c\xde\x01\xc8\xd4"),
		             .serial = STR("\x00\x87\x65\x43\x21") };
	auto_arena a = ARENA_INIT;

	CHECK_STR(renewal_info_id(&a, &leaf), "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE");
	leaf.authority_key_id = STR("\xfb\xff");
	CHECK_STR(renewal_info_id(&a, &leaf), "-_8.AIdlQyE");
	leaf.authority_key_id = STR_NONE;
	CHECK(!renewal_info_id(&a, &leaf).n);
}

TEST(renewals_are_spread_over_the_window_and_doors_agree)
{
	const char *start = "2024-10-04T01:00:00+01:00", *end = "2024-10-04T04:00:00.000Z";
	int64_t start_ns = 20000 * NS_PER_DAY, ns, again_ns;
	auto_arena a = ARENA_INIT;
	int in_hour[4] = { 0 };

	for (int i = 0; i < 400; i++) {
		struct str id = arena_printf(&a, "id%llu", (unsigned long long)test_rand());

		REQUIRE(time_in(&a, start, end, id, &ns) == 0);
		REQUIRE(time_in(&a, start, end, id, &again_ns) == 0);
		REQUIRE(ns == again_ns && ns >= start_ns && ns < start_ns + 4 * NS_PER_HOUR);
		in_hour[(ns - start_ns) / NS_PER_HOUR]++;
	}
	for (int hour = 0; hour < 4; hour++)
		CHECK(in_hour[hour] > 50);
}

TEST(a_window_that_makes_no_sense_is_refused)
{
	static const char *const windows[][2] = {
		{ "2024-10-04T00:00:00Z", "2024-10-04T00:00:00Z" },
		{ "2024-10-05T00:00:00Z", "2024-10-04T00:00:00Z" },
		{ "1700-01-01T00:00:00Z", "2200-01-01T00:00:00Z" },
		{ "2024-10-04T00:00:00Z", "9999-01-01T00:00:00Z" },
		{ "", "2024-10-04T00:00:00Z" },
		{ "soon", "later" },
	};
	auto_arena a = ARENA_INIT;
	struct err e;
	int64_t ns;

	for (size_t i = 0; i < sizeof windows / sizeof *windows; i++)
		CHECK(time_in(&a, windows[i][0], windows[i][1], STR("id"), &ns) < 0);
	CHECK(renewal_info_time(&a, STR("{}"), STR("id"), &ns, &e) < 0);
	CHECK(renewal_info_time(&a, STR("<html>"), STR("id"), &ns, &e) < 0);
}
