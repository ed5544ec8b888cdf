/* The containers of dormant tasks (model/service/service.h), and what a successor takes over from
 * one. */
#include "store/service/task.h"

#include "base/find.h"
#include "store/node/worker.h"

#include <errno.h>

static bool is_anonymous(const struct mount_point *m)
{
	return str_is(m->type, "volume") && !m->name.n;
}

/* Since it is retired from the start, no limit and no bill ever counts it. */
void reservation_prepare(struct container *ct)
{
	size_t kept = 0;

	ct->task.dormant = ct->task.retired = true;
	for (size_t i = 0; i < ct->mounts.n; i++)
		if (!is_anonymous(&ct->mounts.v[i]))
			ct->mounts.v[kept++] = ct->mounts.v[i];
	ct->mounts.n = kept;
}

int reservation_finish(struct command_env *c, struct task *t, struct container *ct, struct err *e)
{
	t->dormant = true;
	t->state = TASK_SHUTDOWN;
	t->changed.ns = c->now_ns;
	return worker_hosts(c, ct->node, ct->account, e) ?: task_retire(c, t, ct, e);
}

int dormant_volumes_inherit(struct command_env *c, const struct task *dormant,
                            struct container *heir, struct err *e)
{
	struct container ct = { 0 };

	if (container_load(c, dormant->container, &ct, e))
		return -1;
	for (struct mount_point *m = heir->mounts.v; m < heir->mounts.v + heir->mounts.n; m++) {
		const struct mount_point *had = FIND_BY(&ct.mounts, destination, m->destination);

		if (is_anonymous(m) && had && had->anonymous) {
			m->name = had->name;
			m->anonymous = true;
		}
	}
	return 0;
}

int dormant_release(struct command_env *c, struct task *t, bool forget, struct err *e)
{
	struct container ct = { 0 };

	t->dormant = false;
	if (forget)
		t->goal = GOAL_REMOVE;
	if (task_save_and_wake(c, t, e) || container_load(c, t->container, &ct, e))
		return -1;
	ct.task.dormant = false;
	return container_save(c, &ct, e);
}

int dormant_refuse_removal(const struct container *ct, struct err *e)
{
	struct str service = pairs_value(&ct->config.labels, LABEL_SERVICE_NAME);

	if (!ct->task.dormant)
		return 0;
	return err_set(e, EBUSY,
	               "cannot remove container \"/%.*s\": it keeps the volumes of a service that "
	               "sleeps or waits for its next run; use `docker service rm %.*s`",
	               STR_ARG(ct->name), STR_ARG(service));
}
