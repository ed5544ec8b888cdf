#include "unit/test.h"

#include "model/volume_snapshot.h"

TEST(schedules_parse_or_are_refused)
{
	static const struct {
		const char *snapshot, *keep;
		int64_t seconds, kept; /* 0: refused */
	} cases[] = {
		{ "1h", NULL, 3600, 24 },    { "1h30m,keep=3", NULL, 5400, 3 },
		{ "7d", "4", 604800, 4 },    { "", NULL, 0, 0 },
		{ "0d", NULL, 0, 0 },        { "-1h", NULL, 0, 0 },
		{ "367d", NULL, 0, 0 },      { "1h,", NULL, 0, 0 },
		{ "1h,keep=0", NULL, 0, 0 }, { "1h,keep=2", "2", 0, 0 },
		{ "1h", "1001", 0, 0 },      { "99999999999999999999h", NULL, 0, 0 },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct pair options[] = { { STR("snapshot"), str_of(cases[i].snapshot) },
			                  { STR("keep"), str_of(cases[i].keep) } };
		struct snapshot_schedule s;
		struct err e;

		if (snapshot_schedule_parse(&(struct pairs){ options, cases[i].keep ? 2 : 1 }, &s,
		                            &e))
			s = (struct snapshot_schedule){ 0 };
		CHECK_INT(s.interval_ns / 1000000000, cases[i].seconds);
		CHECK_INT(s.keep, cases[i].kept);
	}
}
