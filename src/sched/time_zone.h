/* Time zones. The binary carries the present rule of each zone (packaging/zones), so no node needs
 * zoneinfo files, and all nodes of a release agree. It has no history. Pure. */
#ifndef SCHED_TIME_ZONE_H
#define SCHED_TIME_ZONE_H

#include "base/str.h"

struct zone_change {
	int8_t month, week, weekday; /* from 1; from 1, and 5 is the last; from Sunday, 0 */
	int16_t minute;              /* of local time before the change; it may leave the day */
};

struct time_zone {
	char name[34];
	int16_t standard, summer; /* minutes east of UTC */
	struct zone_change begin, end;
};

/* By its name in the tz database, in any case. NULL if there is none. */
const struct time_zone *time_zone_find(struct str name);

/* Returns the minutes east of UTC at that minute since 1970. */
int time_zone_offset(const struct time_zone *z, int64_t minute);

#endif
