#include "store/door/door_source.h"

#include "store/cmd.h"

#include <errno.h>

#define KEY_DOOR_SOURCE "m/door-source"

int door_source_set(struct command_env *c, struct str value, struct err *e)
{
	if (!str_is(value, DOOR_SOURCE_PRIVATE) && !str_is(value, DOOR_SOURCE_UPLINK))
		return err_set(e, EINVAL, "door-source is private or uplink, not \"%.*s\"",
		               STR_ARG(str_head(value, 40)));
	return txn_put_raw(c->t, STR(KEY_DOOR_SOURCE), value, e);
}

bool door_source_is_private(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct str value;

	return view_get_raw(t, &a, STR(KEY_DOOR_SOURCE), &value, NULL) == 1 &&
	       str_is(value, DOOR_SOURCE_PRIVATE);
}
