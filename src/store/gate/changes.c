#include "store/gate/changes.h"

#include "base/rand.h"
#include "codec/rec.h"
#include "store/scan.h"

struct collector {
	struct changes *all;
	const char *const *prefixes;
};

void changes_release(struct changes *all)
{
	map_release(&all->index);
	arena_release(&all->a);
}

/* The writes come newest first, so the last value that a key is seen with is its former one. */
static void collect(void *ctx, struct str key, struct str was)
{
	const struct collector *k = ctx;
	const char *const *prefix = k->prefixes;
	struct changes *all = k->all;

	while (*prefix && !str_starts(key, str_of(*prefix)))
		prefix++;
	if (!*prefix)
		return;
	if (!map_count(&all->index, key)) {
		ARENA_APPEND(&all->a, all, (struct change){ .key = key });
		map_count_set(&all->index, key, all->n);
	}
	all->v[map_count(&all->index, key) - 1].was = was;
}

void changes_collect(struct changes *out, struct txn *t, struct txn_mark mark,
                     const char *const *prefixes)
{
	static _Thread_local uint64_t seed; /* A new one would cost every command a system call. */

	seed = seed ?: rand_u64() | 1;
	out->index.seed = seed;
	out->t = t;
	txn_writes_since(t, mark, collect, &(struct collector){ out, prefixes });
}

struct str change_of(const struct change *change, const char *kind)
{
	struct str first, rest;

	return str_cut(change->key, '/', &first, &rest) && str_is(first, kind) ? rest : STR_NONE;
}

static int former_decode(struct arena *a, const struct change *change, const struct field *f,
                         void *out, struct err *e)
{
	if (!change->was.p)
		return 0;
	return rec_decode(a, change->was, f, out, e) ? -1 : 1;
}

int change_before(struct changes *all, const struct change *change, const struct field *f,
                  void *out, struct err *e)
{
	return former_decode(&all->a, change, f, out, e);
}

int change_after(struct changes *all, const struct change *change, const struct field *f, void *out,
                 struct err *e)
{
	return txn_get(all->t, &all->a, change->key, f, out, e);
}

static int former_get(void *ctx, struct arena *a, struct str key, const struct field *f, void *out,
                      struct err *e)
{
	struct changes *all = ctx;
	size_t at = map_count(&all->index, key);

	return at ? former_decode(a, &all->v[at - 1], f, out, e)
	          : txn_get(all->t, a, key, f, out, e);
}

static int present_first(void *ctx, struct str prefix, struct str from, struct pair *out,
                         struct err *e)
{
	return scan_first(((struct changes *)ctx)->t, prefix, from, out, e);
}

struct object_tree changes_former_state(struct changes *all)
{
	return (struct object_tree){ former_get, present_first, all, .a = &all->a };
}
