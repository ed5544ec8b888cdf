#include "http/body_budget.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/list.h"
#include "base/map.h"

#include <errno.h>

struct waiter {
	struct list link;
	pthread_cond_t called;
	struct str owner;
	int64_t bytes;
	bool admitted;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list waiters = { &waiters, &waiters }; /* the oldest first */
static struct map held;                              /* bytes by owner */
static int64_t total, most = 48 << 20;

void body_budget_init(int64_t bytes)
{
	most = bytes;
}

static void add(struct str owner, int64_t bytes)
{
	map_count_set(&held, owner, (size_t)((int64_t)map_count(&held, owner) + bytes));
	total += bytes;
}

static bool admit(struct waiter *w)
{
	w->admitted = (int64_t)map_count(&held, w->owner) + w->bytes <= most - total - w->bytes;
	if (w->admitted)
		add(w->owner, w->bytes);
	return w->admitted;
}

static void await(struct waiter *w, int64_t until_ms)
{
	const struct timespec until = { until_ms / 1000, until_ms % 1000 * 1000000 };
	pthread_condattr_t monotonic;

	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&w->called, &monotonic);
	list_add_tail(&waiters, &w->link);
	while (!w->admitted && pthread_cond_timedwait(&w->called, &lock, &until) == 0)
		;
	list_remove(&w->link);
	pthread_cond_destroy(&w->called);
}

int body_budget_take(struct str owner, int64_t bytes, int wait_ms, struct err *e)
{
	struct waiter w = { .owner = owner, .bytes = bytes };

	budget_rest();
	LOCK_GUARD(&lock);
	if (!admit(&w))
		await(&w, clock_mono_ms() + wait_ms);
	return w.admitted ? 0
	                  : err_set(e, EAGAIN,
	                            "too many large requests at once on this node; send fewer at a "
	                            "time");
}

void body_budget_return(struct str owner, int64_t bytes)
{
	struct list *at, *next;

	LOCK_GUARD(&lock);
	add(owner, -bytes);
	list_each(at, next, &waiters)
	{
		struct waiter *w = list_entry(at, struct waiter, link);

		if (!w->admitted && admit(w))
			pthread_cond_signal(&w->called);
	}
}
