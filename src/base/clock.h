/* Time. Monotonic for waiting, wall clock for what people read. Nothing blocks but clock_sleep_ms. */
#ifndef BASE_CLOCK_H
#define BASE_CLOCK_H

#include "base/str.h"

#include <stdint.h>

#define NS_PER_MS     INT64_C(1000000)
#define NS_PER_SECOND INT64_C(1000000000)
#define NS_PER_MINUTE (60 * NS_PER_SECOND)
#define NS_PER_HOUR   (60 * NS_PER_MINUTE)
#define NS_PER_DAY    (24 * NS_PER_HOUR)

int64_t clock_mono_ns(void);
int64_t clock_mono_ms(void);
int64_t clock_boot_ms(void);                          /* monotonic; goes on while the machine sleeps */
int64_t clock_wall_ns(void);                          /* since 1970, UTC */
int64_t clock_cpu_ms(void);                           /* that this process has worked, all threads */
void    clock_sleep_ms(int ms);

#define RFC3339_MAX 40

/* "2026-11-24T03:05:42.123456789Z" into `out` (RFC 3339, UTC, trailing zeros of the fraction dropped as
 * Go's RFC3339Nano does). ns = 0 is Go's zero time, "0001-01-01T00:00:00Z". Returns the slice in `out`. */
struct str clock_rfc3339(int64_t wall_ns, char out[RFC3339_MAX]);

/* Parse RFC 3339 with optional fraction and zone, or Docker's "seconds[.nanoseconds]". False if neither, or from the year 2262 on. */
bool clock_parse(struct str s, int64_t *wall_ns);

/* A duration as Go writes it or as people type it: "1h30m", "1.5h", "24H", "1w", "2 days". A day has 24 hours. */
bool clock_parse_span(struct str s, int64_t *ns);

/* A date as people type it, with as much of a time as they like: "2027-1-5", "2027-01-05 9:30", RFC 3339. UTC without a zone. */
bool clock_parse_date(struct str s, int64_t *wall_ns);

/* What filters call until: as clock_parse or clock_parse_date, or a duration before now. */
bool clock_parse_until(struct str s, int64_t *wall_ns);

/* "Tue, 24 Nov 2026 03:05:42 GMT" (RFC 9110 section 5.6.7) and back. */
struct str clock_http_date(int64_t wall_ns, char out[RFC3339_MAX]);
bool clock_parse_http_date(struct str s, int64_t *wall_ns);

#endif
