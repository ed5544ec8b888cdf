/* The beginning and the end of an intent (model/intent.h). */
#include "store/cmd.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/intent.h"
#include "store/gate/gate.h"

#include <errno.h>

#define NAME_MAX_BYTES  64
#define ERROR_MAX_BYTES 1000

/* Also says whose it is. */
static int intent_admit(struct command_env *c, struct intent *it, struct err *e)
{
	if (it->kind < INTENT_SUSPEND || it->kind >= INTENT_KINDS || !it->name.n ||
	    it->name.n > NAME_MAX_BYTES || str_find(it->name, '/') >= 0)
		return err_set(e, EINVAL, "an intent has a kind and a name");
	if (gate_sender(c).n)
		return err_set(e, EPERM, "only a key of account %.*s itself can ask for that",
		               STR_ARG(c->account));
	it->account = it->kind == INTENT_GATHER ? c->account : STR(OPERATOR_ACCOUNT);
	return records_require(c, RECORDS_0_9, "an intent", e)
	               ?: it->kind == INTENT_GATHER ? account_there(c, e)
	                                            : operators_only(c, e);
}

static int failures_expire(struct command_env *c, struct str account, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_INTENT, account), intent_fields, e);
	struct intent it;

	while (SCAN_NEXT(&all, &it))
		if (it.failed.ns && c->now_ns - it.failed.ns > INTENT_FAILURE_NS &&
		    txn_del(c->t, all.key, e))
			return -1;
	return all.rc;
}

COMMAND(cmd_intent_begin)
{
	struct intent *it = in;

	if (intent_admit(c, it, e) || failures_expire(c, it->account, e))
		return -1;
	it->number = c->revision;
	it->driver = c->node;
	it->error = STR_NONE;
	it->failed.ns = 0;
	*result = rec_encode_arena(c->a, intent_fields, it);
	return txn_put_raw(c->t, intent_key(c->a, it), *result, e);
}

/* It leaves alone the intent that has replaced this one. */
COMMAND(cmd_intent_end)
{
	struct intent *q = in, stored = { 0 };

	if (intent_admit(c, q, e) ||
	    txn_get(c->t, c->a, intent_key(c->a, q), intent_fields, &stored, e) < 0)
		return -1;
	if (!stored.number || stored.number != q->number)
		return 0;
	if (!q->error.n)
		return txn_del(c->t, intent_key(c->a, q), e);
	stored.error = str_head(q->error, ERROR_MAX_BYTES);
	stored.failed.ns = c->now_ns;
	return txn_put(c->t, intent_key(c->a, q), intent_fields, &stored, e);
}
