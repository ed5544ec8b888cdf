#include "store/cmd.h"

#include "model/messages.h"
#include "model/service/service.h"

#include <errno.h>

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
