#include "api/answers.h"

#include <stdlib.h>

/* Under the lock. */
static struct answer *find(struct answers *all, struct str key)
{
	for (int i = 0; i < ANSWERS; i++)
		if (all->v[i].key.n && str_eq(buf_as_str(&all->v[i].key), key))
			return &all->v[i];
	return NULL;
}

/* Under the lock. */
static void let_go(struct answer_body *b)
{
	if (b && --b->refs == 0)
		free(b);
}

struct answer_body *answers_get(struct answers *all, struct str key, int64_t revision, int64_t now_ns)
{
	struct answer_body *b = NULL;
	struct answer *a;

	pthread_mutex_lock(&all->lock);
	a = find(all, key);
	if (a && a->revision == revision && now_ns >= a->from_ns && now_ns < a->until_ns) {
		b = a->body;
		b->refs++;
	}
	pthread_mutex_unlock(&all->lock);
	return b;
}

void answers_done(struct answers *all, struct answer_body *b)
{
	pthread_mutex_lock(&all->lock);
	let_go(b);
	pthread_mutex_unlock(&all->lock);
}

void answers_keep(struct answers *all, struct str key, int64_t revision, int64_t now_ns, int64_t until_ns, struct str body)
{
	struct answer_body *b;
	struct answer *a;

	if (key.n + body.n > ANSWER_BYTES_MAX)
		return;
	b = malloc(sizeof(*b) + body.n);
	if (!b)
		abort();
	b->refs = 1;
	b->n = body.n;
	memcpy(b->p, body.p, body.n);
	pthread_mutex_lock(&all->lock);
	a = find(all, key);
	if (!a)
		a = &all->v[all->next++ % ANSWERS];
	a->key.max = ANSWER_BYTES_MAX;
	a->key.n = 0;
	buf_str(&a->key, key);
	let_go(a->body);
	a->body = b;
	a->revision = revision;
	a->from_ns = now_ns;
	a->until_ns = until_ns;
	pthread_mutex_unlock(&all->lock);
}
