#include "billing/calendar.h"

#include <errno.h>
#include <time.h>

#define DAY_LENGTH 10
#define GRACE_DAYS 3 /* for late reports and corrected prices */

struct str day_format(struct arena *a, int64_t day)
{
	char text[RFC3339_MAX];

	return arena_str(a, str_head(clock_rfc3339(day * NS_PER_DAY, text), DAY_LENGTH));
}

static bool date_parse(struct str text, const char *suffix, int64_t *day)
{
	auto_arena a = ARENA_INIT;
	int64_t ns;

	if (text.n > DAY_LENGTH || !(str_starts(text, STR("20")) || str_starts(text, STR("21"))) ||
	    str_find(text, ' ') >= 0 || str_find(text, 'T') >= 0 ||
	    !clock_parse_date(arena_printf(&a, "%.*s%s", STR_ARG(text), suffix), &ns))
		return false;
	*day = ns / NS_PER_DAY;
	return true;
}

int day_parse(struct str text, int64_t today, int64_t *day, struct err *e)
{
	*day = today + str_is(text, "tomorrow");
	if (str_is(text, "today") || str_is(text, "tomorrow") || date_parse(text, "", day))
		return 0;
	return err_set(e, EINVAL, "\"%.*s\" is not a day; write 2026-11-01, today or tomorrow",
	               STR_ARG(str_head(text, 40)));
}

static int64_t first_of_month(int64_t day)
{
	time_t seconds = day * 86400;
	struct tm tm = { 0 };

	gmtime_r(&seconds, &tm);
	return day - tm.tm_mday + 1;
}

struct period month_of(int64_t day)
{
	int64_t first = first_of_month(day);

	return (struct period){ first, first_of_month(first + 31) };
}

int64_t first_open_day(int64_t now_ns)
{
	return first_of_month(now_ns / NS_PER_DAY - GRACE_DAYS);
}

int period_parse(struct str month, struct str from, struct str to, int64_t today,
                 struct period *out, struct err *e)
{
	int64_t day = today;

	if (month.n && (from.n || to.n))
		return err_set(e, EINVAL, "give either a month or the days from and to");
	if (month.n && !date_parse(month, "-01", &day))
		return err_set(e, EINVAL, "\"%.*s\" is not a month; write it like 2026-11",
		               STR_ARG(str_head(month, 40)));
	*out = month_of(day);
	if (!from.n && !to.n)
		return 0;
	if (day_parse(to.n ? to : STR("tomorrow"), today, &out->to, e))
		return -1;
	out->from = first_of_month(out->to - 1);
	if (from.n && day_parse(from, today, &out->from, e))
		return -1;
	if (out->to <= out->from || out->to - out->from > PERIOD_DAYS_MAX)
		return err_set(e, EINVAL,
		               "a bill covers 1 to %d days; the day \"to\" is not included",
		               PERIOD_DAYS_MAX);
	return 0;
}
