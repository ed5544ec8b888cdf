/* Images that were made here, on some node of ours, are in no registry: they are kept on two nodes (sched/copies.h). A node that should
 * have one and does not takes it from a node that has it, one after the other. */
#include "node/node.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "sched/copies.h"

#include <stdio.h>

#define SOON_MS 1000                                  /* after an image came; several often come together */
#define REST    10                                    /* and so many times as long as a look takes, which reads the images of all accounts */

struct made { struct str id, account, parent, made_on; };

static const struct field made_fields[] = {           /* of image_fields */
	FIELD(1,  made, id,       "id",       0),
	FIELD(2,  made, account,  "account",  0),
	FIELD(16, made, parent,   "parent",   0),
	FIELD(20, made, made_on,  "made_on",  0),
	FIELD_END
};

struct mades { struct made *v; size_t n; };

/* A step of a build that another one goes on from is no image of its own, unless it has a name. */
static void marked(struct arena *a, const struct mades *all, const struct image_tag *tags, size_t ntags, struct map *parents, struct map *named)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].parent.n)
			map_put(parents, arena_printf(a, "%.*s/%.*s", STR_ARG(all->v[i].account), STR_ARG(all->v[i].parent)), all->v);
	for (size_t i = 0; i < ntags; i++)
		map_put(named, arena_printf(a, "%.*s/%.*s", STR_ARG(tags[i].account), STR_ARG(tags[i].image_id)), all->v);
}

struct looked { struct map layers, blobs; };          /* for, in this sweep: a thousand images may have the same thousand */

struct sweep {
	struct node_role *n;
	struct view_txn  *t;
	struct arena     *a;
	struct { struct node *v; size_t n; } nodes;
	struct map        parents, named;             /* "account/id" of images that others were built on; that have a name */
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

static bool is_missing(struct node_role *n, struct view_txn *t, const struct made *m, struct looked *l)
{
	auto_arena a = ARENA_INIT;
	struct image img = { 0 };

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
static bool take_one(struct sweep *s, const struct made *v, size_t count)
{
	size_t first = rand_u64() % count;            /* one that nobody has any more must not hold up the others */

	for (size_t i = 0; i < count; i++) {
		const struct made *m = &v[(first + i) % count];
		struct str key = arena_printf(s->a, "%.*s/%.*s", STR_ARG(m->account), STR_ARG(m->id));

		if (m->made_on.n && copies_keeps(s->nodes.v, s->nodes.n, m->id, m->made_on, s->n->id) &&
		    (!map_get(&s->parents, key) || map_get(&s->named, key)) && is_missing(s->n, s->t, m, &s->looked) && fetch_copy(s->n, m->account, m->id))
			return true;
	}
	return false;
}

/* Accounts take turns: the thousands of one must not leave another's on one disk for hours. `all` is in their order. */
static void take_next(struct sweep *s, const struct mades *all)
{
	char *last = s->n->copied_for;
	size_t at = 0, count;

	for (size_t i = 0; i < all->n; i++)
		if (str_is(all->v[i].account, last))
			at = (i + 1) % all->n;
	for (size_t seen = 0; seen < all->n; seen += count, at = (at + count) % all->n) {
		const struct made *v = &all->v[at];

		for (count = 1; at + count < all->n && str_eq(v[count].account, v->account);)
			count++;
		if (take_one(s, v, count)) {
			snprintf(last, sizeof s->n->copied_for, "%.*s", STR_ARG(v->account));
			return;
		}
	}
}

void copies_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct sweep s = { .n = n, .t = t, .a = &a };
	struct { struct image_tag *v; size_t n; } tags = { 0 };
	struct mades all = { 0 };
	int64_t began = clock_cpu_ms();
	struct err e;

	if (n->alone || !n->peer)
		return;
	if (view_list(t, &a, STR("d/"), node_fields, sizeof(*s.nodes.v), &s.nodes, &e) ||
	    view_list(t, &a, STR("i/"), made_fields, sizeof(*all.v), &all, &e) ||
	    view_list(t, &a, STR("t/"), image_tag_fields, sizeof(*tags.v), &tags, &e)) {
		log_failed("images cannot be read", &e);
		return;
	}
	marked(&a, &all, tags.v, tags.n, &s.parents, &s.named);
	take_next(&s, &all);
	looked_forget(&s.looked);
	map_release(&s.parents);
	map_release(&s.named);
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
