/* When services are spread (sched/rebalance.c), in the leader's transaction. */
#include "store/service/task.h"

#include "model/container/reach.h"
#include "model/keys.h"
#include "model/node/failover.h"
#include "sched/rollout.h"
#include "store/record.h"

#include <errno.h>

/* A drain gives up anonymous volumes and the node's paths, but nobody has asked for this move. */
static bool has_local_data(const struct container *ct)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if ((str_is(m->type, "volume") || str_is(m->type, "bind")) &&
		    !mount_is_shared(m, m->driver))
			return true;
	return !container_moves(ct);
}

static int trial(void *c, const struct rollout *r, const struct task *t, struct str *node,
                 struct err *e)
{
	struct container ct = { 0 };

	if (container_load(c, t->container, &ct, e))
		return -1;
	return has_local_data(&ct) ? 0 : task_replacement_node(c, r, t, node, e);
}

static struct str setting(struct command_env *c)
{
	struct str val = STR_NONE;

	return txn_get_raw(c->t, STR(KEY_REBALANCE), &val, NULL) == 1 ? val : STR_NONE;
}

int service_rebalance(struct command_env *c, struct rollout *r, struct err *e)
{
	int64_t opened_ns;

	return str_to_i64(setting(c), &opened_ns) ? rebalance_plan(c->a, r, opened_ns, trial, c, e)
	                                          : 0;
}

/* The scheduler gives every service a step after a change of a node. */
int rebalance_node_opened(struct command_env *c, struct err *e)
{
	struct strs services;

	if (txn_keys(c->t, c->a, STR(KEY_SERVICE "/"), 1, &services, e))
		return -1;
	if (!services.n || str_is(setting(c), "off"))
		return 0;
	return number_put(c, STR(KEY_REBALANCE), c->now_ns, e);
}

/* Turning it on makes up for the nodes that have returned meanwhile. */
int rebalance_set(struct command_env *c, struct str value, struct err *e)
{
	struct strs services;

	if (!str_is(value, "on") && !str_is(value, "off"))
		return err_set(e, EINVAL, "rebalance is on or off, not \"%.*s\"",
		               STR_ARG(str_head(value, 40)));
	if (str_is(value, "off"))
		return txn_put_raw(c->t, STR(KEY_REBALANCE), value, e);
	if (txn_del(c->t, STR(KEY_REBALANCE), e) || rebalance_node_opened(c, e) ||
	    txn_keys(c->t, c->a, STR(KEY_SERVICE "/"), SIZE_MAX, &services, e))
		return -1;
	for (size_t i = 0; i < services.n; i++) {
		struct str account, id;

		str_cut(str_drop(services.v[i], sizeof KEY_SERVICE), '/', &account, &id);
		if (service_due(c, account, id, c->now_ns, e))
			return -1;
	}
	return 0;
}
