#include "store/cmd/grant.h"

#include "codec/rec.h"
#include "model/grant.h"

#include <errno.h>

#define NAMED_MAX 1000 /* containers in the result of a deny */

static struct str account_key(struct command_env *c, struct str login)
{
	return key_make(c->a, KEY_ACCOUNT, login);
}

int grant_check(struct command_env *c, const struct container *ct, struct err *e)
{
	struct account a = { .login = ct->account };

	if (!ct->net_admin)
		return 0;
	if (txn_get(c->t, c->a, account_key(c, ct->account), account_fields, &a, e) < 0)
		return -1;
	return net_admin_need(&a, "starting this container", e);
}

struct holders {
	struct arena *a;
	struct strs *names;
};

static int add_holder(void *ctx, struct str key, struct str val)
{
	auto_arena scratch = ARENA_INIT;
	const struct holders *h = ctx;
	struct container ct = { 0 };

	(void)key;
	if (rec_decode(&scratch, val, container_fields, &ct, NULL) == 0 && ct.net_admin &&
	    container_is_running(&ct))
		strs_add(h->a, h->names, arena_str(h->a, ct.name));
	return h->names->n == NAMED_MAX;
}

COMMAND(cmd_account_grant)
{
	struct grant_change *q = in;
	struct holders holders = { c->a, &q->running };
	struct account a = { 0 };
	int found;

	if (operators_only(c, e))
		return -1;
	if (!str_is(q->grant, GRANT_NET_ADMIN))
		return err_set(e, EINVAL,
		               "there is no grant \"%.*s\"; the only one is " GRANT_NET_ADMIN,
		               STR_ARG(str_head(q->grant, 40)));
	if (!records_known(c, RECORDS_NET_ADMIN))
		return err_set(e, EPERM,
		               "grants wait until every node runs a newer build of triton");
	found = txn_get(c->t, c->a, account_key(c, q->login), account_fields, &a, e);
	if (found == 0)
		return err_set(e, ENOENT, "No such account: %.*s", STR_ARG(str_head(q->login, 64)));
	a.net_admin = q->allow;
	if (found < 0 || txn_put(c->t, account_key(c, a.login), account_fields, &a, e))
		return -1;
	if (!q->allow && txn_scan(c->t, key_prefix(c->a, KEY_CONTAINER, a.login), STR_NONE,
	                          add_holder, &holders, e) < 0)
		return -1;
	*result = rec_encode_arena(c->a, grant_change_fields, q);
	return 0;
}
