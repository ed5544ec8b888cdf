#include "base/budget.h"

#include "base/clock.h"
#include "base/list.h"
#include "base/map.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map totals;                             /* owner: bytes, in place of a pointer */
static struct map crews;                              /* owner: struct crew. They stay: accounts are made by operators */

struct crew {
	int         working, most;
	int64_t     moved_ms;                         /* when one began or rested last */
	struct list waiting;
};

struct waiter { struct list link; pthread_cond_t called; bool in; };

static _Thread_local struct {
	char    owner[48];
	int64_t held;
	bool    over;
	struct crew *works_in;                        /* NULL: it rests */
} mine;

static void add(int64_t bytes)
{
	struct str owner = str_of(mine.owner);
	intptr_t total;

	if (bytes < -mine.held)                       /* it was taken before there was an owner */
		bytes = -mine.held;
	if (!bytes)
		return;
	mine.held += bytes;
	pthread_mutex_lock(&lock);
	total = (intptr_t)map_del(&totals, owner) + bytes;
	if (total)
		map_put(&totals, owner, (void *)total);
	pthread_mutex_unlock(&lock);
	mine.over = mine.over || (bytes > 0 && total > BUDGET_BYTES);
}

void budget_begin(struct str owner)
{
	budget_end();
	snprintf(mine.owner, sizeof mine.owner, "%.*s", STR_ARG(owner));
}

void budget_end(void)
{
	budget_rest();
	add(-mine.held);
	mine.owner[0] = 0;
	mine.over = false;
}

void budget_block(size_t before, size_t now)
{
	if ((before >= BUDGET_BLOCK || now >= BUDGET_BLOCK) && mine.owner[0])
		add((int64_t)(now < BUDGET_BLOCK ? 0 : now) - (int64_t)(before < BUDGET_BLOCK ? 0 : before));
}

int budget_check(struct err *e)
{
	return !mine.over ? 0 : err_set(e, EAGAIN, "the requests of account %s take more than %d MiB of this node's memory; ask for less at once", mine.owner,
					(int)(BUDGET_BYTES >> 20));
}

/* --- processors --------------------------------------------------------------------------------------- */

int budget_workers(void)
{
	long half = sysconf(_SC_NPROCESSORS_ONLN) / 2;

	return half > 2 ? (int)half : 2;
}

/* This and the next: under the lock. */
static struct crew *crew_of(struct str owner)
{
	struct crew *c = map_get(&crews, owner);

	if (c)
		return c;
	c = calloc(1, sizeof *c);
	if (!c)
		abort();
	c->most = budget_workers();
	list_init(&c->waiting);
	map_put(&crews, owner, c);
	return c;
}

static void crew_wait(struct crew *c)
{
	struct waiter me = { 0 };
	pthread_condattr_t monotonic;

	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&me.called, &monotonic);
	list_add_tail(&c->waiting, &me.link);
	for (int64_t until; !me.in && (until = c->moved_ms + BUDGET_STUCK_MS) > clock_mono_ms();)
		pthread_cond_timedwait(&me.called, &lock, &(struct timespec){ until / 1000, until % 1000 * 1000000 });
	if (!me.in) {
		list_remove(&me.link);
		c->working++;
	}
	pthread_cond_destroy(&me.called);
}

void budget_work(void)
{
	struct crew *c;

	if (!mine.owner[0] || mine.works_in)
		return;
	pthread_mutex_lock(&lock);
	c = mine.works_in = crew_of(str_of(mine.owner));
	if (c->working < c->most)
		c->working++;
	else
		crew_wait(c);
	c->moved_ms = clock_mono_ms();
	pthread_mutex_unlock(&lock);
}

void budget_rest(void)
{
	struct crew *c = mine.works_in;

	if (!c)
		return;
	mine.works_in = NULL;
	pthread_mutex_lock(&lock);
	if (c->working > c->most || list_empty(&c->waiting)) {
		c->working--;
	} else {                                      /* its place is the next one's at once: nobody gets in before */
		struct waiter *next = list_entry(c->waiting.next, struct waiter, link);

		list_remove(&next->link);
		next->in = true;
		pthread_cond_signal(&next->called);
	}
	c->moved_ms = clock_mono_ms();
	pthread_mutex_unlock(&lock);
}
