#include "store/sealed.h"

#include "codec/rec.h"
#include "model/account/sealed_credential.h"
#include "model/alert.h"
#include "model/container/initial_files.h"
#include "model/door/door.h"
#include "model/keys.h"
#include "model/service/secret.h"
#include "store/scan.h"
#include "store/view_records.h"

#include <errno.h>

#define KIND(prefix, type, member)                                                        \
	{                                                                                 \
		prefix, type##_fields, sizeof(struct type), offsetof(struct type, member) \
	}

static const struct kind {
	const char *prefix;
	const struct field *fields;
	size_t size, offset;
} kinds[] = {
	KIND(KEY_SECRET_DATA "/", secret_data, bytes),
	KIND(KEY_SECRET "/", secret, fingerprint),
	KIND(KEY_INITIAL_FILES "/", initial_chunk, data),
	KIND(KEY_ACCESSKEY "/", accesskey, sealed),
	KIND(KEY_BUCKET "/", bucket, sealed),
	KIND(KEY_ALERT_RECEIVER "/", alert_receiver, sealed),
	KIND(KEY_DOOR, door, account_key),
	KIND(KEY_DOOR_SEALED, sealed_credential, sealed),
	KIND(KEY_CERTIFICATE "/", certificate, key),
	{ 0 },
};

static const struct kind *kind_of(struct str key)
{
	for (const struct kind *k = kinds; k->prefix; k++)
		if (str_starts(key, str_of(k->prefix)))
			return k;
	return NULL;
}

static int get_raw(struct sealed_source from, struct arena *a, struct str key, struct str *val,
                   struct err *e)
{
	int found = from.txn ? txn_get_raw(from.txn, key, val, e)
	                     : view_get_raw(from.view, a, key, val, e);

	if (found == 1 && from.txn)
		*val = arena_str(a, *val);
	return found;
}

/* Only the secret's record tells its bytes from a config's. 1, 0 or -1. */
static int data_is_sealed(struct sealed_source from, struct arena *a, struct str key, struct err *e)
{
	struct str path =
		str_drop(str_head(key, (size_t)str_rfind(key, '/')), strlen(KEY_SECRET_DATA));
	struct secret s = { 0 };
	struct str val;
	int found = get_raw(from, a, arena_printf(a, KEY_SECRET "%.*s", STR_ARG(path)), &val, e);

	return found <= 0 ? found : rec_decode(a, val, secret_fields, &s, e) ?: !s.is_config;
}

static int is_stale(struct sealed_source from, struct arena *a, struct str key, struct str val,
                    struct str key_id, struct sealed_record *out, struct err *e)
{
	const struct kind *k = kind_of(key);
	char *record;

	if (!k)
		return 0;
	record = arena_new_n(a, char, k->size);
	*out = (struct sealed_record){ k->fields, record, (void *)(record + k->offset),
		                       k->fields == secret_fields };
	if (rec_decode(a, val, k->fields, record, e))
		return err_wrap(e, "%.*s", STR_ARG(key));
	if (out->is_fingerprint)
		return !str_starts(*out->value, key_id);
	if (!out->value->n || str_eq(sealed_key_id(a, *out->value), key_id))
		return 0;
	if (k->fields == initial_chunk_fields)
		return ((const struct initial_chunk *)out->record)->sealed;
	return k->fields == secret_data_fields ? data_is_sealed(from, a, key, e) : 1;
}

int sealed_record_stale(struct sealed_source from, struct arena *a, struct str key,
                        struct str key_id, struct sealed_record *out, struct err *e)
{
	struct str val;
	int found = kind_of(key) ? get_raw(from, a, key, &val, e) : 0;

	return found <= 0 ? found : is_stale(from, a, key, val, key_id, out, e);
}

struct census {
	struct sealed_source from;
	struct arena *a;
	struct str key_id;
	size_t max;
	struct strs *keys;
	int64_t count;
	struct err *e;
};

static int count_one(struct census *c, struct str key, struct str val)
{
	auto_arena a = ARENA_INIT;
	struct sealed_record it;
	int stale = is_stale(c->from, &a, key, val, c->key_id, &it, c->e);

	if (stale <= 0)
		return stale;
	if ((size_t)c->count++ < c->max)
		strs_add(c->a, c->keys, arena_str(c->a, key));
	return 0;
}

static int count_in_txn(struct census *c, struct str prefix)
{
	auto_scan s = scan_keys(c->from.txn, prefix, c->e);

	while (scan_keys_next(&s))
		if (count_one(c, s.key, s.val))
			return -1;
	return s.rc;
}

static int count_in_view(struct census *c, struct str prefix)
{
	auto_records all = view_keys(c->from.view, prefix, c->e);

	while (view_keys_next(&all))
		if (count_one(c, all.key, all.val))
			return -1;
	return all.failed ? -1 : 0;
}

int64_t sealed_records_stale(struct sealed_source from, struct arena *a, struct str key_id,
                             size_t max, struct strs *keys, struct err *e)
{
	struct census c = { from, a, key_id, max, keys, 0, e };

	for (const struct kind *k = kinds; k->prefix; k++)
		if (from.txn ? count_in_txn(&c, str_of(k->prefix))
		             : count_in_view(&c, str_of(k->prefix)))
			return -1;
	return c.count;
}

static int check_write(void *ctx, struct str key, struct str val, struct err *e)
{
	struct command_env *c = ctx;
	const struct sealed_source from = { .txn = c->t };
	struct authority now = { 0 };
	struct sealed_record it;
	int rc;

	if (!val.p || !kind_of(key))
		return 0;
	rc = txn_get(c->t, c->a, STR(KEY_AUTHORITY), authority_fields, &now, e);
	if (rc == 1)
		rc = is_stale(from, c->a, key, val, now.key_id, &it, e);
	if (rc == 1 && now.unfinished)
		rc = now.former_key_id.n ? is_stale(from, c->a, key, val, now.former_key_id, &it, e)
		                         : 0;
	return rc <= 0 ? rc
	               : err_set(e, EAGAIN,
	                         "the secrets key has been rotated, and this node used the former "
	                         "one; try again");
}

int sealed_writes_check(struct command_env *c, struct str writes, struct err *e)
{
	return txn_set_walk(writes, check_write, c, e);
}

int authority_read(struct view_txn *t, struct arena *a, struct authority *out, struct err *e)
{
	*out = (struct authority){ 0 };
	return view_get(t, a, STR(KEY_AUTHORITY), authority_fields, out, e) < 0 ? -1 : 0;
}
