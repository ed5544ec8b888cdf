#include "node/service/ended_tasks.h"

#include "base/log.h"
#include "model/keys.h"
#include "node/volume/disk_holders.h"

#include <errno.h>
#include <unistd.h>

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

	if ((has_disk_limit(t, account) || disk_holder_pays(account)) &&
	    view_get(t, &a, key_make(&a, KEY_CONTAINER, account, id), container_size_fields, &c,
	             NULL) == 1 &&
	    c.task.retired && runtime_layer_remove(&n->rt, account, id, &e))
		log_failed("the files of an ended task could not be removed", &e, L("id", id));
}

static bool has_lost_files(const struct node_role *n, const struct container *c)
{
	auto_arena a = ARENA_INIT;

	return c->started.ns &&
	       faccessat(n->rt.data, key_make(&a, "fs/containers", c->id).p, F_OK, 0);
}

int ended_task_check_files(const struct node_role *n, struct view_txn *t, const struct container *c,
                           struct err *e)
{
	bool limited = c->task.retired && has_disk_limit(t, c->account);

	if (!c->task.retired || (!limited && !has_lost_files(n, c)))
		return 0;
	return err_set(e, EBUSY,
	               "container %.*s is an ended task, and keeps no files because %s; "
	               "write what you need later to a volume",
	               STR_ARG(c->name),
	               limited ? "its account has a disk limit" : "its node needed the room");
}
