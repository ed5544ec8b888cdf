/* Walks the records below a prefix one at a time, for when view_list() would hold too many:
 *
 *     auto_records all = view_records(t, prefix, volume_fields, e);
 *     struct volume v;
 *
 *     while (RECORDS_NEXT(&all, &v))
 *             ...
 *     return all.failed ? -1 : 0;
 *
 * A record, and whatever is allocated from `a`, lasts until the next one. The walk must end before
 * its transaction does. A damaged page ends the process, never just the walk. */
#ifndef STORE_VIEW_RECORDS_H
#define STORE_VIEW_RECORDS_H

#include "store/view.h"

struct view_records {
	struct arena a;
	struct str key, val; /* of the current record; they last as long as the transaction */
	struct str name;     /* its key without the prefix */
	bool failed;
	/* private */
	struct MDB_cursor *cursor;
	struct str prefix, from;
	bool down, begun, done;
	const struct field *fields;
	struct err *e;
};

/* With `e` NULL, records that cannot be decoded are passed over. */
struct view_records view_records(struct view_txn *t, struct str prefix, const struct field *f,
                                 struct err *e);
bool view_records_next(struct view_records *all, void *out, size_t size);
void view_records_end(struct view_records *all); /* safe to call twice */

/* The same walk without decoding. */
struct view_records view_keys(struct view_txn *t, struct str prefix, struct err *e);
/* This one begins at the first key at or after `from`, which is borrowed until the first step. */
struct view_records view_keys_from(struct view_txn *t, struct str prefix, struct str from,
                                   struct err *e);
/* This one goes downwards from the last key at or before `from`. */
struct view_records view_keys_down(struct view_txn *t, struct str prefix, struct str from,
                                   struct err *e);
bool view_keys_next(struct view_records *all);

/* Finds the first key at or after `from` that begins with `prefix`. Returns 1, 0 if there is none,
 * or -1. `out` lasts as long as the transaction. */
int view_first(struct view_txn *t, struct str prefix, struct str from, struct pair *out,
               struct err *e);

#define RECORDS_NEXT(all, out) view_records_next(all, out, sizeof *(out))
#define auto_records           __attribute__((cleanup(view_records_end))) struct view_records

#endif
