/* Grants of accounts (model/grant.h). */
#include "store/cmd.h"

#include "codec/rec.h"
#include "model/grant.h"

#include <errno.h>

#define NAMED_MAX 1000 /* containers in the result of a deny */

int grant_check(struct command_env *c, const struct container *ct, struct err *e)
{
	struct account a = { .login = ct->account };

	if (!grant_of(ct))
		return 0;
	if (account_get(c, ct->account, &a, e) < 0)
		return -1;
	return grant_need(&a, grant_of(ct), "starting this container", e);
}

static int list_holders(struct command_env *c, struct grant_change *q, struct err *e)
{
	auto_scan s =
		scan_readable(c, key_prefix(c->a, KEY_CONTAINER, q->login), container_fields, e);
	struct container ct;

	while (q->running.n != NAMED_MAX && SCAN_NEXT(&s, &ct))
		if (grant_of(&ct) && str_is(q->grant, grant_of(&ct)) && container_is_running(&ct))
			strs_add(c->a, &q->running, arena_str(c->a, ct.name));
	return s.rc;
}

COMMAND(cmd_account_grant)
{
	struct grant_change *q = in;
	struct str key = key_make(c->a, KEY_ACCOUNT, q->login);
	bool nesting = str_is(q->grant, GRANT_NESTING);
	struct account a = { 0 };

	if (operators_only(c, e))
		return -1;
	if (!nesting && !str_is(q->grant, GRANT_NET_ADMIN))
		return err_set(e, EINVAL, "there is no grant \"%.*s\"; use net-admin or nesting",
		               STR_ARG(str_head(q->grant, 40)));
	if (!records_known(c, nesting ? RECORDS_NESTING : RECORDS_NET_ADMIN))
		return err_set(e, EPERM,
		               "grants wait until every node runs a newer build of triton");
	if (record_load(c, key, account_fields, &a, e, "No such account: %.*s",
	                STR_ARG(str_head(q->login, 64))))
		return -1;
	*(nesting ? &a.nesting : &a.net_admin) = q->allow;
	if (txn_put(c->t, key, account_fields, &a, e) || (!q->allow && list_holders(c, q, e)))
		return -1;
	*result = rec_encode_arena(c->a, grant_change_fields, q);
	return 0;
}
