#include "base/budget.h"

#include "base/map.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map totals;                             /* owner: bytes, in place of a pointer */

static _Thread_local struct {
	char    owner[48];
	int64_t held;
	bool    over;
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
