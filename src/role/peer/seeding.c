/* A node sends one image to few others at a time. The rest wait, or turn to those that have it by
 * then, so the number of sources multiplies with each round. */
#include "role/peer/peer.h"

#include "base/cond.h"
#include "base/map.h"

#include <errno.h>
#include <time.h>

#define RECEIVERS_MAX 2
#define WAIT_S        4

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t ended = PTHREAD_COND_INITIALIZER;
static struct map receivers; /* by request */

int peer_seeding_begin(struct str request, struct err *e)
{
	const struct timespec until = { .tv_sec = time(NULL) + WAIT_S };
	size_t count;

	LOCK_GUARD(&lock);
	while ((count = map_count(&receivers, request)) >= RECEIVERS_MAX)
		if (pthread_cond_timedwait(&ended, &lock, &until))
			break;
	if (count < RECEIVERS_MAX)
		map_count_set(&receivers, request, count + 1);
	return count < RECEIVERS_MAX ? 0 : err_set(e, EBUSY, "this node sends the image to others");
}

void peer_seeding_end(struct str request)
{
	LOCK_GUARD(&lock);
	map_count_set(&receivers, request, map_count(&receivers, request) - 1);
	pthread_cond_broadcast(&ended);
}
