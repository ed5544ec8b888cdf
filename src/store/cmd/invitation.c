/* Invitations. cmd_invitation_use() is the only check of a code. */
#include "model/account/invitation.h"

#include "base/clock.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/node/group.h"
#include "model/object/s3_setting.h"
#include "store/cmd.h"
#include "store/service/task.h"

#include <errno.h>

static struct str key_of(struct command_env *c, struct str id)
{
	return key_make(c->a, KEY_INVITATION, str_head(id, INVITATION_ID_DIGITS));
}

static bool is_open(const struct account_invitation *it, int64_t now_ns)
{
	return it->used < it->uses && now_ns < it->expires.ns;
}

/* Deletes those that nobody can use any more. Accounts still name them. */
static int room_make(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_INVITATION "/"), account_invitation_fields, e);
	struct account_invitation it;
	size_t open = 0;

	while (SCAN_NEXT(&all, &it))
		if (is_open(&it, c->now_ns))
			open++;
		else if (txn_del(c->t, all.key, e))
			return -1;
	if (open >= INVITATIONS_MAX)
		return err_set(e, EPERM, "there are %d open invitations already; revoke some",
		               INVITATIONS_MAX);
	return all.rc;
}

COMMAND(cmd_invitation_create)
{
	struct account_invitation *it = in;

	if (operators_only(c, e) || records_require(c, RECORDS_0_9, "an invitation", e) ||
	    (it->group.n && group_name_check(it->group, e)))
		return -1;
	if (!str_is_hex(it->hash, 64) || txn_has(c->t, key_of(c, it->hash)))
		return err_set(e, EINVAL, "an invitation needs the SHA-256 of a new code");
	if (it->uses < 1 || it->uses > INVITATION_USES_MAX)
		return err_set(e, EINVAL, "an invitation is good for 1 to %d accounts, not %lld",
		               INVITATION_USES_MAX, (long long)it->uses);
	if (it->expires.ns <= c->now_ns ||
	    it->expires.ns - c->now_ns > (INVITATION_DAYS_MAX + 1) * NS_PER_DAY)
		return err_set(e, EINVAL, "an invitation is good for 1 second to %d days",
		               INVITATION_DAYS_MAX);
	it->id = str_head(it->hash, INVITATION_ID_DIGITS);
	it->by = c->account;
	it->created.ns = c->now_ns;
	it->used = 0;
	*result = rec_encode_arena(c->a, account_invitation_fields, it);
	return room_make(c, e) ?: txn_put_raw(c->t, key_of(c, it->id), *result, e);
}

COMMAND(cmd_invitation_revoke)
{
	struct str id = ((const struct by_id *)in)->id;

	if (operators_only(c, e))
		return -1;
	if (!str_is_hex(id, INVITATION_ID_DIGITS) || !txn_has(c->t, key_of(c, id)))
		return err_set(e, ENOENT,
		               "no invitation %.*s; `triton account invitations` shows all",
		               STR_ARG(str_head(id, INVITATION_ID_DIGITS)));
	return txn_del(c->t, key_of(c, id), e);
}

/* It ends with the rights of the operator who made it. */
static bool is_backed(struct command_env *c, const struct account_invitation *it)
{
	struct account by = { 0 };

	account_get(c, it->by, &by, &(struct err){ 0 });
	return by.operator_ && account_is_open(&by) && by.created.ns <= it->created.ns;
}

/* A name in S3 is that of a shared bucket, or of a removed account whose public URLs are around. */
static bool is_free(struct command_env *c, struct str login)
{
	return !login_is_reserved(login) && !txn_has(c->t, key_make(c->a, KEY_ACCOUNT, login)) &&
	       !txn_has(c->t, s3_name_key(c->a, login));
}

COMMAND(cmd_invitation_use)
{
	struct invitation_use *q = in;
	struct account_put put = { .account.login = q->login };
	struct account_invitation it = { 0 };
	struct command_env inviter = *c;
	struct str ignored;

	if (txn_get(c->t, c->a, key_of(c, q->hash), account_invitation_fields, &it, e) < 0)
		return -1;
	if (!it.hash.n || !str_eq(it.hash, q->hash) || !is_open(&it, c->now_ns) ||
	    !is_backed(c, &it))
		return err_set(
			e, EKEYREJECTED,
			"this invitation is wrong, used up, expired or revoked; ask for a new one");
	if (account_login_check(q->login, e))
		return -1;
	if (!is_free(c, q->login))
		return err_set(e, EEXIST, "the login %.*s is taken; choose another with -a",
		               STR_ARG(q->login));
	it.used++;
	put.account.limits = it.limits;
	put.account.group = it.group;
	put.account.invitation = it.id;
	q->key.account = q->login;
	q->key.self_service = false;
	inviter.account = it.by;
	inviter.operator_ = true;
	return command_nest(&inviter, CMD_ACCOUNT_PUT, account_put_fields, &put, result, e) ||
	                       command_nest(&inviter, CMD_KEY_ADD, account_key_fields, &q->key,
	                                    &ignored, e)
	               ? -1
	               : txn_put(c->t, key_of(c, it.id), account_invitation_fields, &it, e);
}
