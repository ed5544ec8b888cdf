/* A histogram of durations with fixed buckets. Lock free; all zeros is empty. */
#ifndef BASE_HISTOGRAM_H
#define BASE_HISTOGRAM_H

#include <stdatomic.h>
#include <stdint.h>

#define HISTOGRAM_BOUNDS 10

extern const int64_t histogram_bounds_ns[HISTOGRAM_BOUNDS]; /* inclusive, ascending */

struct histogram {
	_Atomic uint64_t counts[HISTOGRAM_BOUNDS + 1]; /* not cumulative; the last is unbounded */
	_Atomic uint64_t sum_ns;
};

void histogram_observe(struct histogram *h, int64_t ns);

#endif
