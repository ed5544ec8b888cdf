#include "overlay/draw_table.h"

#include "overlay/state.h"

#include <stdlib.h>

struct ranked_target draw_table_rank(struct balance_target to, uint64_t seed)
{
	uint64_t rank = overlay_digest(seed, to.ip.b, to.ip.family == 6 ? 16 : 4);

	rank = overlay_digest(rank, &to.port, sizeof to.port);
	return (struct ranked_target){ overlay_digest(rank, &seed, sizeof seed), to };
}

static int by_rank(const void *x, const void *y)
{
	const struct ranked_target *a = x, *b = y;

	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	return memcmp(&a->to.ip, &b->to.ip, sizeof a->to.ip) ?: a->to.port - b->to.port;
}

/* Its index, or DRAW_NONE. */
static size_t find(const struct draw_table *s, const struct ranked_target *target)
{
	const struct ranked_target *found =
		s->n ? bsearch(target, s->targets, s->n, sizeof *target, by_rank) : NULL;

	return found ? (size_t)(found - s->targets) : DRAW_NONE;
}

bool draw_table_has(const struct draw_table *s, const struct ranked_target *target)
{
	return find(s, target) != DRAW_NONE;
}

static void targets_rank(struct draw_table *s, const struct balanced *b, uint64_t seed)
{
	s->targets = or_die(calloc(b->n, sizeof *s->targets));
	for (size_t i = 0; i < b->n; i++)
		s->targets[i] = draw_table_rank(b->targets[i], seed);
	qsort(s->targets, b->n, sizeof *s->targets, by_rank);
	for (size_t i = 0; i < b->n; i++)
		if (!s->n || by_rank(&s->targets[s->n - 1], &s->targets[i]))
			s->targets[s->n++] = s->targets[i];
}

static void range_fill(struct draw_table *s, const struct draw_table *was,
                       const struct draw_range *r)
{
	const size_t *former = was->target_of[r - draw_ranges];
	size_t *target_of = or_die(calloc(r->count, sizeof *target_of));

	for (size_t i = 0; i < r->count; i++)
		target_of[i] = former ? find(s, &was->targets[former[i]]) : DRAW_NONE;
	draw_assign(target_of, r->count, s->n);
	s->target_of[r - draw_ranges] = target_of;
}

struct draw_table draw_table_make(const struct balanced *b, const struct draw_table *was,
                                  uint64_t seed)
{
	const struct draw_range *range;
	struct draw_table s = { 0 };

	if (!b->n)
		return s;
	targets_rank(&s, b, seed);
	range = draw_range_for(s.n, b->copies);
	range_fill(&s, was, range);
	if (range != DRAW_LAST)
		range_fill(&s, was, DRAW_LAST);
	return s;
}

void draw_table_release(struct draw_table *s)
{
	free(s->targets);
	for (size_t r = 0; r < DRAW_RANGES; r++)
		free(s->target_of[r]);
	*s = (struct draw_table){ 0 };
}

static const struct ranked_target *target_at(const struct draw_table *s, size_t range, size_t i)
{
	return s->target_of[range] ? &s->targets[s->target_of[range][i]] : NULL;
}

const struct balance_target *draw_table_differs(const struct draw_table *s,
                                                const struct draw_table *other, size_t range,
                                                size_t i)
{
	const struct ranked_target *own = target_at(s, range, i);
	const struct ranked_target *others = target_at(other, range, i);

	return own && (!others || by_rank(own, others)) ? &own->to : NULL;
}
