/* Every image is kept on two nodes (sched/copies.h), so that failover needs no registry. Each node records which images it holds. One that should
 * have a copy and does not takes it from a node that has it, one after the other. */
#include "node/image/copies.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "model/node/failover.h"
#include "node/image/fetch.h"
#include "node/report.h"
#include "sched/copies.h"
#include "store/image/image_census.h"
#include "store/view_records.h"

#include <stdio.h>

#define SOON_MS 1000                                  /* after an image came; several often come together */
#define REST    10                                    /* and so many times as long as a look takes, which reads the images of all accounts */

struct looked { struct map layers, blobs; };          /* for, in this sweep: a thousand images may have the same thousand */

struct sweep {
	struct node_role *n;
	struct view_txn  *t;
	struct arena     *a;
	struct image_census census;
	struct looked     looked;
};

static void keep_new(struct map *looked, struct strs *digests)
{
	size_t kept = 0;

	for (size_t i = 0; i < digests->n; i++)
		if (!map_get(looked, digests->v[i])) {
			map_put(looked, digests->v[i], looked);
			digests->v[kept++] = digests->v[i];
		}
	digests->n = kept;
}

static void looked_forget(struct looked *l)
{
	map_release(&l->layers);
	map_release(&l->blobs);
}

static bool is_missing(struct node_role *n, struct view_txn *t, const struct census_image *m, struct looked *l)
{
	auto_arena a = ARENA_INIT;
	struct image img = { .id = m->id };

	if (!image_blobs_have(n->rt.data, &img))      /* not even its config */
		return true;
	if (view_get(t, &a, key_make(&a, "i", m->account, m->id, STR_NONE), image_files_fields, &img, NULL) != 1)
		return false;
	keep_new(&l->layers, &img.layers);
	keep_new(&l->blobs, &img.blobs);
	if (image_layers_have(n->rt.data, &img.layers) && image_blobs_have(n->rt.data, &img))
		return false;
	looked_forget(l);                             /* not all that was looked for is here */
	return true;
}

/* Of one account's images. True: one is on its way, and the next is looked for when it has come. */
static bool take_one(struct sweep *s, const struct census_image *v, size_t count)
{
	size_t first = rand_u64() % count;            /* one that nobody has any more must not hold up the others */

	for (size_t i = 0; i < count; i++) {
		const struct census_image *m = &v[(first + i) % count];

		if (m->wanted && !m->restored_on.n && m->copies < COPIES && copies_keeps(s->census.nodes.v, s->census.nodes.n, m->owner, m->id, m->copies ? m->holder : m->made_on, s->n->id) &&
		    is_missing(s->n, s->t, m, &s->looked) && fetch_copy(s->n, m->account, m->id))
			return true;
	}
	return false;
}

/* Accounts take turns: the thousands of one must not leave another's on one disk for hours. `all` is in their order. */
static void take_next(struct sweep *s, const struct census_image *all, size_t n)
{
	char *last = s->n->copied_for;
	size_t at = 0, count;

	for (size_t i = 0; i < n; i++)
		if (str_is(all[i].account, last))
			at = (i + 1) % n;
	for (size_t seen = 0; seen < n; seen += count, at = (at + count) % n) {
		const struct census_image *v = &all[at];

		for (count = 1; at + count < n && str_eq(v[count].account, v->account);)
			count++;
		if (take_one(s, v, count)) {
			snprintf(last, sizeof s->n->copied_for, "%.*s", STR_ARG(v->account));
			return;
		}
	}
}

static void holdings_recorded(void *ctx, const struct err *e, struct str payload)
{
	struct node_role *n = ctx;

	(void)payload;
	n->holdings_in_flight = false;
	if (!e)
		copies_soon(n);                       /* there may be more */
}

/* Makes this node's keys H/ agree with its disk. */
static void record_holdings(struct sweep *s)
{
	struct str prefix = key_prefix(s->a, "H", s->n->id, STR_NONE), name;
	struct image_holdings change = { 0 };
	struct map recorded = { 0 };
	auto_records scan = view_keys(s->t, prefix, NULL);
	void *each;

	if (scan.failed)
		return;
	while (view_keys_next(&scan))
		map_put(&recorded, scan.name, s);
	for (size_t i = 0; i < s->census.images.n; i++) {
		const struct census_image *m = &s->census.images.v[i];

		name = arena_printf(s->a, "%.*s/%.*s", STR_ARG(m->account), STR_ARG(m->id));
		if (!is_missing(s->n, s->t, m, &s->looked) && !map_del(&recorded, name) && change.added.n < IMAGE_HOLDINGS_MAX)
			strs_add(s->a, &change.added, name);
	}
	for (size_t at = 0; change.removed.n < IMAGE_HOLDINGS_MAX && map_next(&recorded, &at, &name, &each);)
		strs_add(s->a, &change.removed, name);
	s->n->holdings_in_flight = change.added.n || change.removed.n;
	if (s->n->holdings_in_flight)
		node_command(s->n, STR(OPERATOR_ACCOUNT), CMD_IMAGE_HOLDINGS, image_holdings_fields, &change, holdings_recorded, s->n);
	map_release(&recorded);
}

void copies_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct sweep s = { .n = n, .t = t, .a = &a };
	int64_t began = clock_cpu_ms();
	struct err e;

	if (n->alone || !n->peer)
		return;
	if (image_census_take(t, &a, &s.census, &e)) {
		log_failed("images cannot be read", &e);
		return;
	}
	if (!n->holdings_in_flight)
		record_holdings(&s);
	take_next(&s, s.census.images.v, s.census.images.n);
	looked_forget(&s.looked);
	n->copies_cpu_ms = clock_cpu_ms() - began;
}

void copies_later(struct loop_timer *timer)
{
	struct node_role *n = NODE_OF(timer, copies_timer);
	auto_view t = { 0 };
	struct err e;

	if (n->registered && view_begin(n->view, &t, &e) == 0)
		copies_sweep(n, &t);
}

void copies_soon(struct node_role *n)
{
	if (!n->copies_timer.slot)                    /* or who makes a tag every second would put it off for all */
		loop_after(&n->loop, &n->copies_timer, SOON_MS + REST * n->copies_cpu_ms);
}

void copies_go_on(struct node_role *n)
{
	int64_t ms = REST * n->copies_cpu_ms;

	if (!n->copies_timer.slot || clock_mono_ms() + ms < n->copies_timer.at_ms)
		loop_after(&n->loop, &n->copies_timer, ms);
}
