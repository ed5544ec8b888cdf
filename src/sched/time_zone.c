#include "sched/time_zone.h"

#include <time.h>

static const struct time_zone zones[] = {
#include <zones.inc> /* The Makefile writes it. */
};

const struct time_zone *time_zone_find(struct str name)
{
	for (size_t i = 0; i < sizeof zones / sizeof *zones; i++)
		if (str_eq_nocase(name, str_of(zones[i].name)))
			return &zones[i];
	return NULL;
}

/* Returns the local minute since 1970. `year` is as in struct tm. */
static int64_t change_in(const struct zone_change *change, int year)
{
	bool last = change->week == 5;
	struct tm week = { .tm_year = year,
		           .tm_mon = change->month - 1 + last,
		           .tm_mday = last ? -6 : 7 * change->week - 6 };
	int64_t first = timegm(&week) / 60;

	return first + (int64_t)((change->weekday - week.tm_wday + 7) % 7) * 1440 + change->minute;
}

int time_zone_offset(const struct time_zone *z, int64_t minute)
{
	int64_t begin, end;
	struct tm date;

	if (z->standard == z->summer)
		return z->standard;
	gmtime_r(&(time_t){ minute * 60 }, &date);
	begin = change_in(&z->begin, date.tm_year) - z->standard;
	end = change_in(&z->end, date.tm_year) - z->summer;
	if (begin < end)
		return minute >= begin && minute < end ? z->summer : z->standard;
	return minute >= end && minute < begin ? z->standard : z->summer;
}
