#include "api/problem/cache.h"

#include "base/cond.h"
#include "base/map_values.h"
#include "codec/rec.h"

#include <stdlib.h>
#include <sys/param.h>

/* A record takes about a microsecond, so a result is kept 100 times as long as it took to find. */
#define WORK_PER_MS 10
#define KEEP_MIN_MS 2000
#define KEEP_MAX_MS 30000

struct result {
	struct arena arena;
	struct problems found;
	int64_t until_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map results;

static struct problems problems_copy(struct arena *a, struct problems from)
{
	struct problems to = { arena_new_n(a, struct problem, from.n), from.n };

	for (size_t i = 0; i < from.n; i++)
		rec_copy(a, problem_fields, &to.v[i], &from.v[i]);
	return to;
}

static void result_free(struct result *r)
{
	if (r)
		arena_release(&r->arena);
	free(r);
}

static void results_expire(int64_t now_ms)
{
	for (struct map_entry it = { 0 }; map_next_entry(&results, &it);)
		if (((struct result *)it.val)->until_ms <= now_ms)
			result_free(map_del(&results, it.key));
}

bool problem_cache_get(struct str key, int64_t now_ms, struct arena *a, struct problems *out)
{
	LOCK_GUARD(&lock);
	const struct result *r;

	results_expire(now_ms);
	r = map_get(&results, key);
	if (r)
		*out = problems_copy(a, r->found);
	return r != NULL;
}

void problem_cache_put(struct str key, int64_t now_ms, int64_t work, struct problems found)
{
	int64_t keep_ms = MIN(work / WORK_PER_MS, KEEP_MAX_MS);
	struct result *r;

	if (keep_ms < KEEP_MIN_MS)
		return;
	r = or_die(calloc(1, sizeof *r));
	r->found = problems_copy(&r->arena, found);
	r->until_ms = now_ms + keep_ms;

	LOCK_GUARD(&lock);
	result_free(map_put(&results, key, r));
}
