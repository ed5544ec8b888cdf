#include "sched/cron.h"

#include "base/clock.h"

#include <errno.h>
#include <sys/param.h>
#include <time.h>

#define SHOWN(s)       STR_ARG(str_head(s, 40))
#define DAY_MINUTES    1440
#define ALL_HOURS      0xffffff
#define SEARCH_DAYS    (40 * 366) /* the longest wait for February 29 on a given weekday */
#define EVERY_MAX_DAYS 366

static const struct range {
	const char *what, *names; /* three letters for each value */
	int64_t least, most;
	const char *hint;
} ranges[CRON_FIELDS] = {
	{ "minute", "", 0, 59, "" },
	{ "hour", "", 0, 23, "" },
	{ "day of the month", "", 1, 31, "" },
	{ "month", "janfebmaraprmayjunjulaugsepoctnovdec", 1, 12,
	  "; the names are jan, feb, mar, apr, may, jun, jul, aug, sep, oct, nov and dec" },
	{ "day of the week", "sunmontuewedthufrisat", 0, 7,
	  "; the names are sun, mon, tue, wed, thu, fri and sat" },
};

static const char *const nicknames[][2] = {
	{ "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
	{ "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
	{ "@annually", "0 0 1 1 *" },
};

static bool value_parse(const struct range *r, struct str text, int64_t *out)
{
	*out = r->least;
	for (const char *name = r->names; *name; name += 3, ++*out)
		if (str_eq_nocase(text, str_make(name, 3)))
			return true;
	return str_to_i64(text, out) && *out >= r->least && *out <= r->most;
}

/* A step may go once around the field, as in every 24th hour. A longer one cannot mean what it
 * seems to say: no schedule of five fields runs every 90 minutes. */
static int64_t step_max(const struct range *r)
{
	return r->least == 0 && r != &ranges[CRON_WEEKDAY] ? r->most + 1 : r->most;
}

/* An item is a star, a value or a range, and may have a step. */
static bool item_parse(const struct range *r, struct str item, uint64_t *bits, bool *is_lenient)
{
	int64_t from = r->least, to = r->most, step = 1;
	struct str first, last, by;
	bool stepped = str_cut(item, '/', &item, &by), spans = str_cut(item, '-', &first, &last);

	if ((stepped && (!str_to_i64(by, &step) || step < 1 || step > step_max(r))) ||
	    (!str_is(item, "*") && !value_parse(r, first, &from)) ||
	    (spans && !value_parse(r, last, &to)))
		return false;
	*is_lenient |= step > r->most;
	if (!spans && !stepped && !str_is(item, "*"))
		to = from;
	if (r == &ranges[CRON_WEEKDAY] && from && !to) /* as in sat-sun */
		to = 7;
	for (int64_t n = from; n <= to; n += step)
		*bits |= UINT64_C(1) << n;
	return from <= to;
}

static int field_parse(const struct range *r, struct str text, uint64_t *bits, bool *is_lenient,
                       struct err *e)
{
	struct str item;

	for (bool more = true; more;) {
		more = str_cut(text, ',', &item, &text);
		if (!item_parse(r, item, bits, is_lenient))
			return err_set(
				e, EINVAL,
				"invalid %s \"%.*s\": use *, a value from %d to %d, or a rising "
				"range, with a step of at most /%d%s",
				r->what, SHOWN(item), (int)r->least, (int)r->most, (int)step_max(r),
				r->hint);
	}
	return 0;
}

static struct str word_take(struct str *rest)
{
	struct str word = { rest->p, 0 };

	while (word.n < rest->n && word.p[word.n] != ' ' && word.p[word.n] != '\t')
		word.n++;
	*rest = str_trim(str_drop(*rest, word.n));
	return word;
}

static int fields_parse(struct str text, struct cron *out, struct err *e)
{
	struct str word[CRON_FIELDS];

	for (size_t i = 0; i < CRON_FIELDS; i++)
		word[i] = word_take(&text);
	if (text.n || !word[CRON_WEEKDAY].n)
		return err_set(
			e, EINVAL,
			"give five fields (minute, hour, day of the month, month, day of the "
			"week), such as \"0 3 * * *\"");
	for (size_t i = 0; i < CRON_FIELDS; i++) {
		if ((i == CRON_DAY || i == CRON_WEEKDAY) &&
		    str_is(word[i], "?")) { /* as in Quartz */
			word[i] = STR("*");
			out->is_lenient = true;
		}
		if (field_parse(&ranges[i], word[i], &out->bits[i], &out->is_lenient, e))
			return -1;
	}
	out->bits[CRON_WEEKDAY] |= out->bits[CRON_WEEKDAY] >> 7; /* 7 is Sunday too */
	out->either_day = word[CRON_DAY].p[0] != '*' && word[CRON_WEEKDAY].p[0] != '*';
	return cron_next(out, 0) ? 0 : err_set(e, EINVAL, "that month has no such day");
}

int cron_parse(struct str text, struct str zone, struct cron *out, struct err *e)
{
	struct str rest = text = str_trim(text);

	*out = (struct cron){ .zone = time_zone_find(zone.n ? zone : STR("Etc/UTC")) };
	if (text.n > CRON_TEXT_MAX)
		return err_set(e, EINVAL, "it has at most %d characters", CRON_TEXT_MAX);
	if (!out->zone)
		return err_set(e, EINVAL,
		               "unknown time zone \"%.*s\"; use a name such as Europe/Berlin",
		               SHOWN(zone));
	for (size_t i = 0; i < sizeof nicknames / sizeof *nicknames; i++)
		if (str_eq_nocase(text, str_of(nicknames[i][0])))
			return fields_parse(str_of(nicknames[i][1]), out, e);
	if (!str_eq_nocase(word_take(&rest), STR("@every")))
		return fields_parse(text, out, e);
	if (!clock_parse_span(rest, &out->every_ns) || out->every_ns < NS_PER_SECOND ||
	    out->every_ns > EVERY_MAX_DAYS * NS_PER_DAY)
		return err_set(e, EINVAL, "give an interval from 1s to %dd, such as 6h",
		               EVERY_MAX_DAYS);
	return 0;
}

/* --- the next time; minutes and days count from 1970 --- */

static bool has(const struct cron *c, enum cron_field field, int64_t value)
{
	return c->bits[field] >> value & 1;
}

static bool day_matches(const struct cron *c, int64_t day)
{
	struct tm date;
	int days;

	gmtime_r(&(time_t){ day * 86400 }, &date);
	days = has(c, CRON_DAY, date.tm_mday) + has(c, CRON_WEEKDAY, date.tm_wday);
	return has(c, CRON_MONTH, date.tm_mon + 1) && days >= 2 - c->either_day;
}

/* Returns the first minute after `after` that stands for this local one, or INT64_MAX. */
static int64_t occurrence(const struct cron *c, int64_t local, int64_t after)
{
	const struct time_zone *z = c->zone;
	int64_t early = local - MAX(z->standard, z->summer),
		late = local - MIN(z->standard, z->summer);
	bool hourly = c->bits[CRON_HOUR] == ALL_HOURS;

	if (late <= after)
		return INT64_MAX;
	if (hourly && early > after && early + time_zone_offset(z, early) == local)
		return early;
	if (hourly)
		return late + time_zone_offset(z, late) == local ? late : INT64_MAX;
	while (early + time_zone_offset(z, early) < local)
		early++;
	return early > after ? early : INT64_MAX;
}

int64_t cron_next(const struct cron *c, int64_t after_ns)
{
	int64_t after = after_ns / NS_PER_MINUTE, first_day = after / DAY_MINUTES - 1;
	int64_t best = INT64_MAX, east;

	if (c->every_ns)
		return after_ns + c->every_ns;
	east = MAX(c->zone->standard, c->zone->summer);
	for (int64_t day = first_day; day < first_day + SEARCH_DAYS; day++) {
		int64_t midnight = day * DAY_MINUTES;

		if (midnight - east >= best)
			break;
		if (!day_matches(c, day))
			continue;
		for (int64_t m = 0; m < DAY_MINUTES && midnight + m - east < best; m++)
			if (has(c, CRON_HOUR, m / 60) && has(c, CRON_MINUTE, m % 60)) {
				int64_t found = occurrence(c, midnight + m, after);

				best = MIN(best, found);
			}
	}
	return best == INT64_MAX ? 0 : best * NS_PER_MINUTE;
}
