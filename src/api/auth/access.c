#include "api/auth/access.h"

#include "api/auth/source_ip.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/ip.h"
#include "model/admin.h"
#include "store/gate/judge.h"
#include "store/view_records.h"

#include <errno.h>

#define REF_MAX        128
#define USER_AGENT_MAX 256

static int get(struct view_txn *t, struct arena *a, const char *kind, struct str account,
               struct str id, const struct field *f, void *out, struct err *e)
{
	if (!id.n || id.n > REF_MAX)
		return 0;
	return view_get(t, a, key_make(a, kind, account, id), f, out, e);
}

int rbac_read(struct view_txn *t, struct arena *a, const char *kind, struct str account,
              struct rbac_entries *out, struct err *e)
{
	*out = (struct rbac_entries){ 0 };
	return view_list(t, a, key_prefix(a, kind, account), rbac_entry_fields, sizeof *out->v, out,
	                 e);
}

int rbac_find(struct view_txn *t, struct arena *a, const char *kind, struct str account,
              struct str ref, struct rbac_entry *out, struct err *e)
{
	const struct rbac_entry *named;
	struct rbac_entries all;
	int found;

	*out = (struct rbac_entry){ 0 };
	found = get(t, a, kind, account, ref, rbac_entry_fields, out, e);
	if (found)
		return found < 0 ? -1 : 0;
	if (rbac_read(t, a, kind, account, &all, e) || !(named = rbac_pick(&all, kind, ref, e)))
		return -1;
	*out = *named;
	return 0;
}

static int key_get(struct view_txn *t, struct arena *a, const struct credential *c,
                   struct account_key *out, struct err *e)
{
	int found = c->user.n ? 0
	                      : get(t, a, KEY_ACCOUNT_KEY, c->account, c->key, account_key_fields,
	                            out, e);

	return found ?: get(t, a, KEY_USER_KEY, c->account, c->key, account_key_fields, out, e);
}

int api_key_find(struct view_txn *t, struct arena *a, const struct credential *c,
                 struct account_key *out, struct err *e)
{
	struct rbac_entry user = { 0 };
	struct account_keys all = { 0 };
	int found;

	*out = (struct account_key){ 0 };
	if (account_login_check(c->account, NULL))
		return 0;
	found = key_get(t, a, c, out, e);
	if (found)
		return found;
	if (c->user.n && rbac_find(t, a, KEY_USER, c->account, c->user, &user, e))
		return e->code == ENOENT ? 0 : -1;
	if (view_list(t, a, key_prefix(a, c->user.n ? KEY_USER_KEY : KEY_ACCOUNT_KEY, c->account),
	              account_key_fields, sizeof *out, &all, e))
		return -1;
	for (const struct account_key *k = all.v; k < all.v + all.n; k++) {
		if (str_eq(k->user, user.id) &&
		    (str_eq(k->sha256, c->key) || (!found && str_eq(k->name, c->key)))) {
			*out = *k;
			found = 1;
		}
	}
	return found;
}

static int roles_activate(struct view_txn *t, struct arena *a, const struct rbac_entry *user,
                          struct str asked, struct principal *p, struct err *e)
{
	struct strs wanted = { 0 }, active = { 0 };
	struct policy_roles all = { 0 };
	const struct strs *ids;
	struct str name;

	while (asked.n && str_next(&asked, ',', &name))
		strs_add(a, &wanted, str_trim(name));
	ids = wanted.n ? &user->roles : &user->default_roles;
	for (size_t i = 0; i < ids->n; i++)
		if (role_read(object_tree_of(t, a), p->login, ids->v[i], &all, e))
			return -1;
	for (const struct policy_role *role = all.v; role < all.v + all.n; role++) {
		if (wanted.n && !strs_has(&wanted, role->name))
			continue;
		ARENA_APPEND(a, &p->roles, *role);
		strs_add(a, &active, role->name);
	}
	for (size_t i = 0; i < wanted.n; i++)
		if (!strs_has(&active, wanted.v[i]))
			return err_set(e, EPERM, "user %.*s is not a member of role %.*s",
			               STR_ARG(user->name),
			               STR_ARG(str_head(wanted.v[i], RBAC_NAME_MAX)));
	return 0;
}

static int unknown(struct err *e)
{
	return err_set(e, EACCES, "Invalid authorization credentials supplied");
}

int api_credential_resolve(struct view_txn *t, struct arena *a, struct credential *c, struct err *e)
{
	struct str prefix = key_prefix(a, KEY_FINGERPRINT, str_head(c->key, REF_MAX));
	struct account_key key;
	struct account holder = { 0 };
	struct pair first;
	int found = c->user.n || !c->account.n ? 1 : api_key_find(t, a, c, &key, e);

	if (found || (found = view_first(t, prefix, prefix, &first, e)) <= 0)
		return found < 0 ? -1 : 0;
	if (view_get(t, a, key_make(a, KEY_ACCOUNT, str_drop(first.key, prefix.n)), account_fields,
	             &holder, e) < 0)
		return -1;
	if (holder.operator_) {
		c->act_as = c->account;
		c->account = holder.login;
	}
	return 0;
}

/* An S3 key, a container's socket and root on a node have no `key`, and a user is no operator. */
int api_act_as(struct view_txn *t, struct arena *a, struct str login, struct principal *p,
               struct err *e)
{
	struct account *account = arena_new(a, struct account);
	int found = 0;

	if (!p->operator_ || !p->key.n)
		return err_set(e, EPERM,
		               "acting as another account needs an SSH key of an operator's "
		               "account itself");
	if (str_eq(login, p->login))
		return 0;
	if (account_login_check(login, NULL) == 0)
		found = view_get(t, a, key_make(a, KEY_ACCOUNT, login), account_fields, account, e);
	if (found < 0)
		return -1;
	if (!found)
		return err_set(e, EPERM,
		               "no account %.*s to act as; `triton account list` shows all",
		               STR_ARG(str_head(login, 64)));
	*p = (struct principal){
		.login = account->login,
		.actor = p->login,
		.key = p->key,
		.account = account,
		.session = p->session,
	};
	return 0;
}

int api_authenticate(struct view_txn *t, struct arena *a, const struct credential *c,
                     struct principal *out, struct err *e)
{
	struct account *account = arena_new(a, struct account);
	struct account_key key = { 0 };
	struct rbac_entry user = { 0 };
	struct str user_ref;
	int found = 0;

	if (account_login_check(c->account, NULL) == 0)
		found = view_get(t, a, key_make(a, KEY_ACCOUNT, c->account), account_fields,
		                 account, e);
	if (found > 0 && c->key.n)
		found = key_get(t, a, c, &key, e);
	if (found <= 0)
		return found ? -1 : unknown(e);
	user_ref = c->key.n ? key.user : c->user;
	if (user_ref.n && rbac_find(t, a, KEY_USER, c->account, user_ref, &user, e))
		return e->code == ENOENT ? unknown(e) : -1;
	if (c->user.n && !str_eq(c->user, user.id) && !str_eq(c->user, user.name))
		return unknown(e);
	if (!account_is_open(account) && (account->disabled || !c->reads_bill))
		return err_set(e, EPERM, "account %.*s is %s; ask the operator of this data center",
		               STR_ARG(account->login),
		               account->suspended ? "suspended" : "disabled");
	*out = (struct principal){
		.login = account->login,
		.key = key.fingerprint,
		.operator_ = account->operator_ && !user_ref.n,
		.account = account,
		.user = user.name,
		.user_id = user.id,
	};
	if (c->act_as.n)
		return api_act_as(t, a, c->act_as, out, e);
	return user_ref.n ? roles_activate(t, a, &user, c->roles, out, e) : 0;
}

struct credential credential_of(const struct principal *p)
{
	if (p->actor.n)
		return (struct credential){ .account = p->actor,
			                    .key = p->key,
			                    .act_as = p->login };
	return (struct credential){ .account = p->login, .user = p->user_id, .key = p->key };
}

int api_reauthenticate(struct req *r, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct principal *p = who(r);
	const struct credential c = credential_of(p);
	struct principal now = { 0 };

	if (api_authenticate(t, &a, &c, &now, e))
		return -1;
	return str_eq(now.user_id, p->user_id) ? 0 : unknown(e);
}

struct policy_request api_policy_request(struct req *r)
{
	return (struct policy_request){
		.user = who(r)->user,
		.source_ip = api_source_ip(r),
		.method = r->head.method,
		.user_agent = str_head(req_header(r, "User-Agent"), USER_AGENT_MAX),
		.datacenter = api_of(r)->datacenter,
		.now_ns = agreed_request_ns(),
	};
}

int api_authorize(struct req *r, const char *action, const struct policy_resource *o, struct err *e)
{
	const struct principal *p = who(r);
	struct policy_request q;

	if (!p->user.n || str_is(str_of(action), ANY_USER))
		return 0;
	if (!str_of(action).n)
		return err_set(e, EPERM,
		               "user %.*s may not do this: it needs a key of account %.*s itself",
		               STR_ARG(p->user), STR_ARG(p->login));
	q = api_policy_request(r);
	q.action = str_of(action);
	q.resource = *o;
	return policy_authorize(&p->roles, &q, e);
}

struct strs api_active_role_ids(struct req *r)
{
	return policy_role_ids(&r->arena, &who(r)->roles);
}

int api_role_ids(struct view_txn *t, struct arena *a, struct str account, const struct strs *names,
                 struct strs *ids, struct err *e)
{
	struct rbac_entries roles = { 0 };

	*ids = (struct strs){ 0 };
	if (names->n > USER_ROLES_MAX)
		return err_set(e, EINVAL, "a resource has at most %d role tags", USER_ROLES_MAX);
	if (names->n && rbac_read(t, a, KEY_ROLE, account, &roles, e))
		return -1;
	for (size_t i = 0; i < names->n; i++) {
		const struct rbac_entry *role = rbac_pick(&roles, KEY_ROLE, names->v[i], e);

		if (!role) {
			e->code = EINVAL;
			return -1;
		}
		if (!strs_has(ids, role->id))
			strs_add(a, ids, role->id);
	}
	return 0;
}

int api_role_names(struct view_txn *t, struct arena *a, struct str account, const struct strs *ids,
                   struct strs *names, struct err *e)
{
	*names = (struct strs){ 0 };
	for (size_t i = 0; i < ids->n; i++) {
		struct rbac_entry role = { 0 };

		if (get(t, a, KEY_ROLE, account, ids->v[i], rbac_entry_fields, &role, e) < 0)
			return -1;
		if (role.name.n)
			strs_add(a, names, role.name);
	}
	return 0;
}
