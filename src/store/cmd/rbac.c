/* Users, roles and policies in the state (model/account/rbac.h). Membership is stored with the
 * user, so a request reads only its own roles. */
#include "store/cmd.h"

#include "codec/rec.h"
#include "codec/uuid.h"
#include "model/account/rbac.h"
#include "model/container/instance.h"
#include "policy/policy.h"
#include "store/service/task.h"

#include <errno.h>

static struct str key_of(struct command_env *c, const char *kind, struct str id)
{
	return key_make(c->a, kind, c->account, id.n ? str_head(id, 64) : STR(""));
}

static int entries_read(struct command_env *c, const char *kind, struct rbac_entries *all,
                        struct err *e)
{
	return record_list(c, key_of(c, kind, STR_NONE), rbac_entry_fields, sizeof *all->v, all, e);
}

static const char *kind_of(const struct rbac_change *q, struct err *e)
{
	static const char *const kinds[] = { KEY_USER, KEY_ROLE, KEY_POLICY };

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (str_is(q->kind, kinds[i]))
			return kinds[i];
	return err_set_null(e, EINVAL, "neither a user, a role nor a policy");
}

static int entry_load(struct command_env *c, const char *kind, struct str id, struct rbac_entry *x,
                      struct err *e)
{
	return record_load(c, key_of(c, kind, id), rbac_entry_fields, x, e,
	                   "%s %.*s does not exist", kind, STR_ARG(str_head(id, 64)));
}

/* Names appear in paths, in headers and in lists with commas. */
static bool is_name(struct command_env *c, struct str name)
{
	for (size_t i = 0; i < name.n; i++)
		if (!str_name_char(name.p[i], i == 0) &&
		    (!i || i + 1 == name.n || (name.p[i] != ' ' && name.p[i] != '@')))
			return false;
	return name.n && name.n <= RBAC_NAME_MAX && !uuid_digits(c->a, name).n;
}

static int name_check(struct command_env *c, const char *kind, const struct rbac_change *q,
                      struct err *e)
{
	struct rbac_entries all;

	if (!is_name(c, q->name))
		return err_set(e, EINVAL,
		               "a %s's name is 1 to %d letters, digits, blanks and . _ - @, begins "
		               "with a letter or digit, and is no UUID",
		               kind, RBAC_NAME_MAX);
	if (entries_read(c, kind, &all, e))
		return -1;
	if (rbac_pick(&all, kind, q->name, NULL))
		return err_set(e, EEXIST, "%s %.*s already exists", kind, STR_ARG(q->name));
	if (!q->id.n && all.n >= RBAC_ENTRIES_MAX)
		return err_set(e, EPERM, "cannot add a %s: the account has %d; delete one first",
		               kind, RBAC_ENTRIES_MAX);
	return 0;
}

static int entry_check(const struct rbac_change *q, const struct rbac_entry *x, struct err *e)
{
	size_t bytes = 0;

	for (size_t i = 0; i < x->rules.n; i++)
		bytes += x->rules.v[i].n;
	if (x->rules.n > POLICY_RULES_MAX || bytes > POLICY_BYTES_MAX)
		return err_set(e, EINVAL, "a policy has at most %d rules and %d bytes",
		               POLICY_RULES_MAX, POLICY_BYTES_MAX);
	if (x->policies.n > ROLE_POLICIES_MAX)
		return err_set(e, EINVAL, "a role has at most %d policies", ROLE_POLICIES_MAX);
	if (str_is(q->kind, KEY_ROLE) && str_is(x->name, ROLE_ADMINISTRATOR) && x->policies.n)
		return err_set(e, EINVAL,
		               "the role " ROLE_ADMINISTRATOR
		               " may do everything and takes no policies");
	return attributes_check("details", &x->details, e);
}

static void set_include(struct arena *a, struct strs *set, struct str item, bool include)
{
	size_t i = 0;

	while (i < set->n && !str_eq(set->v[i], item))
		i++;
	if (include && i == set->n)
		strs_add(a, set, item);
	else if (!include && i < set->n)
		set->v[i] = set->v[--set->n];
}

/* Default members in a list that is not `given` join those that the role has. */
static int membership_set(struct command_env *c, struct rbac_entry *user, struct str role,
                          const struct rbac_change *q, struct err *e)
{
	bool was = strs_has(&user->roles, role), was_default = strs_has(&user->default_roles, role);
	bool named = strs_has(&q->default_members.items, user->id);
	bool member = q->members.given ? strs_has(&q->members.items, user->id) : was || named;

	if (named && !member)
		return err_set(e, EINVAL, "default member %.*s is not among the members",
		               STR_ARG(user->name));
	if (!was && !member)
		return 0;
	set_include(c->a, &user->roles, role, member);
	set_include(c->a, &user->default_roles, role,
	            named || (!q->default_members.given && member && was_default));
	if (user->roles.n > USER_ROLES_MAX)
		return err_set(e, EINVAL, "user %.*s is already in %d roles", STR_ARG(user->name),
		               USER_ROLES_MAX);
	return txn_put(c->t, key_of(c, KEY_USER, user->id), rbac_entry_fields, user, e);
}

static int members_set(struct command_env *c, struct str role, const struct rbac_change *q,
                       struct err *e)
{
	struct rbac_entries users;

	if (entries_read(c, KEY_USER, &users, e))
		return -1;
	for (size_t i = 0; i < users.n; i++)
		if (membership_set(c, &users.v[i], role, q, e))
			return -1;
	return 0;
}

static int announce(struct command_env *c, const char *kind, const char *action,
                    const struct rbac_entry *x, struct err *e)
{
	struct pair name = { STR("name"), x->name };

	return event_add(c, kind, action, x->id, STR_NONE, &(struct pairs){ &name, 1 }, e);
}

COMMAND(cmd_rbac_put)
{
	const struct rbac_change *q = in;
	const char *kind = kind_of(q, e);
	struct rbac_entry x = { 0 };

	if (!kind || account_there(c, e) || (q->id.n && entry_load(c, kind, q->id, &x, e)))
		return -1;
	if (!q->id.n)
		x = (struct rbac_entry){ .id = alloc_uuid(c), .created.ns = c->now_ns };
	if (!q->id.n || (q->name.n && !str_eq(q->name, x.name))) {
		if (name_check(c, kind, q, e))
			return -1;
		x.name = q->name;
	}
	x.details = pairs_except(c->a, &x.details, &q->details);
	for (size_t i = 0; i < q->details.n; i++)
		if (q->details.v[i].val.n)
			pairs_add(c->a, &x.details, q->details.v[i].key, q->details.v[i].val);
	if (q->policies.given)
		x.policies = q->policies.items;
	if (q->rules.given)
		x.rules = q->rules.items;
	x.updated.ns = c->now_ns;
	if (entry_check(q, &x, e) || (str_is(q->kind, KEY_ROLE) && members_set(c, x.id, q, e)) ||
	    txn_put(c->t, key_of(c, kind, x.id), rbac_entry_fields, &x, e))
		return -1;
	*result = rec_encode_arena(c->a, rbac_entry_fields, &x);
	return announce(c, kind, q->id.n ? "update" : "create", &x, e);
}

/* Without a fingerprint, all of the user's. */
static int keys_remove(struct command_env *c, struct str user, struct str fingerprint,
                       struct err *e)
{
	auto_scan all = scan_copies(c, key_of(c, KEY_USER_KEY, STR_NONE), account_key_fields, e);
	struct account_key k;

	while (SCAN_NEXT(&all, &k))
		if (str_eq(k.user, user) &&
		    (!fingerprint.n || str_eq(k.fingerprint, fingerprint)) &&
		    txn_del(c->t, all.key, e))
			return -1;
	return all.rc;
}

/* A user who may add a key to the account itself would otherwise stay in with that. */
static int added_keys_remove(struct command_env *c, const struct rbac_entry *user, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_ACCOUNT_KEY, c->account),
	                            account_key_fields, e);
	struct account_key k;

	while (SCAN_NEXT(&all, &k))
		if (str_eq(k.added_by, user->id) &&
		    command_nest(c, CMD_KEY_RM, account_key_fields, &k, NULL, e))
			return err_wrap(e, "user %.*s has added the key %.*s, which goes with it",
			                STR_ARG(user->name), STR_ARG(k.sha256));
	return all.rc;
}

COMMAND(cmd_rbac_remove)
{
	static const struct rbac_change nobody = { .members.given = true };
	const struct rbac_change *q = in;
	const char *kind = kind_of(q, e);
	struct rbac_entry x = { 0 };

	if (!kind || entry_load(c, kind, q->id, &x, e) ||
	    (str_is(q->kind, KEY_USER) &&
	     (keys_remove(c, x.id, STR_NONE, e) || added_keys_remove(c, &x, e) ||
	      accesskeys_forget_user(c, x.id, e))) ||
	    (str_is(q->kind, KEY_ROLE) && members_set(c, x.id, &nobody, e)))
		return -1;
	return txn_del(c->t, key_of(c, kind, x.id), e) ?: announce(c, kind, "destroy", &x, e);
}

COMMAND(cmd_user_key_add)
{
	struct account_key *k = in;
	struct str key = key_of(c, KEY_USER_KEY, k->fingerprint);
	auto_scan all = scan_all(c, key_of(c, KEY_USER_KEY, STR_NONE), account_key_fields, e);
	struct rbac_entry user = { 0 };
	bool name_taken = false;
	size_t count = 0;

	k->name = k->name.n ? k->name : k->fingerprint;
	for (struct account_key other; SCAN_NEXT(&all, &other); count++)
		name_taken |= str_eq(other.user, k->user) && str_eq(other.name, k->name);
	if (entry_load(c, KEY_USER, k->user, &user, e) || all.rc)
		return -1;
	if (txn_has(c->t, key) || txn_has(c->t, key_of(c, KEY_ACCOUNT_KEY, k->fingerprint)))
		return err_set(
			e, EEXIST,
			"the account or one of its users already has this key; each needs its own");
	if (count >= USER_KEYS_MAX)
		return err_set(e, EPERM, "the account's users have %d keys; delete one first",
		               USER_KEYS_MAX);
	if (name_taken)
		return err_set(e, EEXIST, "user %.*s already has a key named %.*s",
		               STR_ARG(user.name), STR_ARG(k->name));
	k->account = c->account;
	k->created.ns = c->now_ns;
	return txn_put(c->t, key, account_key_fields, k, e);
}

COMMAND(cmd_user_key_remove)
{
	const struct account_key *k = in;

	return keys_remove(c, k->user, k->fingerprint, e);
}
