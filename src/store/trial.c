#include "store/trial.h"

#include "store/books.h"
#include "store/db.h"
#include "store/lmdb.h"

#include <stdlib.h>

struct trial {
	struct txn txn;
	struct db db; /* only for what commands keep in memory, such as the accounts' books */
	MDB_cursor *cursor;
	struct arena arena;
	struct pairs changes; /* sorted by key; the value STR_NONE marks a deletion */
	int64_t revision, now_ns, events, work;
	uint64_t random;
};

struct trial *trial_new(struct view_txn *view, int64_t now_ns, struct err *e)
{
	struct trial *t = or_die(calloc(1, sizeof *t));
	int rc = mdb_dbi_open(view->mdb, NULL, 0, &t->db.dbi);

	if (rc == 0)
		rc = mdb_cursor_open(view->mdb, t->db.dbi, &t->cursor);
	if (rc) {
		free(t);
		lmdb_err(e, rc, "read the state");
		return NULL;
	}
	t->txn = (struct txn){ .db = &t->db, .set = BUF_INIT(TXN_SET_MAX), .trial = t };
	t->revision = view_revision(view) + 1;
	t->now_ns = now_ns;
	return t;
}

void trial_free(struct trial *t)
{
	if (!t)
		return;
	txn_abort(&t->txn);
	books_forget(&t->db);
	mdb_cursor_close(t->cursor);
	arena_release(&t->arena);
	free(t);
}

/* SplitMix64. With its fixed seed, the same state always gets the same answer. */
static uint64_t random_next(void *ctx)
{
	struct trial *t = ctx;
	uint64_t z = t->random += 0x9e3779b97f4a7c15;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
	z = (z ^ z >> 27) * 0x94d049bb133111eb;
	return z ^ z >> 31;
}

struct command_env trial_env(struct trial *t, struct arena *a, struct str account)
{
	return (struct command_env){ .t = &t->txn,
		                     .a = a,
		                     .account = account,
		                     .from_node = true,
		                     .revision = t->revision,
		                     .now_ns = t->now_ns,
		                     .event_n = &t->events,
		                     .random = random_next,
		                     .random_ctx = t };
}

int trial_rewind(struct trial *t, struct err *e)
{
	if (txn_undo(&t->txn, (struct txn_mark){ 0 }, e))
		return -1;
	t->changes = (struct pairs){ 0 };
	arena_release(&t->txn.a);
	arena_release(&t->arena);
	return 0;
}

int64_t trial_work(const struct trial *t)
{
	return t->work;
}

/* --- the changes --- */

/* The index of the first change whose key is not below `key`. */
static size_t change_index(const struct trial *t, struct str key)
{
	size_t low = 0, high = t->changes.n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (str_cmp(t->changes.v[middle].key, key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool change_is_at(const struct trial *t, size_t i, struct str key)
{
	return i < t->changes.n && str_eq(t->changes.v[i].key, key);
}

void trial_put(struct trial *t, struct str key, struct str val)
{
	struct pairs *all = &t->changes;
	size_t i = change_index(t, key);

	t->work++;
	if (!change_is_at(t, i, key)) {
		all->v = arena_more(&t->arena, all->v, all->n, sizeof *all->v);
		memmove(all->v + i + 1, all->v + i, (all->n - i) * sizeof *all->v);
		all->n++;
		all->v[i].key = arena_str(&t->arena, key);
	}
	all->v[i].val = val.p ? arena_str(&t->arena, val) : STR_NONE;
}

static const struct pair *change_seek(const struct trial *t, struct str key, enum trial_way way)
{
	size_t i = change_index(t, key);

	if (way == TRIAL_BELOW)
		return i ? &t->changes.v[i - 1] : NULL;
	if (way == TRIAL_ABOVE && change_is_at(t, i, key))
		i++;
	return i < t->changes.n ? &t->changes.v[i] : NULL;
}

/* --- the view below them --- */

static int view_seek(struct trial *t, struct str key, enum trial_way way, struct pair *out,
                     struct err *e)
{
	MDB_val k = lmdb_val(key), v;
	int rc = mdb_cursor_get(t->cursor, &k, &v, key.n ? MDB_SET_RANGE : MDB_FIRST);

	t->work++;
	if (way == TRIAL_BELOW && (rc == 0 || rc == MDB_NOTFOUND))
		rc = mdb_cursor_get(t->cursor, &k, &v, rc == 0 ? MDB_PREV : MDB_LAST);
	if (way == TRIAL_ABOVE && rc == 0 && str_eq(lmdb_str(k), key))
		rc = mdb_cursor_get(t->cursor, &k, &v, MDB_NEXT);
	if (rc)
		return rc == MDB_NOTFOUND ? 0 : lmdb_err(e, rc, "read the state");
	*out = (struct pair){ lmdb_str(k), lmdb_str(v) };
	return 1;
}

/* --- both together --- */

int trial_get(struct trial *t, struct str key, struct str *val, struct err *e)
{
	size_t i = change_index(t, key);
	struct pair found = { 0 };

	if (change_is_at(t, i, key))
		found = t->changes.v[i];
	else if (view_seek(t, key, TRIAL_FROM, &found, e) < 0)
		return -1;
	if (!found.val.p || !str_eq(found.key, key))
		return 0;
	*val = found.val;
	return 1;
}

static bool comes_before(struct str key, struct str other, enum trial_way way)
{
	return way == TRIAL_BELOW ? str_cmp(key, other) > 0 : str_cmp(key, other) < 0;
}

static enum trial_way onward(enum trial_way way)
{
	return way == TRIAL_FROM ? TRIAL_ABOVE : way;
}

int trial_seek(struct trial *t, struct str key, enum trial_way way, struct pair *out, struct err *e)
{
	for (;; way = onward(way)) {
		const struct pair *change = change_seek(t, key, way);
		int found = view_seek(t, key, way, out, e);

		if (found < 0 || !change || (found && comes_before(out->key, change->key, way)))
			return found;
		*out = *change;
		if (change->val.p)
			return 1;
		key = change->key;
	}
}
