/* Walks the records below a prefix, in a reader's view or in a command's transaction alike. */
#ifndef STORE_STATE_WALK_H
#define STORE_STATE_WALK_H

#include "object/tree.h"

struct view_txn;
struct object_tree object_tree_of(struct view_txn *t, struct arena *a);

struct state_walk {
	struct object_tree state;
	struct str prefix;
	struct str name, val; /* of the current record; its key without the prefix */
	struct arena a;       /* emptied at each step */
};

/* Decodes the next record into `out`, which lasts until the next step. Returns 1, 0 or -1. */
int state_walk_next(struct state_walk *w, const struct field *f, void *out, size_t size,
                    struct err *e);
void state_walk_end(struct state_walk *w);

#define STATE_NEXT(w, f, out, e) state_walk_next(w, f, out, sizeof *(out), e)
#define auto_state_walk          __attribute__((cleanup(state_walk_end))) struct state_walk

/* As state.get(), into state.a. */
static inline int state_get(struct object_tree state, struct str key, const struct field *f,
                            void *out, struct err *e)
{
	return state.get(state.txn, state.a, key, f, out, e);
}

#endif
