#include "store/txn.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "model/project/operation.h"
#include "store/books.h"
#include "store/db.h"
#include "store/lmdb.h"
#include "store/scan.h"
#include "store/trial.h"

#include <errno.h>

enum { OP_PUT = 1, OP_DEL = 2, OP_DONE = 3 };

#define DONE_KEY 24

struct txn_undo {
	struct txn_undo *next;
	struct str       key, val;                    /* val.p NULL: the key was absent */
};

/* --- the write set's bytes --- */

static void put_varint(struct buf *b, uint64_t v)
{
	for (; v >= 128; v >>= 7)
		buf_char(b, (char)(v | 128));
	buf_char(b, (char)v);
}

static bool get_varint(struct str *in, size_t max, size_t *out)
{
	uint64_t v = 0;

	for (unsigned shift = 0; shift < 35 && in->n; shift += 7) {
		unsigned char c = (unsigned char)in->p[0];

		*in = str_drop(*in, 1);
		v |= (uint64_t)(c & 127) << shift;
		if (c < 128) {
			*out = v;
			return v <= max;
		}
	}
	return false;
}

/* The next operation; false: malformed. */
static bool get_op(struct str *set, char *op, struct str *key, struct str *val)
{
	size_t klen, vlen = 0;

	*op = set->p[0];
	*set = str_drop(*set, 1);
	if (*op < OP_PUT || *op > OP_DONE || !get_varint(set, TXN_KEY_MAX, &klen) || klen == 0 || (*op == OP_DONE && klen != DONE_KEY) ||
	    (*op != OP_DEL && !get_varint(set, TXN_VALUE_MAX, &vlen)) || klen > set->n || vlen > set->n - klen)
		return false;
	*key = str_head(*set, klen);
	*val = *op == OP_DEL ? STR_NONE : str_make(set->p + klen, vlen);
	*set = str_drop(*set, klen + vlen);
	return true;
}

int txn_set_walk(struct str set, txn_set_fn fn, void *ctx, struct err *e)
{
	struct str key, val;
	char op;

	while (set.n) {
		if (!get_op(&set, &op, &key, &val))
			return err_set(e, EBADMSG, "write set is malformed");
		if (op == OP_DONE)
			continue;
		if (lmdb_own_key(key))
			return err_set(e, EBADMSG, "write set touches %.*s", STR_ARG(key));
		if (fn && fn(ctx, key, val, e))
			return -1;
	}
	return 0;
}

static uint64_t get64(const char *p)
{
	uint64_t n = 0;

	for (int i = 0; i < 8; i++)
		n |= (uint64_t)(unsigned char)p[i] << 8 * i;
	return n;
}

void txn_set_done(struct str set, txn_done_fn fn, void *ctx)
{
	struct str key, val;
	char op;

	while (set.n && get_op(&set, &op, &key, &val))
		if (op == OP_DONE)
			fn(ctx, &(struct txn_done){ get64(key.p), get64(key.p + 8), get64(key.p + 16), val });
}

static void op_add(struct buf *set, char op, struct str key, struct str val)
{
	buf_char(set, op);
	put_varint(set, key.n);
	if (op != OP_DEL)
		put_varint(set, val.n);
	buf_str(set, key);
	buf_str(set, val);
}

void txn_set_add(struct buf *set, struct str key, struct str val)
{
	op_add(set, val.p ? OP_PUT : OP_DEL, key, val);
}

static int set_check(const struct txn *t, struct err *e)
{
	if (buf_ok(&t->set))
		return 0;
	return err_set(e, E2BIG, "this changes more than %u bytes at once", TXN_SET_MAX);
}

static int record(struct txn *t, char op, struct str key, struct str val, struct err *e)
{
	op_add(&t->set, op, key, val);
	return set_check(t, e);
}

/* --- beginning and ending --- */

static int begin(struct txn *t, struct db *db, unsigned flags, struct err *e)
{
	MDB_txn *m;
	int rc = mdb_txn_begin(db->env, NULL, flags, &m);

	if (rc)
		return lmdb_err(e, rc, "begin");
	*t = (struct txn){ .db = db, .mdb = m, .set = BUF_INIT(TXN_SET_MAX) };
	return 0;
}

int txn_begin(struct txn *t, struct db *db, struct err *e)
{
	return begin(t, db, 0, e);
}

int txn_begin_reading(struct txn *t, struct db *db, struct err *e)
{
	return begin(t, db, MDB_RDONLY, e);
}

static void release(struct txn *t)
{
	t->mdb = NULL;
	t->undo = NULL;
	buf_release(&t->set);
	arena_release(&t->a);
}

void txn_abort(struct txn *t)
{
	if (t->mdb)
		mdb_txn_abort(t->mdb);
	if (t->mdb && (t->undo || t->broken))
		books_forget(t->db);
	release(t);
}

static int put_number(struct txn *t, struct str key, uint64_t n)
{
	unsigned char b[8];
	MDB_val k = lmdb_val(key), v = { 8, b };

	for (int i = 0; i < 8; i++)
		b[i] = (unsigned char)(n >> 8 * i);
	return mdb_put(t->mdb, t->db->dbi, &k, &v, 0);
}

int txn_commit(struct txn *t, uint64_t index, uint64_t term, struct err *e)
{
	int rc = t->broken || !buf_ok(&t->set) ? EIO : put_number(t, KEY_APPLIED, index);

	if (rc == 0)
		rc = put_number(t, KEY_RAFT, term);
	if (rc) {
		txn_abort(t);
		return lmdb_err(e, rc, "commit");
	}
	rc = mdb_txn_commit(t->mdb);
	t->mdb = NULL;
	if (rc == 0) {
		t->db->applied = index;
		t->db->term = term;
	} else {
		books_forget(t->db);
	}
	release(t);
	return rc ? lmdb_err(e, rc, "commit") : 0;
}

struct str txn_set(const struct txn *t)
{
	return buf_as_str(&t->set);
}

void txn_compact(struct txn *t)
{
	auto_map last = { 0 };                        /* key -> where its last operation ends */
	struct str rest, key, val;
	size_t kept = 0;
	char op;

	for (rest = txn_set(t); rest.n;) {
		if (!get_op(&rest, &op, &key, &val))
			return;
		if (op != OP_DONE)
			map_count_set(&last, key, t->set.n - rest.n);
	}
	for (rest = txn_set(t); rest.n;) {
		const char *begin = rest.p;

		get_op(&rest, &op, &key, &val);
		if (op != OP_DONE && map_count(&last, key) != t->set.n - rest.n)
			continue;
		memmove(t->set.p + kept, begin, (size_t)(rest.p - begin));
		kept += (size_t)(rest.p - begin);
	}
	t->set.n = kept;
}

/* --- reading --- */

int txn_get_raw(struct txn *t, struct str key, struct str *val, struct err *e)
{
	MDB_val k = lmdb_val(key), v;
	int rc;

	if (key.n == 0 || key.n > TXN_KEY_MAX)
		return 0;
	if (t->trial)
		return trial_get(t->trial, key, val, e);
	rc = mdb_get(t->mdb, t->db->dbi, &k, &v);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc)
		return lmdb_err(e, rc, "read");
	*val = lmdb_str(v);
	return 1;
}

int txn_get(struct txn *t, struct arena *a, struct str key, const struct field *f, void *out, struct err *e)
{
	struct str val;
	int rc = txn_get_raw(t, key, &val, e);

	if (rc <= 0)
		return rc;
	return rec_decode(a, arena_str(a, val), f, out, e) ? err_wrap(e, "%.*s", STR_ARG(key)) : 1;
}

bool txn_has(struct txn *t, struct str key)
{
	struct str val;

	return txn_get_raw(t, key, &val, NULL) == 1;
}

int txn_keys(struct txn *t, struct arena *a, struct str prefix, size_t max, struct strs *out, struct err *e)
{
	auto_scan s = scan_keys(t, prefix, e);

	*out = (struct strs){ 0 };
	while (scan_keys_next(&s)) {
		strs_add(a, out, arena_str(a, s.key));
		if (out->n >= max)
			break;
	}
	return s.rc;
}

int txn_del_all(struct txn *t, struct str prefix, struct err *e)
{
	struct strs keys;

	if (txn_keys(t, &t->a, prefix, SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (txn_del(t, keys.v[i], e))
			return -1;
	return 0;
}

/* --- what an account holds --- */

/* Kinds of keys, "c/<account>/..", that clients make as many of as they like. */
static bool is_counted(struct str key)
{
	if (str_starts(key, STR(KEY_RELEASE "/")) || str_starts(key, STR(KEY_DEPLOYING "/")) ||
	    str_starts(key, STR(KEY_OPERATION)))
		return true;
	return key.n > 2 && key.p[0] && strchr("cfiltvNx", key.p[0]) && key.p[1] == '/';
}

static struct str held_key(struct arena *a, struct str account)
{
	return arena_printf(a, "b/%.*s", STR_ARG(account));
}

int64_t txn_held(struct txn *t, struct str account)
{
	struct str val;
	int64_t bytes;

	return txn_get_raw(t, held_key(&t->a, account), &val, NULL) == 1 && str_to_i64(val, &bytes) ? bytes : 0;
}

static int64_t weight(struct str key, struct str val)
{
	size_t bytes = key.n + val.n, least;

	if (!val.p || !is_counted(key))
		return val.p ? (int64_t)bytes : 0;
	least = rec_count(val, key_kind_of(key)->fields) * TXN_WEIGHT_FIELD;
	if (least < TXN_WEIGHT_MIN)
		least = TXN_WEIGHT_MIN;
	return (int64_t)(bytes > least ? bytes : least);
}

static int hold(struct txn *t, struct str key, int64_t more, struct err *e)
{
	struct str account = STR(""), rest;
	int64_t bytes;

	if (!str_starts(key, STR("e/")) && (!is_counted(key) || !str_cut(str_drop(key, (size_t)str_find(key, '/') + 1), '/', &account, &rest)))
		return 0;
	bytes = txn_held(t, account) + more;
	return bytes > 0 ? txn_put_raw(t, held_key(&t->a, account), arena_printf(&t->a, "%lld", (long long)bytes), e) :
		txn_del(t, held_key(&t->a, account), e);
}

/* --- writing --- */

static int store(struct txn *t, struct str key, struct str val)
{
	MDB_val k = lmdb_val(key), v = lmdb_val(val);
	int rc;

	if (t->trial) {
		trial_put(t->trial, key, val);
		return 0;
	}
	rc = val.p ? mdb_put(t->mdb, t->db->dbi, &k, &v, 0) : mdb_del(t->mdb, t->db->dbi, &k, NULL);
	return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Most keys are new: then one walk down the tree is enough. 0: it was absent and has `val` now; 1: it has `*old`; -1: error. */
static int put_new(struct txn *t, struct str key, struct str val, struct str *old, struct err *e)
{
	MDB_val k = lmdb_val(key), v = lmdb_val(val);
	int rc;

	if (t->trial) {
		rc = trial_get(t->trial, key, old, e);
		if (rc == 0)
			trial_put(t->trial, key, val);
		return rc;
	}
	rc = mdb_put(t->mdb, t->db->dbi, &k, &v, MDB_NOOVERWRITE);
	if (rc == 0)
		return 0;
	if (rc == MDB_KEYEXIST) {
		*old = lmdb_str(v);
		return 1;
	}
	t->broken = true;
	return lmdb_err(e, rc, "write");
}

static int change(struct txn *t, struct str key, struct str val, struct err *e)
{
	struct txn_undo *u;
	int64_t more;
	struct str old;
	int had, rc;

	if (key.n == 0 || key.n > TXN_KEY_MAX)
		return err_set(e, EINVAL, "a name of %zu bytes is too long", key.n);
	if (val.n > TXN_VALUE_MAX)
		return err_set(e, E2BIG, "a record of %zu bytes is too long", val.n);
	had = val.p ? put_new(t, key, val, &old, e) : txn_get_raw(t, key, &old, e);
	if (had < 0)
		return -1;
	if (!had && !val.p)
		return 0;
	if (had && val.p && str_eq(old, val))         /* nothing changes: nothing to replicate */
		return 0;
	u = arena_new(&t->a, struct txn_undo);
	u->key = arena_str(&t->a, key);
	u->val = had ? arena_str(&t->a, old) : STR_NONE;
	u->next = t->undo;
	t->undo = u;
	more = weight(key, val) - weight(key, u->val);
	rc = had ? store(t, key, val) : 0;
	if (rc) {
		t->broken = true;
		return lmdb_err(e, rc, "write");
	}
	books_change(t->db, key, u->val, val);
	return record(t, val.p ? OP_PUT : OP_DEL, key, val, e) || (more && hold(t, key, more, e)) ? -1 : 0;
}

int txn_put_raw(struct txn *t, struct str key, struct str val, struct err *e)
{
	return change(t, key, val.p ? val : STR(""), e);
}

int txn_put(struct txn *t, struct str key, const struct field *f, const void *in, struct err *e)
{
	struct buf b = BUF_INIT(TXN_VALUE_MAX);
	int rc;

	rec_encode(&b, f, in);
	rc = buf_ok(&b) ? change(t, key, buf_as_str(&b), e) : err_set(e, E2BIG, "a record is too long");
	buf_release(&b);
	return rc;
}

int txn_del(struct txn *t, struct str key, struct err *e)
{
	return change(t, key, STR_NONE, e);
}

void txn_set_add_done(struct buf *set, const struct txn_done *d)
{
	const uint64_t v[3] = { d->server, d->epoch, d->number };
	char key[DONE_KEY];

	for (int i = 0; i < DONE_KEY; i++)
		key[i] = (char)(v[i / 8] >> 8 * (i % 8));
	op_add(set, OP_DONE, str_make(key, DONE_KEY), d->result);
}

int txn_done(struct txn *t, const struct txn_done *d, struct err *e)
{
	if (d->result.n > TXN_VALUE_MAX)
		return err_set(e, E2BIG, "a result of %zu bytes is too long", d->result.n);
	txn_set_add_done(&t->set, d);
	return set_check(t, e);
}

/* --- undoing --- */

struct txn_mark txn_mark(const struct txn *t)
{
	return (struct txn_mark){ t->set.n, t->undo };
}

void txn_writes_since(const struct txn *t, struct txn_mark m, txn_write_fn fn, void *ctx)
{
	for (const struct txn_undo *u = t->undo; u != m.undo; u = u->next)
		fn(ctx, u->key, u->val);
}

static int undo_one(struct txn *t, const struct txn_undo *u)
{
	struct str now;

	if (books_cover(t->db, u->key))
		books_change(t->db, u->key, txn_get_raw(t, u->key, &now, NULL) == 1 ? now : STR_NONE, u->val);
	return store(t, u->key, u->val);
}

int txn_undo(struct txn *t, struct txn_mark m, struct err *e)
{
	int rc = 0;

	for (; rc == 0 && t->undo != m.undo; t->undo = t->undo->next)
		rc = undo_one(t, t->undo);
	t->set.n = m.set;
	if (rc) {
		t->broken = true;
		return lmdb_err(e, rc, "undo");
	}
	/* A write set that ran over its limit is whole again. */
	t->set.overflow = false;
	return 0;
}

static int apply_op(void *ctx, struct str key, struct str val, struct err *e)
{
	struct txn *t = ctx;
	int rc = store(t, key, val);

	return rc ? lmdb_err(e, rc, "apply") : 0;
}

int txn_apply(struct txn *t, struct str set, struct err *e)
{
	books_forget(t->db);
	return txn_set_walk(set, NULL, NULL, e) || txn_set_walk(set, apply_op, t, e) ? -1 : 0;
}
