#include "store/account/account_limits.h"

#include "sched/limits.h"
#include "store/account/disk_holdings.h"
#include "store/books.h"
#include "store/volume/places.h"

#include <sys/param.h>

int account_limits_check(struct command_env *c, struct str login, const struct limits *before,
                         struct err *e)
{
	struct limits was = *before, after;
	struct account a = { 0 };

	if (account_get(c, login, &a, e) < 0 || books_read(c->t, login, &after, e))
		return -1;
	if (a.limits.disk && after.disk > was.disk) {
		int64_t files = disk_held_read(command_state(c), login, STR_NONE).on_nodes;

		after.disk = MIN(after.disk, INT64_MAX - files) + files;
	}
	return limits_check(&a, &was, &after, e);
}

int account_check_disk_room(struct command_env *c, struct err *e)
{
	struct disk_held held = disk_held_read(command_state(c), c->account, STR_NONE);
	struct limits with_more = { .disk = held.on_nodes + held.in_books + 1 };
	struct account a = { 0 };

	if (account_get(c, c->account, &a, e) < 0)
		return -1;
	return limits_check(&a, &(struct limits){ 0 }, &with_more, e);
}
