/* Schedules in the syntax of crontab(5), with its @daily and the like, and `@every SPAN`. Pure.
 *
 * Summer time is treated as cron does. A time that the change skips comes right after the change,
 * and one that it repeats counts only once. A schedule for every hour just follows the clock. */
#ifndef SCHED_CRON_H
#define SCHED_CRON_H

#include "base/err.h"
#include "sched/time_zone.h"

#define CRON_TEXT_MAX 256

enum cron_field { CRON_MINUTE, CRON_HOUR, CRON_DAY, CRON_MONTH, CRON_WEEKDAY, CRON_FIELDS };

struct cron {
	int64_t every_ns;           /* of `@every`; then nothing else counts */
	uint64_t bits[CRON_FIELDS]; /* one for each value that matches */
	bool either_day;            /* both days are restricted, so one of them is enough */
	bool is_lenient;            /* it has a `?`, or a step as long as its field */
	const struct time_zone *zone;
};

/* An empty zone is UTC. EINVAL, also for a date that never comes. */
int cron_parse(struct str text, struct str zone, struct cron *out, struct err *e);

/* Returns the first time after `after_ns`, or 0 if there is none. */
int64_t cron_next(const struct cron *c, int64_t after_ns);

#endif
