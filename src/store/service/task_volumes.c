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

static int note_user(void *ctx, struct str key, struct str val)
{
	struct users *all = ctx;
	auto_arena a = ARENA_INIT;
	struct container ct = { 0 };
	struct task t = { 0 };

	if (rec_decode(&a, val, task_fields, &t, NULL) || (task_has_ended(&t) && !t.dormant) ||
	    !t.container.n)
		return 0;
	key = key_make(&a, KEY_CONTAINER, t.account, t.container);
	if (txn_get(all->c->t, &a, key, container_fields, &ct, NULL) != 1)
		return 0;
	if (!container_is_wanted(&ct) || str_eq(ct.node, all->except_node))
		return 0;
	for (const struct mount_point *m = ct.mounts.v; m < ct.mounts.v + ct.mounts.n; m++)
		if (str_is(m->type, "volume") && str_eq(m->name, all->volume)) {
			strs_add(all->c->a, &all->containers, arena_str(all->c->a, ct.id));
			return all->first_only;
		}
	return 0;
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
		txn_scan(c->t, key_prefix(&a, KEY_TASK, s.account, s.id), STR_NONE, note_user,
		         &elsewhere, NULL);
	return mode_is_global(s.spec.mode) || elsewhere.containers.n > 0;
}

int tasks_forget_volume(struct command_env *c, struct str account, struct str volume, struct err *e)
{
	struct users all = { .c = c, .volume = volume };
	struct command_env owner = *c;

	owner.account = account;
	if (txn_scan(c->t, key_prefix(c->a, KEY_TASK, account), STR_NONE, note_user, &all, e) < 0)
		return -1;
	for (size_t i = 0; i < all.containers.n; i++) {
		struct container ct = { 0 };

		if (container_load(&owner, all.containers.v[i], &ct, e) ||
		    task_abandon(&owner, &ct, e))
			return -1;
	}
	return 0;
}
