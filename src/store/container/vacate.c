#include "store/container/vacate.h"

#include "store/service/task.h"
#include "store/volume/migration.h"

#include <errno.h>

static int check_last_attempt(struct command_env *c, const struct container *ct,
                              const struct node *from, struct err *e)
{
	auto_scan s =
		scan_all(c, key_prefix(c->a, KEY_MIGRATION, ct->account), migration_fields, e);
	struct migration m;

	while (SCAN_NEXT(&s, &m)) {
		if (!pairs_get(&m.containers, ct->id))
			continue;
		if (migration_is_pending(&m))
			return err_set(e, EALREADY, "container %.*s is being moved",
			               STR_ARG(ct->name));
		if (m.vacates && migration_has_just_failed(&m, from->shutdown, c->now_ns))
			return err_set(e, EAGAIN, "the move of container %.*s has just failed",
			               STR_ARG(ct->name));
	}
	return s.rc;
}

/* A drained node goes on serving its shared volumes. One that shuts down does not, so they move
 * along. */
int container_vacate(struct command_env *c, const struct container *ct, const struct node *from,
                     struct err *e)
{
	const struct migration_begin q = { .container = ct->id,
		                           .automatic = true,
		                           .vacates = true,
		                           .leaves_volumes = !from->shutdown };

	return check_last_attempt(c, ct, from, e)
	               ?: command_nest(c, CMD_MIGRATION_BEGIN, migration_begin_fields, &q, NULL, e);
}

int vacating_abort(struct command_env *c, struct str node, struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_MIGRATION "/"), migration_fields, e);
	struct command_env owner = *c;
	struct migration m;

	while (SCAN_NEXT(&s, &m)) {
		struct migration_step q = { .id = m.id,
			                    .action = STR("abort"),
			                    .error = STR(
						    "its node's shutdown could not wait for it") };

		owner.account = m.account;
		if (m.vacates && migration_is_pending(&m) && !m.switched &&
		    str_eq(m.source, node) &&
		    cmd_migration_action(&owner, &q, &(struct str){ 0 }, e))
			return -1;
	}
	return s.rc;
}
