#include "store/account/root_keys.h"

#include "model/account/rbac.h"
#include "model/container/vm.h"
#include "store/cmd.h"
#include "store/record.h"
#include "store/view_records.h"

static int lines_load(struct command_env *c, struct str prefix, struct strs *out, struct err *e)
{
	auto_scan all = scan_all(c, prefix, account_key_fields, e);
	struct account_key k;

	while (SCAN_NEXT(&all, &k))
		strs_add(c->a, out, arena_str(c->a, k.line));
	return all.rc;
}

int root_keys_note(struct command_env *c, const struct container *ct, struct instance *i,
                   struct err *e)
{
	struct known_keys now = { 0 };

	if (lines_load(c, key_prefix(c->a, KEY_ACCOUNT_KEY, ct->account), &now.account, e) ||
	    lines_load(c, key_prefix(c->a, KEY_USER_KEY, ct->account), &now.users, e))
		return -1;
	i->key_ties = root_keys_tie(c->a, root_keys_stated(c->a, ct, i), &now);
	return 0;
}

int root_keys_note_new(struct command_env *c, const struct container *ct, struct err *e)
{
	struct instance i = { 0 };

	if (!root_keys_stated(c->a, ct, &i).n)
		return 0;
	if (root_keys_note(c, ct, &i, e))
		return -1;
	return txn_put(c->t, key_make(c->a, KEY_INSTANCE, ct->account, ct->id), instance_fields, &i,
	               e);
}

static int lines_read(struct view_txn *t, struct arena *a, struct str prefix, struct strs *out,
                      struct err *e)
{
	auto_records all = view_records(t, prefix, account_key_fields, e);
	struct account_key k;

	while (RECORDS_NEXT(&all, &k))
		strs_add(a, out, arena_str(a, k.line));
	return all.failed ? -1 : 0;
}

int root_keys_read(struct view_txn *t, struct arena *a, const struct container *c,
                   struct instance *i, struct str *out, struct err *e)
{
	bool in_metadata = pairs_get(&i->metadata, STR(VM_KEYS));
	struct known_keys now = { 0 };
	auto_arena work = ARENA_INIT;

	*out = STR("");
	if (!in_metadata && !container_is_vm(c))
		return 0;
	if (lines_read(t, &work, key_prefix(&work, KEY_ACCOUNT_KEY, c->account), &now.account, e) ||
	    lines_read(t, &work, key_prefix(&work, KEY_USER_KEY, c->account), &now.users, e))
		return -1;
	*out = arena_str(a, root_keys_now(&work, c, i, &now));
	if (in_metadata)
		pairs_set(a, &i->metadata, STR(VM_KEYS), scalar_quote(a, *out));
	return 0;
}
