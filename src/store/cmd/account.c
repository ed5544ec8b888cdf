/* Accounts and their SSH keys. */
#include "codec/rec.h"
#include "model/container/instance.h"
#include "model/container/listing.h"
#include "model/volume/migration.h"
#include "model/account/rbac.h"
#include "sched/limits.h"
#include "store/account/disk_holdings.h"
#include "store/cmd.h"
#include "store/node/groups.h"
#include "store/gate/gate.h"
#include "store/network/pool.h"
#include "store/volume/removed.h"
#include "store/cmd/object.h"
#include "store/service/task.h"
#include "store/account/tenancy.h"
#include "store/service/backend.h"

#include <errno.h>

#define DROP_STEP 500                                 /* records of an account that one command removes */
#define KEYS_MAX  100                                 /* of one account */

static int account_load(struct command_env *c, struct str login, struct account *a, struct err *e)
{
	int rc = txn_get(c->t, c->a, key_make(c->a, "a", login, STR_NONE, STR_NONE), account_fields, a, e);

	if (rc == 0)
		return err_set(e, ENOENT, "No such account: %.*s", STR_ARG(str_head(login, 64)));
	return rc < 0 ? -1 : 0;
}

int account_there(struct command_env *c, struct err *e)
{
	struct account a = { 0 };

	return account_load(c, c->account, &a, e);
}

static int account_save(struct command_env *c, const struct account *a, struct err *e)
{
	return txn_put(c->t, key_make(c->a, "a", a->login, STR_NONE, STR_NONE), account_fields, a, e);
}

COMMAND(cmd_account_put)
{
	struct account *a = &((struct account_put *)in)->account;

	if (operators_only(c, e) || account_login_check(a->login, e) || tenancy_limit_account(c, a, e))
		return -1;
	if (txn_has(c->t, key_make(c->a, "a", a->login, STR_NONE, STR_NONE)))
		return err_set(e, EEXIST, "account %.*s exists", STR_ARG(a->login));
	a->created.ns = c->now_ns;
	a->own_localhost = a->usage_by_id = true;
	if (!a->id.n)
		a->id = alloc_uuid(c);
	if (group_admit_account(c, a, e) || account_save(c, a, e) || network_make_bridge(c, a->login, e))
		return -1;
	*result = rec_encode_arena(c->a, account_fields, a);
	return 0;
}

static int drop_keys(struct command_env *c, struct str login, struct err *e)
{
	struct strs keys;
	struct str prefix = key_prefix(c->a, "k", login, STR_NONE);

	if (txn_keys(c->t, c->a, prefix, SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (txn_del(c->t, key_make(c->a, "K", str_drop(keys.v[i], prefix.n), login, STR_NONE), e) ||
		    txn_del(c->t, keys.v[i], e))
			return -1;
	return 0;
}

static int drop_records(struct command_env *c, struct str login, struct err *e)
{
	for (const struct key_kind *k = key_kinds; k->prefix; k++)
		if ((k->flags & KIND_OF_ACCOUNT) && txn_del_all(c->t, arena_printf(c->a, "%s%.*s/", k->prefix, STR_ARG(login)), e))
			return -1;
	return 0;
}

/* The nodes hear of the end of volumes, networks and images by their events, and remove what they have of them: the next account of this
 * name must not find it. `name`: what follows the account in `key`. */
static int drop_thing(struct command_env *c, struct str key, struct str name, struct err *e)
{
	struct network n = { 0 };

	switch (key.p[0]) {
	case 'v':
		return volume_discard(c, c->account, name, e);
	case 'N':
		return txn_get(c->t, c->a, key, network_fields, &n, e) < 0 ? -1 : network_drop(c, &n, e);
	case 'i':
		if (txn_del(c->t, key_make(c->a, KEY_LISTING, c->account, name, STR_NONE), e))
			return -1;
		return event_add(c, "image", "delete", name, STR_NONE, NULL, e) ? -1 : txn_del(c->t, key, e);
	default:
		return txn_del(c->t, key, e);
	}
}

/* 0: all are gone; 1: there may be more. */
static int drop_things(struct command_env *c, struct str login, struct err *e)
{
	size_t left = DROP_STEP;

	c->account = login;
	if (txn_del_all(c->t, key_prefix(c->a, KEY_MIGRATION, login, STR_NONE), e))
		return -1;
	for (const char *kind = "LxntivN"; *kind && left; kind++) {
		struct str prefix = key_prefix(c->a, ((char[]){ *kind, 0 }), login, STR_NONE);
		struct strs keys;

		if (txn_keys(c->t, c->a, prefix, left, &keys, e))
			return -1;
		for (size_t i = 0; i < keys.n; i++)
			if (drop_thing(c, keys.v[i], str_drop(keys.v[i], prefix.n), e))
				return -1;
		left -= keys.n;
	}
	return left == 0;
}

static int set_disabled(struct command_env *c, struct str login, bool disabled, struct err *e)
{
	struct account a = { 0 };

	if (operators_only(c, e))
		return -1;
	if (disabled && str_is(login, OPERATOR_ACCOUNT))
		return err_set(e, EPERM, "the account \"%s\" cannot be disabled", OPERATOR_ACCOUNT);
	if (account_load(c, login, &a, e) || (disabled && root_sessions_end(c, &a, e)))
		return -1;
	a.disabled = disabled;
	return account_save(c, &a, e);
}

COMMAND(cmd_account_rm)
{
	struct str login = ((struct by_name *)in)->name;
	struct account a = { 0 };
	struct strs keys;
	int more;

	if (operators_only(c, e))
		return -1;
	if (str_is(login, OPERATOR_ACCOUNT))
		return err_set(e, EPERM, "the account \"%s\" cannot be removed", OPERATOR_ACCOUNT);
	if (account_load(c, login, &a, e) || services_forget_account(c, login, e) || txn_keys(c->t, c->a, key_prefix(c->a, "c", login, STR_NONE), 1, &keys, e))
		return -1;
	if (keys.n)
		return err_set(e, EBUSY, "account %.*s still has containers; `triton account rm %.*s --force` removes them too", STR_ARG(login), STR_ARG(login));
	more = drop_things(c, login, e);
	if (!more)
		more = jobs_forget_account(c, login, e);
	if (!more)
		more = objects_forget_account(c, login, e);
	if (more < 0)
		return -1;
	*result = rec_encode_arena(c->a, removal_fields, &(struct removal){ more });
	if (more)
		return set_disabled(c, login, true, e);
	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_DOMAIN, login), 1, &keys, e) || (keys.n && door_touch(c, e))) /* its names may return to another account */
		return -1;
	if (drop_records(c, login, e) || pools_forget_account(c, &a, e) || group_forget_account(c, &a, e) || root_sessions_end(c, &a, e))
		return -1;
	return drop_keys(c, login, e) || txn_del(c->t, key_make(c->a, "a", login, STR_NONE, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, "b", login, STR_NONE, STR_NONE), e) ? -1 : 0; /* an older leader may have removed without counting */
}

COMMAND(cmd_account_disable)
{
	(void)result;
	return set_disabled(c, ((struct by_name *)in)->name, true, e);
}

COMMAND(cmd_account_enable)
{
	(void)result;
	return set_disabled(c, ((struct by_name *)in)->name, false, e);
}

static int set_operator(struct command_env *c, struct str login, bool on, struct err *e)
{
	struct account a = { 0 };

	if (operators_only(c, e) || account_load(c, login, &a, e))
		return -1;
	if (!on && str_is(login, OPERATOR_ACCOUNT))
		return err_set(e, EPERM, "the account \"%s\" is always an operator", OPERATOR_ACCOUNT);
	if (a.operator_ != on && (groups_renew_all(c, e) || root_sessions_end(c, &a, e)))
		return -1;
	a.operator_ = on;
	return account_save(c, &a, e);
}

COMMAND(cmd_account_promote)
{
	(void)result;
	return set_operator(c, ((struct by_name *)in)->name, true, e);
}

COMMAND(cmd_account_demote)
{
	(void)result;
	return set_operator(c, ((struct by_name *)in)->name, false, e);
}

COMMAND(cmd_account_limit)
{
	const struct account_limit *q = in;
	struct account a = { 0 };

	if (!q->login.n)                              /* those of new accounts */
		return operators_only(c, e) ?: tenancy_set_limits(c, &q->limits, e);
	if (operators_only(c, e) || account_load(c, q->login, &a, e))
		return -1;
	if (q->limits.containers >= 0)
		a.limits.containers = q->limits.containers;
	if (q->limits.memory >= 0)
		a.limits.memory = q->limits.memory;
	if (q->limits.disk >= 0)
		a.limits.disk = q->limits.disk;
	if (q->limits.addresses >= 0)
		a.limits.addresses = q->limits.addresses;
	if (q->limits.storage >= 0)
		a.limits.storage = q->limits.storage;
	if (q->limits.objects >= 0)
		a.limits.objects = q->limits.objects;
	*result = rec_encode_arena(c->a, account_fields, &a);
	return account_save(c, &a, e) || removed_trim(c, a.login, e) || disk_holdings_follow_books(c, a.login, e) ? -1 : 0;
}

COMMAND(cmd_account_update)
{
	const struct account_update *q = in;
	struct account a = { 0 };

	(void)result;
	if (account_load(c, c->account, &a, e))
		return -1;
	a.contact = pairs_except(c->a, &a.contact, &q->contact);
	for (size_t i = 0; i < q->contact.n; i++)
		if (q->contact.v[i].val.n)
			pairs_add(c->a, &a.contact, q->contact.v[i].key, q->contact.v[i].val);
	if (q->default_network.n)
		a.default_network = q->default_network;
	a.updated.ns = c->now_ns;
	return account_save(c, &a, e);
}

/* --- keys --- */

/* `want` is a fingerprint in either form, or a name. `md5` is empty if the account has no such key. */
static int find_key(struct command_env *c, struct str account, struct str want, struct str *md5, struct err *e)
{
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "k", account, STR_NONE), e);

	*md5 = STR_NONE;
	while (!md5->n && scan_keys_next(&s)) {
		struct account_key k = { 0 };

		if (rec_decode(c->a, arena_str(c->a, s.val), account_key_fields, &k, NULL) == 0 &&
		    (str_eq(k.sha256, want) || str_eq(k.name, want) || str_eq(k.fingerprint, want)))
			*md5 = k.fingerprint;
	}
	return s.rc;
}

/* It stays out of K/: an account must not be able to claim a stranger's key, or to learn whose it is. */
static int self_service_key_add(struct command_env *c, const struct account_key *k, struct err *e)
{
	struct str key = key_make(c->a, "k", k->account, k->fingerprint, STR_NONE);
	struct str namesake;

	if (find_key(c, k->account, k->name, &namesake, e))
		return -1;
	if (namesake.n || txn_has(c->t, key))
		return err_set(e, EEXIST, "the account already has this key, or one named %.*s", STR_ARG(k->name));
	return txn_put(c->t, key, account_key_fields, k, e);
}

COMMAND(cmd_key_add)
{
	struct account_key *k = in;
	struct account a = { 0 };
	struct strs have;

	(void)result;
	if (!k->account.n)
		k->account = c->account;
	if (!str_eq(k->account, c->account) && operators_only(c, e))
		return -1;
	if (k->fingerprint.n != 47 || !k->line.n || k->line.n > 16384)
		return err_set(e, EINVAL, "an SSH public key with its MD5 fingerprint is needed");
	if (account_load(c, k->account, &a, e) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, "K", k->fingerprint, STR_NONE), 1, &have, e))
		return -1;
	if (txn_has(c->t, key_make(c->a, KEY_USER_KEY, k->account, k->fingerprint, STR_NONE)))
		return err_set(e, EEXIST, "key %.*s belongs to a user of account %.*s; delete it there first", STR_ARG(k->fingerprint), STR_ARG(k->account));
	if (have.n && !k->self_service)
		return err_set(e, EEXIST, "key %.*s is on account %.*s already", STR_ARG(k->fingerprint),
		               STR_ARG(str_drop(have.v[0], 2 + k->fingerprint.n + 1)));
	if (txn_keys(c->t, c->a, key_prefix(c->a, "k", k->account, STR_NONE), KEYS_MAX, &have, e))
		return -1;
	if (have.n >= KEYS_MAX)
		return err_set(e, EINVAL, "account %.*s has %d keys already", STR_ARG(k->account), KEYS_MAX);
	if (!k->name.n)
		k->name = k->fingerprint;
	k->created.ns = c->now_ns;
	k->added_by = gate_sender(c);
	if (k->self_service)
		return self_service_key_add(c, k, e);
	return txn_put(c->t, key_make(c->a, "k", k->account, k->fingerprint, STR_NONE), account_key_fields, k, e) ||
	       txn_put_raw(c->t, key_make(c->a, "K", k->fingerprint, k->account, STR_NONE), STR(""), e) ? -1 : 0;
}

COMMAND(cmd_key_rm)
{
	struct account_key *k = in;
	struct account a = { 0 };
	struct str md5 = k->fingerprint;
	struct strs have;

	(void)result;
	if (!k->account.n)
		k->account = c->account;
	if (!str_eq(k->account, c->account) && operators_only(c, e))
		return -1;
	if (str_starts(md5, STR("MD5:")))
		md5 = str_drop(md5, 4);
	if (account_load(c, k->account, &a, e))
		return -1;
	if (!md5.n)
		return err_set(e, EINVAL, "a key's fingerprint or name is needed");
	if (!txn_has(c->t, key_make(c->a, "k", k->account, md5, STR_NONE)) && find_key(c, k->account, k->fingerprint, &md5, e))
		return -1;
	if (!md5.n)
		return err_set(e, ENOENT, "No such key: %.*s", STR_ARG(str_head(k->fingerprint, 100)));
	if (txn_keys(c->t, c->a, key_prefix(c->a, "k", k->account, STR_NONE), 2, &have, e))
		return -1;
	if (k->self_service && have.n < 2)
		return err_set(e, EBUSY, "this is the account's last key; add another one first");
	return root_sessions_end(c, &a, e) || txn_del(c->t, key_make(c->a, "k", k->account, md5, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, "K", md5, k->account, STR_NONE), e) ? -1 : 0;
}
