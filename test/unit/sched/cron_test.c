#include "sched/cron.h"

#include "base/arena.h"
#include "base/clock.h"
#include "unit/test.h"

#include <time.h>
#include <unistd.h>

/* The next `count` times after `from`, as "MM-DD hh:mm" in UTC. */
static const char *times(const char *text, const char *zone, const char *from, int count)
{
	static char out[256];
	struct err e = { 0 };
	struct cron c;
	int64_t at;
	size_t n = 0;

	REQUIRE(clock_parse_date(str_of(from), &at));
	REQUIRE_OK(cron_parse(str_of(text), str_of(zone), &c, &e), e);
	while (count--) {
		at = cron_next(&c, at);
		n += strftime(out + n, sizeof out - n, n ? ", %m-%d %H:%M" : "%m-%d %H:%M",
		              gmtime(&(time_t){ at / NS_PER_SECOND }));
	}
	return out;
}

TEST(the_syntax_is_that_of_crontab)
{
	const char *friday = "2027-01-01 03:00";

	CHECK_STR(times("0 3 * * *", "", friday, 2), "01-02 03:00, 01-03 03:00");
	CHECK_STR(times(" */25\t03  * * * ", "utc", friday, 3),
	          "01-01 03:25, 01-01 03:50, 01-02 03:00");
	CHECK_STR(times("5/30,7 1-5/4 * * *", "", friday, 3),
	          "01-01 05:05, 01-01 05:07, 01-01 05:35");
	CHECK_STR(times("0 0 * * SAT-sun", "", friday, 3), "01-02 00:00, 01-03 00:00, 01-09 00:00");
	CHECK_STR(times("0 0 * feb,Dec 7", "", friday, 1), "02-07 00:00");
	CHECK_STR(times("0 0 5 * mon", "", friday, 3), "01-04 00:00, 01-05 00:00, 01-11 00:00");
	CHECK_STR(times("0 0 */2 * mon", "", friday, 2), "01-11 00:00, 01-25 00:00");
	CHECK_STR(times("0 0 31 * *", "", friday, 2), "01-31 00:00, 03-31 00:00");
	CHECK_STR(times("0 0 29 2 */7", "", friday, 2), "02-29 00:00, 02-29 00:00");
	CHECK_STR(times("*/60 */24 ? * ?", "", friday, 2), "01-02 00:00, 01-03 00:00");
	CHECK_STR(times("0 0 ? * mon", "", friday, 2), "01-04 00:00, 01-11 00:00");
	CHECK_STR(times("@weekly", "Asia/Kathmandu", friday, 1), "01-02 18:15");
	CHECK_STR(times("@every 1h30m", "", friday, 2), "01-01 04:30, 01-01 06:00");
}

TEST(a_bad_schedule_is_refused_with_its_fault)
{
	static const char *const bad[][2] = {
		{ "", "five fields" },
		{ "0 3 * *", "five fields" },
		{ "0 0 3 * * *", "five fields" },
		{ "@reboot", "five fields" },
		{ "60 3 * * *", "minute \"60\"" },
		{ "0 5-3 * * *", "hour \"5-3\"" },
		{ "*/0 * * * *", "minute" },
		{ "*/90 * * * *", "at most /60" },
		{ "? * * * *", "minute" },
		{ "1, * * * *", "minute" },
		{ "-1 * * * *", "minute" },
		{ "*-5 * * * *", "minute" },
		{ "0 0 0 * *", "day of the month" },
		{ "0 0 * mon *", "month" },
		{ "0 0 * * 8", "day of the week" },
		{ "0 0 30 2 *", "no such day" },
		{ "@every", "interval" },
		{ "@every 1ms", "interval" },
		{ "@every 367d", "interval" },
	};
	char long_text[CRON_TEXT_MAX + 1];
	struct err e = { 0 };
	struct cron c;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK_ERR(cron_parse(str_of(bad[i][0]), STR_NONE, &c, &e), e, bad[i][1]);
	CHECK_ERR(cron_parse(STR("@daily"), STR("../etc/passwd"), &c, &e), e, "unknown time zone");
	memset(long_text, '1', sizeof long_text);
	CHECK_ERR(cron_parse(str_make(long_text, sizeof long_text), STR_NONE, &c, &e), e,
	          "at most");
}

TEST(summer_time_neither_skips_nor_repeats_a_daily_time)
{
	const char *berlin = "Europe/Berlin";

	CHECK_STR(times("30 2 * * *", berlin, "2027-03-27", 3),
	          "03-27 01:30, 03-28 01:00, 03-29 00:30");
	CHECK_STR(times("30 2 * * *", berlin, "2027-10-30", 3),
	          "10-30 00:30, 10-31 00:30, 11-01 01:30");
	CHECK_STR(times("30 * * * *", berlin, "2027-03-28", 3),
	          "03-28 00:30, 03-28 01:30, 03-28 02:30");
	CHECK_STR(times("30 * * * *", berlin, "2027-10-31", 3),
	          "10-31 00:30, 10-31 01:30, 10-31 02:30");
}

static uint64_t roll(uint64_t *state, uint64_t n)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (*state >> 33) % n;
}

/* The C library reads the zone's file by itself. */
static int64_t local_minute(int64_t minute)
{
	return minute + localtime(&(time_t){ minute * 60 })->tm_gmtoff / 60;
}

/* What cron does: it looks at the clock each minute, and catches up when that jumps ahead. */
static void compare_with_cron(const struct cron *c, int64_t from, bool hourly, uint64_t seed)
{
	int64_t reached = local_minute(from), next = cron_next(c, from * NS_PER_MINUTE);

	for (int64_t m = from + 1; m < from + 4 * INT64_C(1440); m++) {
		int64_t now = local_minute(m);
		bool due = false;

		for (int64_t l = hourly ? now : reached + 1; l <= now; l++)
			due |= c->bits[CRON_MINUTE] >> l % 60 & c->bits[CRON_HOUR] >> l / 60 % 24 &
			       1;
		reached = now > reached ? now : reached;
		if (due != (next == m * NS_PER_MINUTE)) {
			test_failed(__FILE__, __LINE__, "seed %d, %s: minute %lld", (int)seed,
			            c->zone->name, (long long)m);
			return;
		}
		next = due ? cron_next(c, next) : next;
	}
}

TEST(random_schedules_around_a_change_agree_with_a_cron_on_the_zone_files)
{
	static const char *const zones[] = {
		"Europe/Berlin",    "Europe/Dublin",       "America/New_York", "America/Santiago",
		"America/St_Johns", "Australia/Lord_Howe", "Pacific/Chatham",  "Africa/Cairo",
		"America/Nuuk",     "Antarctica/Troll",
	};
	auto_arena a = ARENA_INIT;

	if (access("/usr/share/zoneinfo/UTC", R_OK))
		SKIP("there is no tzdata");
	for (uint64_t seed = 1; seed <= 200; seed++) {
		const char *zone = zones[seed % (sizeof zones / sizeof *zones)];
		uint64_t state = seed;
		int64_t from = (20800 + (int64_t)roll(&state, 3000)) * 1440;
		int minute = (int)roll(&state, 60), step = 1 + (int)roll(&state, 59);
		bool hourly = !roll(&state, 4);
		struct str hours =
			hourly ? STR("*") : arena_printf(&a, "%d,23", (int)roll(&state, 4));
		struct cron c;

		setenv("TZ", zone, 1);
		tzset();
		while (local_minute(from + 2880) - local_minute(from) == 2880)
			from += 1440;
		REQUIRE(cron_parse(arena_printf(&a, "%d/%d %s * * *", minute, step, hours.p),
		                   str_of(zone), &c, NULL) == 0);
		compare_with_cron(&c, from, hourly, seed);
	}
}

TEST(the_refusal_of_a_long_name_gives_the_short_ones)
{
	struct cron cron;
	struct err why;

	CHECK_ERR(cron_parse(STR("0 3 * * Friday"), STR_NONE, &cron, &why), why, "thu, fri and");
	CHECK_ERR(cron_parse(STR("0 3 1 March *"), STR_NONE, &cron, &why), why, "feb, mar, apr");
}
