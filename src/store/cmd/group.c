/* An operator puts a node or an account into a group (model/node/group.h). */
#include "store/node/groups.h"

#include "store/cmd.h"
#include "store/record.h"

COMMAND(cmd_node_group)
{
	const struct group_change *q = in;
	struct node n = { 0 }, next;

	if (operators_only(c, e) ||
	    record_load(c, key_make(c->a, KEY_NODE, q->id), node_fields, &n, e,
	                "No such node: %.*s", STR_ARG(str_head(q->id, 64))))
		return -1;
	next = n;
	if (str_eq(group_name(n.group), q->group))
		return q->settles && n.former_group.n ? node_regroup(c, &n, n.group, STR_NONE, e)
		                                      : 0;
	if (q->settles)
		return 0;
	return node_group_set(&next, q->group, e)
	               ?: node_regroup(c, &n, next.group, next.former_group, e);
}

COMMAND(cmd_account_group)
{
	const struct group_change *q = in;
	struct account a = { 0 }, next;

	if (operators_only(c, e) ||
	    record_load(c, key_make(c->a, KEY_ACCOUNT, q->id), account_fields, &a, e,
	                "No such account: %.*s", STR_ARG(str_head(q->id, 64))))
		return -1;
	next = a;
	if (str_eq(group_name(a.group), q->group))
		return q->settles && a.former_group.n ? account_regroup(c, &a, a.group, STR_NONE, e)
		                                      : 0;
	if (q->settles)
		return 0;
	return account_group_set(&next, q->group, e)
	               ?: account_regroup(c, &a, next.group, next.former_group, e);
}
