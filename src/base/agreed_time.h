/* The data center's time, which its managers agree on (replica/time.c). Schedules, retention and
 * expiry use it, and commands stamp records with it, so one wrong wall clock changes none of them.
 * A process keeps it as the agreed time of the machine's boot, which the state role sends with
 * OP_REVISION; from there it runs with the monotonic clock. Thread safe; nothing blocks. */
#ifndef BASE_AGREED_TIME_H
#define BASE_AGREED_TIME_H

#include "base/clock.h"

/* A wall clock that is this close to the agreed time is used as it is. */
#define AGREED_TOLERANCE_NS NS_PER_SECOND

void agreed_time_set(int64_t booted_ns, bool alone); /* 0 changes nothing */

/* Until the time is known, this is the wall clock. */
int64_t agreed_now_ns(void);

/* Until the time is known, this is 0, so that nothing is old enough to be deleted. */
int64_t agreed_known_ns(void);

/* The time to compare a client's date with. A node alone believes a step of its clock at once here,
 * since a refused request destroys nothing. */
int64_t agreed_request_ns(void);

/* The median of the readings. Of an even number, it is the value between the middle two that is
 * nearest to `held`. Sorts them; `n` is at least 1. */
int64_t agreed_median(int64_t held, int64_t *readings, size_t n);

#endif
