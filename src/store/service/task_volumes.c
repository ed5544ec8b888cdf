/* What becomes of tasks when their volume changes its home or is lost. */
#include "store/service/volumes.h"

#include "codec/rec.h"
#include "model/container/reach.h"
#include "store/service/task.h"

struct users {
	struct command_env *c;
	struct str volume;
	struct str except_node;
	bool first_only;
	struct strs containers; /* ids */
};

static bool mounts_volume(const struct container *ct, struct str volume)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if (str_is(m->type, "volume") && str_eq(m->name, volume))
			return true;
	return false;
}

/* Looks through the tasks with the prefix. */
static int users_find(struct users *all, struct str prefix, struct err *e)
{
	auto_scan s = scan_readable(all->c, prefix, task_fields, e);
	struct task t;

	while (!(all->first_only && all->containers.n) && SCAN_NEXT(&s, &t)) {
		struct container ct = { 0 };
		struct str key;

		if ((task_has_ended(&t) && !t.dormant) || !t.container.n)
			continue;
		key = key_make(&s.scratch, KEY_CONTAINER, t.account, t.container);
		if (txn_get(all->c->t, &s.scratch, key, container_fields, &ct, NULL) == 1 &&
		    container_is_wanted(&ct) && !str_eq(ct.node, all->except_node) &&
		    mounts_volume(&ct, all->volume))
			strs_add(all->c->a, &all->containers, arena_str(all->c->a, ct.id));
	}
	return s.rc;
}

bool task_stays_behind(struct command_env *c, const struct container *ct, struct str volume)
{
	struct users elsewhere = {
		.c = c, .volume = volume, .except_node = ct->node, .first_only = true
	};
	struct service s = { 0 };
	auto_arena a = ARENA_INIT;

	if (!task_is_active(ct) || reach_on(ct, NULL, REACH_ELSEWHERE).cost > REACH_SERVED)
		return false;
	txn_get(c->t, &a, service_key(&a, ct->account, ct->task.service), service_fields, &s, NULL);
	if (s.spec.max_per_node)
		users_find(&elsewhere, key_prefix(&a, KEY_TASK, s.account, s.id), NULL);
	return mode_is_global(s.spec.mode) || elsewhere.containers.n > 0;
}

int tasks_forget_volume(struct command_env *c, struct str account, struct str volume, struct err *e)
{
	struct users all = { .c = c, .volume = volume };
	struct command_env owner = *c;

	owner.account = account;
	if (users_find(&all, key_prefix(c->a, KEY_TASK, account), e))
		return -1;
	for (size_t i = 0; i < all.containers.n; i++) {
		struct container ct = { 0 };

		if (container_load(&owner, all.containers.v[i], &ct, e) ||
		    task_abandon(&owner, &ct, e))
			return -1;
	}
	return 0;
}
