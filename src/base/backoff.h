/* Exponential backoff, in any unit of time. */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* Returns `first`, doubled `times` times, but no more than `most`. It does not overflow. */
static inline int64_t backoff(int64_t first, int64_t times, int64_t most)
{
	if (times <= 0)
		return first < most ? first : most;
	return times < 63 && first <= most >> times ? first << times : most;
}

#endif
