#include "base/agreed_time.h"

#include <stdlib.h>
#include <sys/param.h>

static _Atomic int64_t agreed_booted_ns;
static _Atomic bool is_alone;

void agreed_time_set(int64_t booted_ns, bool alone)
{
	if (!booted_ns)
		return;
	agreed_booted_ns = booted_ns;
	is_alone = alone;
}

int64_t agreed_known_ns(void)
{
	int64_t booted = agreed_booted_ns, wall = clock_wall_ns();
	int64_t agreed = booted + clock_boot_ms() * NS_PER_MS;

	if (!booted)
		return 0;
	return llabs(wall - agreed) <= AGREED_TOLERANCE_NS ? wall : agreed;
}

int64_t agreed_now_ns(void)
{
	return agreed_known_ns() ?: clock_wall_ns();
}

int64_t agreed_request_ns(void)
{
	return is_alone ? clock_wall_ns() : agreed_now_ns();
}

static int ascending(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

int64_t agreed_median(int64_t held, int64_t *readings, size_t n)
{
	qsort(readings, n, sizeof *readings, ascending);
	return MIN(MAX(held, readings[(n - 1) / 2]), readings[n / 2]);
}
