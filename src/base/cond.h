/* Holding a mutex for a scope, and waiting on a condition variable for a time. */
#ifndef BASE_COND_H
#define BASE_COND_H

#include "base/clock.h"

#include <pthread.h>

static inline void lock_guard_end(pthread_mutex_t **held)
{
	pthread_mutex_unlock(*held);
}

/* Locks `mutex`, a pointer, until the enclosing block is left. */
#define LOCK_GUARD(mutex)                                                                \
	pthread_mutex_t *lock_guard_ __attribute__((cleanup(lock_guard_end))) = (mutex); \
	pthread_mutex_lock(lock_guard_)

/* False when the time is over. `cond` has the default clock. */
static inline bool cond_wait_ms(pthread_cond_t *cond, pthread_mutex_t *lock, int64_t ms)
{
	const int64_t ns = clock_wall_ns() + ms * 1000000;
	const struct timespec until = { ns / NS_PER_SECOND, ns % NS_PER_SECOND };

	return ms > 0 && pthread_cond_timedwait(cond, lock, &until) == 0;
}

#endif
