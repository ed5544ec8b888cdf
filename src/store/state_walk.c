#include "store/state_walk.h"

#include "codec/rec.h"
#include "store/view_records.h"

#define SCRATCH_KEPT (16 << 10)

static int tree_get(void *txn, struct arena *a, struct str key, const struct field *f, void *out,
                    struct err *e)
{
	return view_get(txn, a, key, f, out, e);
}

static int tree_first(void *txn, struct str prefix, struct str from, struct pair *out,
                      struct err *e)
{
	return view_first(txn, prefix, from, out, e);
}

struct object_tree object_tree_of(struct view_txn *t, struct arena *a)
{
	return (struct object_tree){ tree_get, tree_first, t, a, t->silent };
}

int state_walk_next(struct state_walk *w, const struct field *f, void *out, size_t size,
                    struct err *e)
{
	struct str from = key_join(&w->a, w->prefix, key_join(&w->a, w->name, KEY_JUST_AFTER));
	struct pair record;
	int found = w->state.first(w->state.txn, w->prefix, from, &record, e);

	memset(out, 0, size);
	if (found <= 0)
		return found;
	arena_reset(&w->a, SCRATCH_KEPT);
	w->name = arena_str(&w->a, str_drop(record.key, w->prefix.n));
	w->val = record.val;
	return rec_decode(&w->a, w->val, f, out, e) ? -1 : 1;
}

void state_walk_end(struct state_walk *w)
{
	arena_release(&w->a);
}
