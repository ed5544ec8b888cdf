/* One thread works for many owners, and none is to keep the others waiting: each rests for as long as it was worked for, so it has half of the time at
 * most, after SHARE_AHEAD_MS at once. Pure. Times are monotonic ms; work is processor time, since on a busy machine the smallest may take long. */
#ifndef BASE_SHARE_H
#define BASE_SHARE_H

#include <stdint.h>

#define SHARE_AHEAD_MS 20

struct share { int64_t due_ms; };                     /* its owner has had what is his up to then; 0 at first */

static inline int64_t share_next_ms(const struct share *s) /* from when on more may be done for him */
{
	return s->due_ms - SHARE_AHEAD_MS;
}

static inline void share_take(struct share *s, int64_t worked_ms, int64_t end_ms)
{
	s->due_ms = (s->due_ms + worked_ms > end_ms ? s->due_ms + worked_ms : end_ms) + worked_ms;
}

#endif
