/* Access keys in the state (model/account/accesskey.h). */
#include "store/cmd.h"

#include "model/account/sealed_credential.h"

#include <errno.h>

#define DESCRIPTION_MAX 150

COMMAND(cmd_accesskey_add)
{
	const struct accesskey *k = in;
	struct str own = key_prefix(c->a, KEY_ACCESSKEY, c->account);
	struct strs keys;

	if (account_there(c, e) || txn_keys(c->t, c->a, own, SIZE_MAX, &keys, e))
		return -1;
	if (!str_eq(accesskey_login(k->id), c->account) || !str_is_name(k->id, 1, 128) ||
	    !k->secret.n == !k->sealed.n)
		return err_set(e, EINVAL, "the access key is malformed");
	if (k->description.n > DESCRIPTION_MAX)
		return err_set(e, EINVAL, "a description has at most %d bytes", DESCRIPTION_MAX);
	if (keys.n >= ACCESSKEYS_MAX)
		return err_set(e, EPERM, "the account has %d access keys; remove one first",
		               ACCESSKEYS_MAX);
	return txn_put(c->t, accesskey_key(c->a, k->id), accesskey_fields, k, e);
}

COMMAND(cmd_accesskey_remove)
{
	const struct accesskey *k = in;

	if (!str_eq(accesskey_login(k->id), c->account))
		return err_set(e, ENOENT, "no such access key");
	return txn_del(c->t, accesskey_key(c->a, k->id), e);
}

COMMAND(cmd_credential_seal)
{
	const struct sealed_credential *q = in;
	struct credential_record it;
	struct str val;
	int found = operators_only(c, e) ?: txn_get_raw(c->t, q->key, &val, e);

	if (found <= 0)
		return found;
	if (credential_decode(c->a, q->key, arena_str(c->a, val), &it, e))
		return -1;
	if (it.sealed->n || !q->sealed.n) /* another manager was first, or it was set anew */
		return 0;
	*it.secret = STR_NONE;
	*it.sealed = q->sealed;
	return txn_put(c->t, q->key, it.fields, it.record, e);
}

int accesskeys_forget_user(struct command_env *c, struct str user, struct err *e)
{
	auto_scan s =
		scan_copies(c, key_prefix(c->a, KEY_ACCESSKEY, c->account), accesskey_fields, e);
	struct accesskey k;

	while (SCAN_NEXT(&s, &k))
		if (str_eq(k.user, user) && txn_del(c->t, s.key, e))
			return -1;
	return s.rc;
}
