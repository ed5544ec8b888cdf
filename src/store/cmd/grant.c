/* Grants of accounts (model/grant.h). */
#include "store/cmd.h"

#include "codec/rec.h"
#include "model/grant.h"

#include <errno.h>

#define NAMED_MAX 1000 /* containers in the result of a deny */

int grant_check(struct command_env *c, const struct container *ct, struct err *e)
{
	struct account a = { .login = ct->account };

	if (!ct->net_admin)
		return 0;
	if (account_get(c, ct->account, &a, e) < 0)
		return -1;
	return net_admin_need(&a, "starting this container", e);
}

static int list_holders(struct command_env *c, struct str login, struct strs *names, struct err *e)
{
	auto_scan s = scan_readable(c, key_prefix(c->a, KEY_CONTAINER, login), container_fields, e);
	struct container ct;

	while (names->n != NAMED_MAX && SCAN_NEXT(&s, &ct))
		if (ct.net_admin && container_is_running(&ct))
			strs_add(c->a, names, arena_str(c->a, ct.name));
	return s.rc;
}

COMMAND(cmd_account_grant)
{
	struct grant_change *q = in;
	struct str key = key_make(c->a, KEY_ACCOUNT, q->login);
	struct account a = { 0 };

	if (operators_only(c, e))
		return -1;
	if (!str_is(q->grant, GRANT_NET_ADMIN))
		return err_set(e, EINVAL,
		               "there is no grant \"%.*s\"; the only one is " GRANT_NET_ADMIN,
		               STR_ARG(str_head(q->grant, 40)));
	if (!records_known(c, RECORDS_NET_ADMIN))
		return err_set(e, EPERM,
		               "grants wait until every node runs a newer build of triton");
	if (record_load(c, key, account_fields, &a, e, "No such account: %.*s",
	                STR_ARG(str_head(q->login, 64))))
		return -1;
	a.net_admin = q->allow;
	if (txn_put(c->t, key, account_fields, &a, e) ||
	    (!q->allow && list_holders(c, a.login, &q->running, e)))
		return -1;
	*result = rec_encode_arena(c->a, grant_change_fields, q);
	return 0;
}
