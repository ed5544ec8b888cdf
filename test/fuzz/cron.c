/* Any bytes as a schedule; the first line is its zone. One that is accepted has later and later
 * times. */
#include "sched/cron.h"

#include "base/clock.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct str text = str_make(p, n), zone = STR_NONE;
	int64_t at = 1806192000 * NS_PER_SECOND; /* the day on which Europe's clocks change */
	struct cron c;
	struct err e;

	str_next(&text, '\n', &zone);
	if (cron_parse(text, zone, &c, &e))
		return 0;
	for (int i = 0; i < 3; i++) {
		int64_t next = cron_next(&c, at);

		if (next <= at)
			abort();
		at = next;
	}
	return 0;
}
