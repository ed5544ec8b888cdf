#include "node/ended_tasks.h"

#include "base/log.h"
#include "model/keys.h"

#include <errno.h>

static bool has_disk_limit(struct view_txn *t, struct str login)
{
	struct account account = { 0 };
	auto_arena a = ARENA_INIT;

	return view_get(t, &a, key_make(&a, KEY_ACCOUNT, login), account_fields, &account, NULL) ==
	               1 &&
	       account.limits.disk;
}

void ended_task_sweep(struct node_role *n, struct view_txn *t, struct str account, struct str id)
{
	struct container c = { 0 };
	auto_arena a = ARENA_INIT;
	struct err e;

	if (has_disk_limit(t, account) &&
	    view_get(t, &a, key_make(&a, KEY_CONTAINER, account, id), container_size_fields, &c,
	             NULL) == 1 &&
	    c.task.retired && runtime_layer_remove(&n->rt, id, &e))
		log_failed("the files of an ended task could not be removed", &e, L("id", id));
}

int ended_task_check_files(struct view_txn *t, const struct container *c, struct err *e)
{
	if (!c->task.retired || !has_disk_limit(t, c->account))
		return 0;
	return err_set(
		e, EBUSY,
		"container %.*s is an ended task, and keeps no files because its account has "
		"a disk limit; write what you need later to a volume",
		STR_ARG(c->name));
}
