#include "store/scan.h"

#include "codec/rec.h"
#include "store/commands.h"
#include "store/db.h"
#include "store/lmdb.h"
#include "store/trial.h"

/* --- keys --- */

struct record_scan scan_keys_from(struct txn *t, struct str prefix, struct str from, struct err *e)
{
	return (struct record_scan){
		.t = t, .prefix = prefix, .from = from.p ? from : prefix, .e = e
	};
}

struct record_scan scan_keys(struct txn *t, struct str prefix, struct err *e)
{
	return scan_keys_from(t, prefix, prefix, e);
}

struct record_scan scan_keys_below(struct txn *t, struct str prefix, struct str below,
                                   struct err *e)
{
	return (struct record_scan){
		.t = t, .prefix = prefix, .from = below, .e = e, .down = true
	};
}

/* The two kinds of step return 1, 0 at the end of the state, or -1. */
static int step_in_trial(struct record_scan *s, struct pair *out)
{
	enum trial_way way = s->down ? TRIAL_BELOW : s->key.p ? TRIAL_ABOVE : TRIAL_FROM;

	return trial_seek(s->t->trial, s->key.p ? s->key : s->from, way, out, s->e);
}

static int cursor_begin(struct record_scan *s, MDB_val *k, MDB_val *v)
{
	int rc = mdb_cursor_open(s->t->mdb, s->t->db->dbi, &s->cursor);

	if (rc)
		return rc;
	*k = lmdb_val(s->from);
	rc = mdb_cursor_get(s->cursor, k, v, s->from.n ? MDB_SET_RANGE : MDB_FIRST);
	if (s->down)
		rc = mdb_cursor_get(s->cursor, k, v, rc == MDB_NOTFOUND ? MDB_LAST : MDB_PREV);
	return rc;
}

static int step_of_cursor(struct record_scan *s, struct pair *out)
{
	MDB_val k, v;
	int rc = s->cursor ? mdb_cursor_get(s->cursor, &k, &v, s->down ? MDB_PREV : MDB_NEXT)
	                   : cursor_begin(s, &k, &v);

	if (rc)
		return rc == MDB_NOTFOUND ? 0 : lmdb_err(s->e, rc, "scan");
	*out = (struct pair){ lmdb_str(k), lmdb_str(v) };
	return 1;
}

bool scan_keys_next(struct record_scan *s)
{
	struct pair next = { 0 };

	while (!s->done) {
		int found = s->t->trial ? step_in_trial(s, &next) : step_of_cursor(s, &next);

		if (found < 0)
			s->rc = -1;
		if (found <= 0 || !str_starts(next.key, s->prefix))
			break;
		s->key = next.key;
		s->val = next.val;
		s->name = str_drop(next.key, s->prefix.n);
		if (!lmdb_own_key(next.key))
			return true;
	}
	s->done = true;
	return false;
}

void scan_end(struct record_scan *s)
{
	if (s->cursor)
		mdb_cursor_close(s->cursor);
	arena_release(&s->scratch);
}

int scan_first(struct txn *t, struct str prefix, struct str from, struct pair *out, struct err *e)
{
	auto_scan s = scan_keys_from(t, prefix, from, e);

	if (!scan_keys_next(&s))
		return s.rc;
	*out = (struct pair){ s.key, s.val };
	return 1;
}

/* --- records --- */

struct record_scan scan_all(struct command_env *c, struct str prefix, const struct field *f,
                            struct err *e)
{
	return (struct record_scan){
		.t = c->t, .prefix = prefix, .from = prefix, .fields = f, .e = e
	};
}

struct record_scan scan_readable(struct command_env *c, struct str prefix, const struct field *f,
                                 struct err *e)
{
	struct record_scan s = scan_all(c, prefix, f, e);

	s.skips_damaged = true;
	return s;
}

struct record_scan scan_copies(struct command_env *c, struct str prefix, const struct field *f,
                               struct err *e)
{
	struct record_scan s = scan_all(c, prefix, f, e);

	s.copies = c->a;
	s.rc = txn_keys(c->t, c->a, prefix, SIZE_MAX, &s.keys, e);
	return s;
}

static bool next_copy(struct record_scan *s, void *out, size_t size)
{
	if (s->rc || !s->keys.n)
		return false;
	s->key = *s->keys.v++;
	s->keys.n--;
	s->name = str_drop(s->key, s->prefix.n);
	if (txn_get(s->t, s->copies, s->key, s->fields, memset(out, 0, size), s->e) < 0)
		s->rc = -1;
	return s->rc == 0;
}

bool scan_next(struct record_scan *s, void *out, size_t size)
{
	struct err *e = s->skips_damaged ? NULL : s->e;

	if (s->copies)
		return next_copy(s, out, size);
	while (s->rc == 0 && scan_keys_next(s)) {
		arena_reset(&s->scratch, TXN_VALUE_MAX);
		if (rec_decode(&s->scratch, s->val, s->fields, memset(out, 0, size), e) == 0)
			return true;
		s->rc = s->skips_damaged ? 0 : -1;
	}
	return false;
}
