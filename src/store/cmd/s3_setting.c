/* The configuration of S3 buckets (model/object/s3_setting.h). */
#include "store/cmd/object.h"

#include "base/version.h"
#include "model/object/s3_setting.h"
#include "store/record.h"

#include <errno.h>

static int name_claim(struct edit *x, const struct s3_setting *q, struct str old, struct err *e)
{
	struct str key = s3_name_key(x->c->a, q->bucket), holder = STR_NONE;

	if (!q->value.n)
		return old.n ? txn_del(x->c->t, key, e) : 0;
	if (txn_get_raw(x->c->t, key, &holder, e) < 0)
		return -1;
	/* /LOGIN/public is an address too. */
	if (!old.n && ((holder.n && !str_eq(holder, x->login)) ||
	               (!str_eq(q->bucket, x->login) &&
	                txn_has(x->c->t, key_make(x->c->a, KEY_ACCOUNT, q->bucket)))))
		return err_set(e, EADDRINUSE,
		               "the name %.*s is taken in this data center; share a bucket of "
		               "another name",
		               STR_ARG(q->bucket));
	return txn_put_raw(x->c->t, key, x->login, e);
}

/* The nodes watch this counter, not every bucket. */
static int lifecycle_count(struct edit *x, const struct s3_setting *q, struct str old,
                           struct err *e)
{
	struct storage all;

	if (str_eq(q->value, old))
		return 0;
	if (storage_load(x->c, &all, e))
		return -1;
	all.lifecycles++;
	return storage_save(x->c, &all, e);
}

static const struct kind {
	const char *name;
	/* Before the value replaces `old`; may refuse. Not called when the bucket is removed. */
	int (*change)(struct edit *x, const struct s3_setting *q, struct str old, struct err *e);
} kinds[] = {
	{ S3_LIFECYCLE, lifecycle_count },
	{ S3_SHARED, name_claim },
	{ S3_ACL, NULL },
	{ S3_POLICY, NULL },
	{ S3_CORS, NULL },
	{ S3_TAGS, NULL },
	{ S3_BLOCK, NULL },
	{ 0 },
};

static int64_t weight(struct str value)
{
	return value.n ? 1 + (int64_t)value.n / 1024 : 0;
}

int s3_setting_load(struct edit *x, struct str bucket, const char *kind, struct str *out,
                    struct err *e)
{
	struct str key = s3_setting_key(x->c->a, x->login, bucket, str_of(kind));
	int found = txn_get_raw(x->c->t, key, out, e);

	*out = found > 0 ? arena_str(x->c->a, *out) : STR_NONE;
	return found < 0 ? -1 : 0;
}

COMMAND(cmd_s3_setting)
{
	const struct s3_setting *q = in;
	struct str path =
		arena_printf(c->a, "/%.*s/stor/%.*s", STR_ARG(c->account), STR_ARG(q->bucket));
	const struct kind *kind = kinds;
	struct object_walk w;
	struct str key, old;
	struct edit x;

	while (kind->name && !str_is(q->kind, kind->name))
		kind++;
	if (!kind->name || q->value.n > S3_SETTING_MAX)
		return err_set(e, EINVAL, "the setting is unknown, or longer than %d KiB",
		               S3_SETTING_MAX >> 10);
	if (edit_begin(&x, c, path, &w, e))
		return -1;
	if (w.depth != 2 || !w.chain[2].directory || !str_eq(w.chain[2].name, q->bucket))
		return err_set(e, ESRCH, "bucket %.*s does not exist", STR_ARG(q->bucket));
	if (s3_setting_load(&x, q->bucket, kind->name, &old, e) ||
	    (kind->change && kind->change(&x, q, old, e)))
		return -1;
	key = s3_setting_key(c->a, x.login, q->bucket, q->kind);
	x.objects += weight(q->value) - weight(old);
	if (q->value.n ? txn_put_raw(c->t, key, q->value, e) : txn_del(c->t, key, e))
		return -1;
	return edit_finish(&x, e);
}

int s3_settings_forget(struct edit *x, struct str bucket, size_t most, struct err *e)
{
	struct command_env *c = x->c;
	struct str all = key_prefix(c->a, KEY_S3_SETTING, x->login);
	struct strs keys;

	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_S3_SETTING, x->login, bucket), most, &keys,
	             e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct str name, kind, value;

		str_cut(str_drop(keys.v[i], all.n), '/', &name, &kind);
		if (txn_get_raw(c->t, keys.v[i], &value, e) < 0)
			return -1;
		x->objects -= weight(value);
		if (txn_del(c->t, keys.v[i], e) ||
		    (str_is(kind, S3_SHARED) && txn_del(c->t, s3_name_key(c->a, name), e)))
			return -1;
	}
	return keys.n == most;
}

int s3_login_retire(struct edit *x, struct err *e)
{
	struct command_env *c = x->c;
	struct str key = s3_name_key(c->a, x->login);
	const struct object *public;
	struct object_walk w;

	if (!records_known(c, RECORDS_0_9) || txn_has(c->t, key))
		return 0;
	if (object_walk(x->tree, arena_printf(c->a, "/%.*s/public", STR_ARG(x->login)), &w, e))
		return -1;
	public = object_walk_end(&w);
	return public && public->size ? txn_put_raw(c->t, key, x->login, e) : 0;
}
