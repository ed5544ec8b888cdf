/* The steps of a rotation (model/node/authority.h). Each can be sent again. */
#include "store/cmd.h"
#include "store/record.h"
#include "store/sealed.h"

#include <errno.h>

static int authority_load(struct command_env *c, struct authority *out, struct err *e)
{
	*out = (struct authority){ .number = 1 };
	if (operators_only(c, e))
		return -1;
	return txn_get(c->t, c->a, STR(KEY_AUTHORITY), authority_fields, out, e) < 0 ? -1 : 0;
}

static int keys_put(struct command_env *c, const struct pairs *keys, struct err *e)
{
	if (txn_del_all(c->t, STR(KEY_AUTHORITY_KEYS "/"), e))
		return -1;
	for (const struct pair *p = keys->v; p < keys->v + keys->n; p++) {
		struct node n = { 0 };
		int found = node_get(c, p->key, &n, e);

		if (found < 0)
			return -1;
		if (!found || n.worker)
			return err_set(e, EAGAIN,
			               "a manager has just been removed or demoted; try again");
		if (txn_put_raw(c->t, key_make(c->a, KEY_AUTHORITY_KEYS, n.id), p->val, e))
			return -1;
	}
	return 0;
}

COMMAND(cmd_authority_rotate)
{
	const struct authority_rotation *q = in;
	struct authority was, next = { .fingerprint = q->fingerprint,
		                       .key_id = q->key_id,
		                       .number = q->number,
		                       .began = { c->now_ns },
		                       .unfinished = true };

	if (authority_load(c, &was, e))
		return -1;
	if (strs_has(&was.former, q->replaces)) /* another operator was first */
		return 0;
	if (was.unfinished)
		return err_set(e, EBUSY, "the last rotation is not finished");
	if ((was.fingerprint.n && !str_eq(was.fingerprint, q->replaces)) ||
	    q->number != was.number + 1 || !q->replaces.n || !q->fingerprint.n || !q->key_id.n ||
	    !q->certificates.n || !q->keys.n || q->keys.n > AUTHORITY_KEYS_MAX)
		return err_set(e, EINVAL, "this CA does not follow the data center's");
	next.former_key_id = was.key_id;
	strs_add(c->a, &next.former, q->replaces);
	for (size_t i = 0; i < was.former.n && next.former.n < AUTHORITY_FORMER_MAX; i++)
		strs_add(c->a, &next.former, was.former.v[i]);
	return keys_put(c, &q->keys, e)
	               ?: txn_put_raw(c->t, STR(KEY_AUTHORITY_CERTIFICATES), q->certificates, e)
	               ?: txn_put(c->t, STR(KEY_AUTHORITY), authority_fields, &next, e)
	               ?: txn_del_all(c->t, STR(KEY_JOIN_TOKEN "/"), e); /* they name the former CA */
}

COMMAND(cmd_authority_reseal)
{
	const struct resealing *q = in;
	struct sealed_record it;
	struct authority now;
	int stale;

	if (authority_load(c, &now, e))
		return -1;
	stale = now.unfinished ? sealed_record_stale((struct sealed_source){ .txn = c->t }, c->a,
	                                             q->key, now.key_id, &it, e)
	                       : 0;
	if (stale <= 0)
		return stale;
	if (!q->value.n || !str_eq(str_head(*it.value, RESEALING_WAS_BYTES), q->was))
		return 0; /* it was set anew, and is for the next round */
	*it.value = q->value;
	return txn_put(c->t, q->key, it.fields, it.record, e);
}

COMMAND(cmd_authority_finish)
{
	const struct authority_named *q = in;
	struct authority now;
	int64_t left;

	if (authority_load(c, &now, e))
		return -1;
	if (!now.fingerprint.n || !str_eq(now.fingerprint, q->fingerprint))
		return err_set(e, ENOENT, "no rotation has made a CA with this fingerprint");
	left = sealed_records_stale((struct sealed_source){ .txn = c->t }, c->a, now.key_id, 0,
	                            NULL, e);
	if (left)
		return left < 0 ? -1
		                : err_set(e, EBUSY, "%lld records still need the former key",
		                          (long long)left);
	if (now.unfinished && door_account_replace(c, q->acme_key, q->acme_thumbprint, e))
		return -1;
	now.unfinished = false;
	return txn_put(c->t, STR(KEY_AUTHORITY), authority_fields, &now, e);
}
