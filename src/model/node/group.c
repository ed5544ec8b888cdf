#include "model/node/group.h"

#include <errno.h>

#define GROUP_NAME_MAX 32

const struct field group_change_fields[] = {
	FIELD(1, group_change, id, "id", 0),
	FIELD(2, group_change, group, "group", 0),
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
