#include "store/node/groups.h"

#include "base/version.h"
#include "model/object/object.h"
#include "store/cmd.h"
#include "store/record.h"
#include "store/service/task.h"

#include <errno.h>

int group_admit(struct command_env *c, struct str *group, struct err *e)
{
	if (str_is(*group, GROUP_DEFAULT))
		*group = STR_NONE;
	if (!group->n)
		return 0;
	if (group_name_check(*group, e) || records_require(c, RECORDS_0_9, "a group", e))
		return -1;
	return txn_has(c->t, STR(KEY_GROUPS))
	               ? 0
	               : txn_put_raw(c->t, STR(KEY_GROUPS),
	                             arena_printf(c->a, "%lld", (long long)c->revision), e);
}

static int node_put(struct command_env *c, const struct node *n, struct err *e)
{
	return txn_put(c->t, key_make(c->a, KEY_NODE, n->id), node_fields, n, e);
}

/* The group has gained or lost an account, so its workers load their records anew. Without a
 * name, all do. */
static int sights_renew(struct command_env *c, struct str group, struct err *e)
{
	struct nodes all = { 0 };

	if (nodes_list(c, &all, e))
		return -1;
	for (struct node *n = all.v; n < all.v + all.n; n++) {
		n->sight = c->revision;
		if ((!group.n || str_eq(node_present_group(n), group)) &&
		    (node_put(c, n, e) || node_event(c, n, "update", e)))
			return -1;
	}
	return 0;
}

int node_regroup(struct command_env *c, struct node *n, struct str group, struct str former,
                 struct err *e)
{
	struct str before = node_present_group(n);

	n->group = group;
	n->former_group = former;
	if (group_admit(c, &n->group, e))
		return -1;
	if (!str_eq(before, node_present_group(n)))
		n->sight = c->revision;
	return node_put(c, n, e) || place_node_changed(c, n, e) ? -1
	                                                        : node_event(c, n, "update", e);
}

static int services_wake(struct command_env *c, struct str login, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_SERVICE, login), service_fields, e);
	struct service s;

	while (SCAN_NEXT(&all, &s))
		if (service_due(c, login, s.id, c->now_ns, e))
			return -1;
	return all.rc;
}

int account_regroup(struct command_env *c, struct account *a, struct str group, struct str former,
                    struct err *e)
{
	const struct str changing = key_make(c->a, KEY_CHANGING_GROUP, a->login);
	const struct account was = *a;
	const struct str names[] = { group_name(was.group), was.former_group, group_name(group),
		                     former };

	a->group = group;
	a->former_group = former;
	if (group_admit(c, &a->group, e))
		return -1;
	if (!str_eq(was.group, a->group) && txn_has(c->t, STR(KEY_STORAGE)) &&
	    txn_put_raw(c->t, key_make(c->a, KEY_REGROUPING, a->login), STR(""), e))
		return -1;
	for (const struct str *it = names; it < names + 4; it++)
		if (it->n && group_has(*it, &was) != group_has(*it, a) && sights_renew(c, *it, e))
			return -1;
	if (former.n && services_wake(c, a->login, e))
		return -1;
	if (former.n ? txn_put_raw(c->t, changing, STR(""), e) : txn_del(c->t, changing, e))
		return -1;
	return txn_put(c->t, key_make(c->a, KEY_ACCOUNT, a->login), account_fields, a, e);
}

struct str group_of_managers(struct command_env *c)
{
	struct account own = { 0 };

	txn_get(c->t, c->a, key_make(c->a, KEY_ACCOUNT, STR(OPERATOR_ACCOUNT)), account_fields,
	        &own, NULL);
	return str_is(own.group, GROUP_MANAGERS) ? STR(GROUP_MANAGERS) : STR_NONE;
}

/* A worker that is behind may not have the last entries of a removed namesake yet. They would now
 * go to the new account's group. */
int group_admit_account(struct command_env *c, struct account *a, struct err *e)
{
	struct str key = key_make(c->a, KEY_LAST_GROUP, a->login), last;
	int found;

	a->former_group = STR_NONE;
	if (a->operator_ && !a->group.n)
		a->group = group_of_managers(c);
	if (group_admit(c, &a->group, e) || (found = txn_get_raw(c->t, key, &last, e)) < 0)
		return -1;
	if (found && !group_has(last, a) &&
	    (sights_renew(c, arena_str(c->a, last), e) || sights_renew(c, group_name(a->group), e)))
		return -1;
	return txn_del(c->t, key, e);
}

int group_forget_account(struct command_env *c, const struct account *a, struct err *e)
{
	if (!txn_has(c->t, STR(KEY_GROUPS)))
		return 0;
	if (a->operator_ ? sights_renew(c, STR_NONE, e)
	                 : a->former_group.n && sights_renew(c, a->former_group, e))
		return -1;
	return txn_del(c->t, key_make(c->a, KEY_CHANGING_GROUP, a->login), e)
	               ?: txn_put_raw(c->t, key_make(c->a, KEY_LAST_GROUP, a->login),
	                              group_name(a->group), e);
}

int groups_renew_all(struct command_env *c, struct err *e)
{
	return txn_has(c->t, STR(KEY_GROUPS)) ? sights_renew(c, STR_NONE, e) : 0;
}

static bool holds(struct command_env *c, struct str node, struct str login,
                  bool (*rule)(const struct node *n, const struct account *a))
{
	auto_arena a = ARENA_INIT;
	struct account owner = { 0 };
	struct node n = { 0 };

	if (!txn_has(c->t, STR(KEY_GROUPS)))
		return true;
	return txn_get(c->t, &a, key_make(&a, KEY_NODE, node), node_fields, &n, NULL) == 1 &&
	       txn_get(c->t, &a, key_make(&a, KEY_ACCOUNT, login), account_fields, &owner, NULL) ==
	               1 &&
	       rule(&n, &owner);
}

bool group_knows_on(struct command_env *c, struct str node, struct str login)
{
	return holds(c, node, login, node_knows);
}

static bool group_is_still(const struct node *n, const struct account *a)
{
	return group_takes(n, a) || group_has(node_present_group(n), a);
}

/* Files that are still on a node hold the change of groups up, so work may return to them. */
bool group_takes_on(struct command_env *c, struct str node, struct str login)
{
	return holds(c, node, login, str_eq(node, c->returns_to) ? group_is_still : group_takes);
}

bool group_suits_on(struct command_env *c, struct str node, struct str login)
{
	return holds(c, node, login, group_suits);
}

int group_lacks_node(struct command_env *c, struct str purpose, struct err *e)
{
	const char *blank = purpose.n ? " " : "";
	struct account owner = { 0 };
	struct str group;

	if (!txn_has(c->t, STR(KEY_GROUPS)) ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_ACCOUNT, c->account), account_fields, &owner,
	            NULL) != 1)
		return err_set(e, ENOSPC, "there is no other active node%s%.*s", blank,
		               STR_ARG(purpose));
	group = group_name(owner.group);
	return err_set(e, ENOSPC,
	               "there is no other active node in group %.*s of account %.*s%s%.*s; an "
	               "operator adds one with `triton node group NODE %.*s`",
	               STR_ARG(group), STR_ARG(c->account), blank, STR_ARG(purpose),
	               STR_ARG(group));
}
