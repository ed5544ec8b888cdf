/* Group commit for small uploads. Their disks finish one by one, and a log entry for each costs as
 * much as its files. So one that is ready waits a moment while many others are still writing. */
#include "api/object/blobs.h"

#include "base/budget.h"
#include "base/cond.h"

#define WAIT_MS      10
#define SIBLINGS_MIN 4 /* with fewer, waiting only adds latency */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t released = PTHREAD_COND_INITIALIZER;
static int writing, waiting;
static uint64_t batch;

void object_batch_enter(void)
{
	LOCK_GUARD(&lock);
	writing++;
}

void object_batch_leave(void)
{
	uint64_t mine;

	budget_rest();
	LOCK_GUARD(&lock);
	mine = batch;
	writing--;
	waiting++;
	if (writing >= SIBLINGS_MIN && writing > waiting / 2)
		cond_wait_ms(&released, &lock, WAIT_MS);
	if (batch == mine) {
		batch++;
		waiting = 0;
		pthread_cond_broadcast(&released);
	}
}
