/* Days and months of bills. A day is a count of UTC days since 1970. */
#ifndef BILLING_CALENDAR_H
#define BILLING_CALENDAR_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"

#define MINUTES_PER_DAY 1440
#define PERIOD_DAYS_MAX 366

struct period {
	int64_t from, to; /* days; `to` is not included */
};

/* "2026-11-01" in the years 2000 to 2199, "today" or "tomorrow". EINVAL. */
int day_parse(struct str text, int64_t today, int64_t *day, struct err *e);
struct str day_format(struct arena *a, int64_t day);
struct period month_of(int64_t day);

/* The first day of the oldest month that is not due to close. */
int64_t first_open_day(int64_t now_ns);

/* A month ("2026-11"), or two days, or by default this month. Without `to` the period includes
 * today; without `from` it begins with the month in which it ends. EINVAL. */
int period_parse(struct str month, struct str from, struct str to, int64_t today,
                 struct period *out, struct err *e);

#endif
