#include "store/snapshot.h"

#include "store/books.h"
#include "store/lmdb.h"
#include "store/txn.h"

#include <errno.h>

int snapshot_begin(struct snapshot *s, struct db *db, struct disk *d, const struct snap_meta *meta, struct err *e)
{
	MDB_cursor *c;
	MDB_txn *t;
	int rc;

	if (db->applied != meta->index)
		return err_set(e, EINVAL, "snapshot of %llu while the state is at %llu", (unsigned long long)meta->index,
		               (unsigned long long)db->applied);
	*s = (struct snapshot){ .w.h = -1 };
	s->meta = *meta;
	s->meta.conf = arena_str(&s->a, meta->conf);
	rc = mdb_txn_begin(db->env, NULL, MDB_RDONLY, &t);
	if (rc)
		return lmdb_err(e, rc, "snapshot");
	s->txn = t;
	s->active = true;
	rc = mdb_cursor_open(t, db->dbi, &c);
	if (rc) {
		snapshot_abort(s);
		return lmdb_err(e, rc, "snapshot");
	}
	s->cursor = c;
	if (snap_begin(&s->w, d, &s->meta, e)) {
		snapshot_abort(s);
		return -1;
	}
	return 0;
}

int snapshot_step(struct snapshot *s, size_t bytes, struct err *e)
{
	int64_t end = s->w.at + (int64_t)s->w.out.n + (int64_t)bytes;
	MDB_val k, v;
	int rc = 0;

	while (s->w.at + (int64_t)s->w.out.n < end && (rc = mdb_cursor_get(s->cursor, &k, &v, MDB_NEXT)) == 0)
		if (!lmdb_own_key(lmdb_str(k)) && snap_add(&s->w, lmdb_str(k), lmdb_str(v), e)) {
			snapshot_abort(s);
			return -1;
		}
	if (rc == 0)
		return 0;
	rc = rc == MDB_NOTFOUND ? snap_finish(&s->w, e) : lmdb_err(e, rc, "snapshot");
	if (rc) {
		snapshot_abort(s);
		return -1;
	}
	return 1;
}

void snapshot_abort(struct snapshot *s)
{
	if (!s->active)
		return;
	if (s->cursor)
		mdb_cursor_close(s->cursor);
	if (s->txn)
		mdb_txn_abort(s->txn);
	snap_abort(&s->w);
	arena_release(&s->a);
	*s = (struct snapshot){ .w.h = -1 };
}

/* A snapshot is merged into the database. Dropping all first would double the file, and leave a list of free pages that every later commit rewrites. */
struct load {
	MDB_cursor *cursor;
	MDB_val     key, val;                         /* the first old record that the snapshot has not passed */
	bool        more;                             /* there is one */
	char        last[TXN_KEY_MAX];                /* key of the snapshot */
	size_t      last_n;
};

static int advance(struct load *l, MDB_cursor_op op)
{
	int rc = mdb_cursor_get(l->cursor, &l->key, &l->val, op);

	l->more = rc == 0;
	return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Deletes the old records before `key`; without one, all that are left. */
static int delete_until(struct load *l, struct str key)
{
	char gone[TXN_KEY_MAX];
	int rc = 0;

	while (rc == 0 && l->more && (!key.n || str_cmp(lmdb_str(l->key), key) < 0)) {
		if (l->key.mv_size > sizeof gone)
			return MDB_CORRUPTED;
		l->key.mv_data = memcpy(gone, l->key.mv_data, l->key.mv_size);
		rc = mdb_cursor_del(l->cursor, 0) ?: advance(l, MDB_SET_RANGE);
	}
	return rc;
}

static int merge(struct load *l, struct str key, struct str val)
{
	MDB_val k = lmdb_val(key), v = lmdb_val(val);

	if (!l->more)
		return mdb_cursor_put(l->cursor, &k, &v, MDB_APPEND);
	if (str_eq(lmdb_str(l->key), key) && str_eq(lmdb_str(l->val), val))
		return advance(l, MDB_NEXT);
	l->key = k;
	return mdb_cursor_put(l->cursor, &k, &v, 0) ?: advance(l, MDB_SET_RANGE) ?: advance(l, MDB_NEXT);
}

static int load_one(void *ctx, struct str key, struct str val, struct err *e)
{
	struct load *l = ctx;
	int rc;

	if (key.n > sizeof l->last || str_cmp(key, str_make(l->last, l->last_n)) <= 0)
		return err_set(e, EUCLEAN, "the snapshot is out of order at %.*s", STR_ARG(key));
	memcpy(l->last, key.p, l->last_n = key.n);
	rc = delete_until(l, key) ?: merge(l, key, val);
	return rc ? lmdb_err(e, rc, "load snapshot") : 0;
}

static int load_all(struct txn *t, struct disk *d, uint64_t index, struct err *e)
{
	struct load l = { 0 };
	int rc = mdb_cursor_open(t->mdb, t->db->dbi, &l.cursor) ?: advance(&l, MDB_FIRST); /* it closes with the transaction */

	if (rc == 0 && snap_read(d, index, load_one, &l, e))
		return -1;
	rc = rc ?: delete_until(&l, STR_NONE);
	return rc ? lmdb_err(e, rc, "load snapshot") : 0;
}

int snapshot_load(struct db *db, struct disk *d, const struct snap_meta *meta, struct err *e)
{
	struct txn t;

	if (txn_begin(&t, db, e))
		return -1;
	books_forget(db);
	if (load_all(&t, d, meta->index, e)) {
		txn_abort(&t);
		return -1;
	}
	return txn_commit(&t, meta->index, meta->term, e);
}
