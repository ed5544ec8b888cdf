#include "image/crew.h"

#include <stdlib.h>

/* The next piece's number, or n: none is left, or somebody failed. */
static size_t take(struct crew *c, const struct err *failed)
{
	size_t i = c->n;

	pthread_mutex_lock(&c->lock);
	if (failed->code && !c->failed.code)
		c->failed = *failed;
	if (!c->failed.code && c->next < c->n)
		i = c->next++;
	pthread_mutex_unlock(&c->lock);
	return i;
}

struct member { struct crew *crew; struct registry *registry; pthread_t thread; };

static void *worker(void *arg)
{
	struct member *m = arg;
	struct crew *c = m->crew;
	struct err e = { 0 };
	size_t i;

	while ((i = take(c, &e)) < c->n)
		if (c->piece(c->ctx, m->registry, i, &e) == 0)
			e.code = 0;
	return NULL;
}

int crew_run(struct crew *c, size_t threads, struct err *e)
{
	struct member members[CREW_MAX] = { { .crew = c, .registry = c->registry } };
	size_t i;

	pthread_mutex_init(&c->lock, NULL);
	threads = threads > CREW_MAX ? CREW_MAX : threads;
	threads = threads > c->n ? c->n : threads;
	for (i = 1; i < threads; i++) {
		members[i] = (struct member){ .crew = c, .registry = registry_clone(c->registry) };
		if (pthread_create(&members[i].thread, NULL, worker, &members[i]))
			abort();
	}
	worker(&members[0]);
	for (i = 1; i < threads; i++) {
		pthread_join(members[i].thread, NULL);
		registry_free(members[i].registry);
	}
	return c->failed.code ? err_set(e, c->failed.code, "%s", c->failed.msg) : 0;
}
