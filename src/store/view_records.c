#include "store/view_records.h"

#include "base/log.h"
#include "codec/rec.h"
#include "store/lmdb.h"

#include <stdlib.h>

struct view_records view_keys_from(struct view_txn *t, struct str prefix, struct str from,
                                   struct err *e)
{
	MDB_cursor *cursor = NULL;
	bool failed = lmdb_view_cursor(t, &cursor, e) != 0;

	return (struct view_records){
		.failed = failed, .cursor = cursor, .prefix = prefix, .from = from, .e = e
	};
}

struct view_records view_keys(struct view_txn *t, struct str prefix, struct err *e)
{
	return view_keys_from(t, prefix, prefix, e);
}

struct view_records view_keys_down(struct view_txn *t, struct str prefix, struct str from,
                                   struct err *e)
{
	struct view_records all = view_keys_from(t, prefix, from, e);

	all.down = true;
	return all;
}

struct view_records view_records(struct view_txn *t, struct str prefix, const struct field *f,
                                 struct err *e)
{
	struct view_records all = view_keys(t, prefix, e);

	all.fields = f;
	return all;
}

static int cursor_begin(struct view_records *all, MDB_val *k, MDB_val *v)
{
	int rc;

	*k = lmdb_val(all->from);
	rc = mdb_cursor_get(all->cursor, k, v, all->from.n ? MDB_SET_RANGE : MDB_FIRST);
	if (all->down && (rc == MDB_NOTFOUND || (rc == 0 && !str_eq(lmdb_str(*k), all->from))))
		rc = mdb_cursor_get(all->cursor, k, v, rc ? MDB_LAST : MDB_PREV);
	return rc;
}

/* Damage ends the process here, as LMDB itself does for most of it. */
static bool cursor_step(struct view_records *all, MDB_val *k, MDB_val *v)
{
	int rc = all->begun ? mdb_cursor_get(all->cursor, k, v, all->down ? MDB_PREV : MDB_NEXT)
	                    : cursor_begin(all, k, v);

	all->begun = true;
	if (rc == MDB_CORRUPTED || rc == MDB_PAGE_NOTFOUND || rc == MDB_BAD_TXN) {
		log_error(
			"the database is damaged; stop triton, remove state/db and start it again",
			L("error", mdb_strerror(rc)));
		abort();
	}
	return rc == 0 && str_starts(lmdb_str(*k), all->prefix);
}

bool view_keys_next(struct view_records *all)
{
	MDB_val k, v;

	while (!all->failed && !all->done && cursor_step(all, &k, &v)) {
		if (lmdb_own_key(lmdb_str(k)))
			continue;
		if (all->a.total)
			arena_release(&all->a);
		all->key = lmdb_str(k);
		all->val = lmdb_str(v);
		all->name = str_drop(all->key, all->prefix.n);
		return true;
	}
	all->done = true;
	return false;
}

bool view_records_next(struct view_records *all, void *out, size_t size)
{
	while (view_keys_next(all)) {
		memset(out, 0, size);
		if (rec_decode(&all->a, all->val, all->fields, out, all->e) == 0)
			return true;
		all->failed = all->e != NULL;
	}
	return false;
}

void view_records_end(struct view_records *all)
{
	if (all->cursor)
		mdb_cursor_close(all->cursor);
	all->cursor = NULL;
	all->done = true;
	arena_release(&all->a);
}

int view_first(struct view_txn *t, struct str prefix, struct str from, struct pair *out,
               struct err *e)
{
	auto_records all = view_keys_from(t, prefix, from, e);

	if (!view_keys_next(&all))
		return all.failed ? -1 : 0;
	*out = (struct pair){ all.key, all.val };
	return 1;
}
