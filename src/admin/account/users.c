/* /triton/v1/users, for tenants too: a user with a key and a role in one request. The records are
 * ordinary ones, which CloudAPI shows and changes. */
#include "admin/door/routes.h"

#include "admin/account/keys.h"
#include "admin/account/user_roles.h"
#include "api/auth/resource.h"
#include "api/handler.h"
#include "codec/crypto/x509.h"
#include "model/account/user.h"

#include <errno.h>
#include <stdlib.h>

/* The description of a policy that was made for one user, before that user's id. */
#define MADE_FOR "made for the user "

struct directory {
	struct rbac_entries users, roles, policies;
	struct account_keys keys;
};

static int directory_read(struct req *r, struct directory *d, struct err *e)
{
	struct arena *a = &r->arena;
	struct str login = who(r)->login;
	auto_view t = { 0 };

	*d = (struct directory){ 0 };
	if (api_view(r, &t, e) || rbac_read(&t, a, KEY_USER, login, &d->users, e) ||
	    rbac_read(&t, a, KEY_ROLE, login, &d->roles, e) ||
	    rbac_read(&t, a, KEY_POLICY, login, &d->policies, e))
		return -1;
	return view_list(&t, a, key_prefix(a, KEY_USER_KEY, login), account_key_fields,
	                 sizeof *d->keys.v, &d->keys, e);
}

/* NULL unless the role has exactly one, as those that are made here do. */
static const struct rbac_entry *only_policy(const struct directory *d,
                                            const struct rbac_entry *role)
{
	if (!role || role->policies.n != 1)
		return NULL;
	return rbac_pick(&d->policies, KEY_POLICY, role->policies.v[0], NULL);
}

static struct str made_for(struct arena *a, struct str user_id)
{
	return arena_printf(a, MADE_FOR "%.*s", STR_ARG(user_id));
}

static int entry_remove(struct req *r, struct str kind, struct str id, struct err *e)
{
	return api_command(r, CMD_RBAC_REMOVE, rbac_change_fields,
	                   &(struct rbac_change){ .kind = kind, .id = id }, NULL, NULL, e);
}

/* --- listing --- */

static struct user_summary summary_of(struct req *r, const struct directory *d,
                                      const struct rbac_entry *user)
{
	struct user_summary s = { user->name, user->id, who(r)->login, .created = user->created };

	for (size_t i = 0; i < user->roles.n; i++) {
		const struct rbac_entry *role =
			rbac_pick(&d->roles, KEY_ROLE, user->roles.v[i], NULL);
		const struct rbac_entry *policy = only_policy(d, role);

		if (role)
			strs_add(&r->arena, &s.roles, role->name);
		if (policy)
			user_role_hosts(&r->arena, &policy->rules, &s.hosts);
	}
	for (size_t i = 0; i < d->keys.n; i++)
		if (str_eq(d->keys.v[i].user, user->id))
			strs_add(&r->arena, &s.keys, d->keys.v[i].sha256);
	return s;
}

int admin_users(struct req *r, struct err *e)
{
	struct user_summaries all;
	struct directory d;

	if (admin_choose_account(r, e) || directory_read(r, &d, e))
		return -1;
	all.v = arena_new_n(&r->arena, struct user_summary, d.users.n);
	for (all.n = 0; all.n < d.users.n; all.n++)
		all.v[all.n] = summary_of(r, &d, &d.users.v[all.n]);
	qsort(all.v, all.n, sizeof *all.v, str_order); /* The name is their first member. */
	return reply_array(r, user_summary_fields, sizeof *all.v, &all, e);
}

/* --- adding --- */

struct addition {
	struct req *r;
	struct user_request in;
	struct strs rules;
	struct keys_added keys;
	struct str user_id;
	struct pairs created; /* kinds and ids, to be removed if a later step fails */
};

static int addition_read(struct addition *add, struct err *e)
{
	struct req *r = add->r;

	if (str_is(who(r)->login, OPERATOR_ACCOUNT))
		return err_set(e, EPERM,
		               "the built-in account " OPERATOR_ACCOUNT
		               " cannot have users; name another with --account");
	if (req_json(r, user_request_fields, &add->in, e) ||
	    user_role_rules(&r->arena, add->in.role, &add->in.hosts, &add->rules, e) ||
	    admin_keys_parse(r, who(r)->login, add->in.key, &add->keys, e))
		return -1;
	if (add->keys.warnings.n)
		return err_set(e, EINVAL,
		               "the key has authorized_keys options, which would not be honoured; "
		               "remove them");
	return 0;
}

/* The route has asked for createuser. */
static int addition_authorize(struct req *r, struct err *e)
{
	return resource_authorize(r, "createuserkey", STR("users"), STR(""), e)
	       ?: resource_authorize(r, "createpolicy", STR("policies"), STR(""), e)
	       ?: resource_authorize(r, "createrole", STR("roles"), STR(""), e);
}

static int entry_create(struct addition *add, const struct rbac_change *change, struct str *id,
                        struct err *e)
{
	struct rbac_entry made = { 0 };

	if (api_command(add->r, CMD_RBAC_PUT, rbac_change_fields, change, rbac_entry_fields, &made,
	                e))
		return -1;
	pairs_add(&add->r->arena, &add->created, change->kind, made.id);
	*id = made.id;
	return 0;
}

static int user_create(struct addition *add, struct err *e)
{
	const struct rbac_change user = { .kind = STR(KEY_USER), .name = add->in.name };
	const struct account_keys *keys = &add->keys.keys;

	if (entry_create(add, &user, &add->user_id, e))
		return -1;
	for (struct account_key *k = keys->v; k < keys->v + keys->n; k++) {
		k->user = add->user_id;
		k->name = k->fingerprint; /* names must differ, and comments need not */
		if (api_command(add->r, CMD_USER_KEY_ADD, account_key_fields, k, NULL, NULL, e))
			return -1;
	}
	return 0;
}

static int role_create(struct addition *add, struct str name, struct str description, struct err *e)
{
	struct str policy_id, role_id;
	struct pair detail = { STR("description"), description };
	const struct rbac_change policy = { .kind = STR(KEY_POLICY),
		                            .name = name,
		                            .details = { &detail, 1 },
		                            .rules = { true, add->rules } };
	const struct rbac_change role = { .kind = STR(KEY_ROLE),
		                          .name = name,
		                          .default_members = { true, { &add->user_id, 1 } },
		                          .policies = { true, { &policy_id, 1 } } };

	return entry_create(add, &policy, &policy_id, e) ?: entry_create(add, &role, &role_id, e);
}

static int role_join(struct addition *add, struct str role_id, struct err *e)
{
	const struct rbac_change role = { .kind = STR(KEY_ROLE),
		                          .id = role_id,
		                          .default_members.items = { &add->user_id, 1 } };

	return resource_authorize(add->r, "updaterole", STR("roles"), role_id, e)
	               ?: api_command(add->r, CMD_RBAC_PUT, rbac_change_fields, &role, NULL, NULL,
	                              e);
}

/* Users share a role while it has exactly the rules that were asked for. Otherwise the user gets a
 * role of their own, so that nobody's rights change and nobody gets unexpected ones. */
static int role_assign(struct addition *add, struct err *e)
{
	struct arena *a = &add->r->arena;
	const struct rbac_entry *role, *policy;
	struct str name = add->in.role;
	struct directory d;

	if (directory_read(add->r, &d, e))
		return -1;
	role = rbac_pick(&d.roles, KEY_ROLE, name, NULL);
	policy = only_policy(&d, role);
	if (policy && strs_eq(&policy->rules, &add->rules))
		return role_join(add, role->id, e);
	if (!role && !add->in.hosts.n && !rbac_pick(&d.policies, KEY_POLICY, name, NULL))
		return role_create(add, name, STR("made by `triton user add`"), e);
	name = arena_printf(a, "%.*s-%.*s", STR_ARG(name), STR_ARG(add->in.name));
	return role_create(add, str_head(name, RBAC_NAME_MAX), made_for(a, add->user_id), e);
}

static int addition_reply(struct req *r, struct str user_id, struct err *e)
{
	const struct rbac_entry *user;
	struct user_summary out;
	struct directory d;
	struct str ca;

	if (directory_read(r, &d, e) || !(user = rbac_pick(&d.users, KEY_USER, user_id, e)) ||
	    x509_from_pem(&r->arena, api_of(r)->client_cas, &ca, e))
		return -1;
	out = summary_of(r, &d, user);
	out.cloudapi = arena_printf(&r->arena, "https://%.*s", STR_ARG(api_of(r)->portal.address));
	out.client = STR(CLIENT_PLATFORM);
	out.ca_fingerprint = x509_fingerprint(&r->arena, ca);
	return reply(r, 201, user_summary_fields, &out, e);
}

/* The role comes last, so a request that is cut short leaves at most a user without rights. */
int admin_user_add(struct req *r, struct err *e)
{
	struct addition add = { .r = r };
	struct err ignored;

	if (admin_choose_account(r, e) || addition_authorize(r, e) || addition_read(&add, e))
		return -1;
	if (user_create(&add, e) == 0 && role_assign(&add, e) == 0)
		return addition_reply(r, add.user_id, e);
	for (size_t i = 0; i < add.created.n; i++)
		entry_remove(r, add.created.v[i].key, add.created.v[i].val, &ignored);
	return -1;
}

/* --- removing --- */

/* Removes the role and its policy if they were made for this user, and serve nobody else. */
static int own_role_remove(struct req *r, const struct directory *d, const struct rbac_entry *user,
                           struct str role_id, struct err *e)
{
	const struct rbac_entry *role = rbac_pick(&d->roles, KEY_ROLE, role_id, NULL);
	const struct rbac_entry *policy = only_policy(d, role);

	if (!policy ||
	    !str_eq(pairs_value(&policy->details, "description"), made_for(&r->arena, user->id)))
		return 0;
	for (size_t i = 0; i < d->users.n; i++)
		if (&d->users.v[i] != user && strs_has(&d->users.v[i].roles, role_id))
			return 0;
	for (size_t i = 0; i < d->roles.n; i++)
		if (&d->roles.v[i] != role && strs_has(&d->roles.v[i].policies, policy->id))
			return 0;
	return entry_remove(r, STR(KEY_ROLE), role_id, e)
	               ?: entry_remove(r, STR(KEY_POLICY), policy->id, e);
}

int admin_user_remove(struct req *r, struct err *e)
{
	const struct rbac_entry *user;
	struct user_summary out;
	struct account_keys keys = { 0 };
	struct directory d;

	if (admin_choose_account(r, e) || directory_read(r, &d, e) ||
	    !(user = rbac_pick(&d.users, KEY_USER, req_var(r, "user"), e)) ||
	    api_list(r, key_prefix(&r->arena, KEY_ACCOUNT_KEY, who(r)->login), account_key_fields,
	             sizeof *keys.v, &keys, e) ||
	    entry_remove(r, STR(KEY_USER), user->id, e))
		return -1;
	for (size_t i = 0; i < user->roles.n; i++)
		if (own_role_remove(r, &d, user, user->roles.v[i], e))
			return -1;
	out = summary_of(r, &d, user);
	for (size_t i = 0; i < keys.n; i++)
		if (str_eq(keys.v[i].added_by, user->id))
			strs_add(&r->arena, &out.added_keys, keys.v[i].sha256);
	return reply(r, 200, user_summary_fields, &out, e);
}
