/* One read barrier for all requests that wait for one. For a small object, a barrier of its own
 * costs as much as the rest of the request. */
#include "manta/manta.h"

#include "base/budget.h"
#include "base/cond.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static uint64_t begun, ended, passed; /* numbers of barriers; one runs at a time */
static struct err failure;            /* the latest */

/* Drops the lock meanwhile. */
static void run_barrier(struct req *r)
{
	struct err e;
	int rc;

	begun++;
	pthread_mutex_unlock(&lock);
	rc = api_fresh(api_of(r), &r->arena, &e);
	pthread_mutex_lock(&lock);
	ended = begun;
	if (rc)
		failure = e;
	else
		passed = ended;
	pthread_cond_broadcast(&changed);
}

int manta_fresh(struct req *r, struct err *e)
{
	uint64_t needed;

	if (api_of(r)->alone)
		return 0;
	budget_rest();
	LOCK_GUARD(&lock);
	needed = begun + 1; /* a running one may be older than a write that this client has seen */
	while (ended < needed) {
		if (begun == ended)
			run_barrier(r);
		else
			pthread_cond_wait(&changed, &lock);
	}
	return passed >= needed ? 0 : err_set(e, failure.code, "%s", failure.msg);
}
