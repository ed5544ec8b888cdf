/* The records that a command has written, each once, with their former values. */
#ifndef STORE_GATE_CHANGES_H
#define STORE_GATE_CHANGES_H

#include "base/map.h"
#include "object/tree.h"
#include "store/txn.h"

struct change {
	struct str key;
	struct str was; /* p is NULL if the record is new */
};

struct changes {
	struct txn *t;
	struct arena a;
	struct map index; /* by key: its position, plus one */
	struct change *v;
	size_t n;
};
void changes_release(struct changes *all);
#define auto_changes __attribute__((cleanup(changes_release))) struct changes

/* Collects the keys since `mark` that begin with one of `prefixes`, which end with NULL. */
void changes_collect(struct changes *out, struct txn *t, struct txn_mark mark,
                     const char *const *prefixes);

static inline bool changes_have(const struct changes *all, struct str key)
{
	return map_count(&all->index, key);
}

/* The rest of the key after "KIND/"; p is NULL if the record is of another kind. */
struct str change_of(const struct change *change, const char *kind);

/* These decode into all->a, and return 1 if the record was or is there, 0 if not, or -1. */
int change_before(struct changes *all, const struct change *change, const struct field *f,
                  void *out, struct err *e);
int change_after(struct changes *all, const struct change *change, const struct field *f, void *out,
                 struct err *e);

/* A reader whose `get` sees the collected records as they were. Its `first` sees the present. */
struct object_tree changes_former_state(struct changes *all);

#endif
