#include "store/cmd.h"

#include "codec/rec.h"
#include "model/messages.h"
#include "model/service/service.h"
#include "store/db.h"
#include "store/lmdb.h"
#include "store/trial.h"

#include <errno.h>

#define SCRATCH_KEPT (64 << 10)

int node_get(struct command_env *c, struct str id, struct node *out, struct err *e)
{
	return txn_get(c->t, c->a, key_make(c->a, KEY_NODE, id), node_fields, out, e);
}

int account_get(struct command_env *c, struct str login, struct account *out, struct err *e)
{
	return txn_get(c->t, c->a, key_make(c->a, KEY_ACCOUNT, login), account_fields, out, e);
}

int template_get(struct command_env *c, const struct service *s, struct str hash,
                 struct task_template *out, struct err *e)
{
	return txn_get(c->t, c->a, task_template_key(c->a, s, hash), task_template_fields, out, e);
}

int record_load(struct command_env *c, struct str key, const struct field *f, void *out,
                struct err *e, const char *missing, ...)
{
	int found = txn_get(c->t, c->a, key, f, out, e);
	va_list ap;

	if (found)
		return found < 0 ? -1 : 0;
	va_start(ap, missing);
	err_set(e, ENOENT, "%s", arena_vprintf(c->a, missing, ap).p);
	va_end(ap);
	return -1;
}

int record_list(struct command_env *c, struct str prefix, const struct field *f, size_t size,
                void *list, struct err *e)
{
	auto_scan s = scan_copies(c, prefix, f, e);
	struct field_list all = { arena_array(c->a, s.keys.n, size), 0 };

	while (scan_next(&s, (char *)all.v + all.n * size, size))
		all.n++;
	memcpy(list, &all, sizeof all);
	return s.rc;
}

int records_delete_some(struct command_env *c, struct str prefix, size_t max, struct err *e)
{
	struct strs keys;

	if (txn_keys(c->t, c->a, prefix, max, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (txn_del(c->t, keys.v[i], e))
			return -1;
	return keys.n == max;
}

static int require_with(struct command_env *c, int64_t records, int code, const char *what,
                        struct err *e)
{
	if (records_known(c, records))
		return 0;
	return err_set(e, code, "%s " MSG_UPGRADE_UNFINISHED, what);
}

int records_require(struct command_env *c, int64_t records, const char *what, struct err *e)
{
	return require_with(c, records, EPERM, what, e);
}

int records_support(struct command_env *c, int64_t records, const char *what, struct err *e)
{
	return require_with(c, records, ENOTSUP, what, e);
}

int64_t number_get(struct command_env *c, struct str key, int64_t otherwise)
{
	struct str val;

	if (txn_get_raw(c->t, key, &val, NULL) == 1)
		str_to_i64(val, &otherwise);
	return otherwise;
}

int number_put(struct command_env *c, struct str key, int64_t n, struct err *e)
{
	return txn_put_raw(c->t, key, arena_printf(c->a, "%lld", (long long)n), e);
}

struct record_scan scan_all(struct command_env *c, struct str prefix, const struct field *f,
                            struct err *e)
{
	return (struct record_scan){ .c = c, .prefix = prefix, .fields = f, .e = e };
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
	struct record_scan s = { .c = c, .fields = f, .e = e, .copies = true };

	s.rc = txn_keys(c->t, c->a, prefix, SIZE_MAX, &s.keys, e);
	return s;
}

static bool next_copy(struct record_scan *s, void *out, size_t size)
{
	if (s->rc || !s->keys.n)
		return false;
	s->key = *s->keys.v++;
	s->keys.n--;
	if (txn_get(s->c->t, s->c->a, s->key, s->fields, memset(out, 0, size), s->e) < 0)
		s->rc = -1;
	return s->rc == 0;
}

static bool next_of_trial(struct record_scan *s, struct str *val)
{
	struct trial *trial = s->c->t->trial;
	struct pair next;
	int found = s->key.p ? trial_seek(trial, s->key, TRIAL_ABOVE, &next, s->e)
	                     : trial_seek(trial, s->prefix, TRIAL_FROM, &next, s->e);

	if (found <= 0) {
		s->rc = found;
		return false;
	}
	s->key = next.key;
	*val = next.val;
	return str_starts(s->key, s->prefix);
}

static bool next_of_cursor(struct record_scan *s, struct str *val)
{
	MDB_cursor_op op = s->cursor ? MDB_NEXT : MDB_SET_RANGE;
	MDB_val k = lmdb_val(s->prefix), v;
	int rc = s->cursor ? 0 : mdb_cursor_open(s->c->t->mdb, s->c->t->db->dbi, &s->cursor);

	rc = rc ?: mdb_cursor_get(s->cursor, &k, &v, op);
	if (rc) {
		s->rc = rc == MDB_NOTFOUND ? 0 : lmdb_err(s->e, rc, "scan");
		return false;
	}
	s->key = str_make(k.mv_data, k.mv_size);
	*val = str_make(v.mv_data, v.mv_size);
	return str_starts(s->key, s->prefix);
}

bool scan_next_raw(struct record_scan *s, struct str *val)
{
	return s->c->t->trial ? next_of_trial(s, val) : next_of_cursor(s, val);
}

bool scan_next(struct record_scan *s, void *out, size_t size)
{
	struct err *e = s->skips_damaged ? NULL : s->e;
	struct str val;

	if (s->copies)
		return next_copy(s, out, size);
	while (s->rc == 0 && scan_next_raw(s, &val)) {
		arena_reset(&s->scratch, SCRATCH_KEPT);
		if (rec_decode(&s->scratch, val, s->fields, memset(out, 0, size), e) == 0)
			return true;
		s->rc = s->skips_damaged ? 0 : -1;
	}
	return false;
}

void scan_end(struct record_scan *s)
{
	if (s->cursor)
		mdb_cursor_close(s->cursor);
	arena_release(&s->scratch);
}
