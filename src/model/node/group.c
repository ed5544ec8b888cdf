#include "model/node/group.h"

#include <errno.h>

#define GROUP_NAME_MAX 32

const struct field group_change_fields[] = {
	FIELD(1, group_change, id, "id", 0),
	FIELD(2, group_change, group, "group", 0),
	FIELD(3, group_change, settles, "settles", 0),
	FIELD_END,
};

const struct field regrouping_fields[] = {
	FIELD(1, regrouping, name, "name", 0),
	FIELD(2, regrouping, group, "group", 0),
	FIELD(3, regrouping, former_group, "former_group", 0),
	FIELD(4, regrouping, left, "left", 0),
	FIELD(5, regrouping, named, "named", 0),
	FIELD(6, regrouping, going, "going", 0),
	FIELD(7, regrouping, waiting, "waiting", 0),
	FIELD(8, regrouping, moves, "moves", 0),
	FIELD(9, regrouping, copies, "copies", 0),
	FIELD(10, regrouping, obstacles, "obstacles", 0),
	FIELD(11, regrouping, of_operator, "of_operator", 0),
	FIELD_END,
};

int group_name_check(struct str name, struct err *e)
{
	if (str_is_name(name, 1, GROUP_NAME_MAX))
		return 0;
	return err_set(e, EINVAL,
	               "invalid group \"%.*s\": use up to %d letters, digits, '.', '_' and '-'",
	               STR_ARG(str_head(name, 64)), GROUP_NAME_MAX);
}

int node_group_set(struct node *n, struct str group, struct err *e)
{
	struct str present = node_present_group(n);

	n->group = group;
	n->former_group = str_eq(present, group) ? STR_NONE : present;
	return group_name_check(group, e);
}

/* While it changes, it has work in two groups. A third could not be noted. */
int account_group_set(struct account *a, struct str group, struct err *e)
{
	struct str present = group_name(a->group);

	if (group_name_check(group, e))
		return -1;
	if (a->former_group.n && !group_has(group, a))
		return err_set(e, EBUSY,
		               "account %.*s is still going from group %.*s to %.*s; wait for "
		               "that, or put it back",
		               STR_ARG(a->login), STR_ARG(a->former_group), STR_ARG(present));
	if (!str_eq(present, group))
		a->former_group = present;
	a->group = group;
	return 0;
}
