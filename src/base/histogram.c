#include "base/histogram.h"

#define MS INT64_C(1000000)

const int64_t histogram_bounds_ns[HISTOGRAM_BOUNDS] = {
	1 * MS,   3 * MS,    10 * MS,   30 * MS,    100 * MS,
	300 * MS, 1000 * MS, 3000 * MS, 10000 * MS, 30000 * MS,
};

void histogram_observe(struct histogram *h, int64_t ns)
{
	int bucket = 0;

	while (bucket < HISTOGRAM_BOUNDS && ns > histogram_bounds_ns[bucket])
		bucket++;
	h->counts[bucket]++;
	h->sum_ns += (uint64_t)ns;
}
