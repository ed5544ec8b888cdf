/* An operator puts a node or an account into a group (model/node/group.h). */
#include "store/node/groups.h"

#include "store/cmd.h"
#include "store/record.h"

COMMAND(cmd_node_group)
{
	const struct group_change *q = in;
	struct node n = { 0 };

	if (operators_only(c, e) || group_name_check(q->group, e) ||
	    record_load(c, key_make(c->a, KEY_NODE, q->id), node_fields, &n, e,
	                "No such node: %.*s", STR_ARG(str_head(q->id, 64))))
		return -1;
	return node_regroup(c, &n, q->group, STR_NONE, e);
}

COMMAND(cmd_account_group)
{
	const struct group_change *q = in;
	struct account a = { 0 };

	if (operators_only(c, e) || group_name_check(q->group, e) ||
	    record_load(c, key_make(c->a, KEY_ACCOUNT, q->id), account_fields, &a, e,
	                "No such account: %.*s", STR_ARG(str_head(q->id, 64))))
		return -1;
	return account_regroup(c, &a, q->group, STR_NONE, e);
}
