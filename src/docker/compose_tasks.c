#include "docker/compose_tasks.h"

#include "api/container/sizes.h"
#include "api/service/compose_view.h"
#include "base/find.h"
#include "docker/compose_events.h"

#include <errno.h>
#include <signal.h>

int compose_task_show(struct req *r, struct view_txn *t, struct container *c, struct err *e)
{
	struct compose_replicas all = { 0 };

	if (c->task.id.n && client_is_compose(r) && compose_replicas_read(r, t, &all, e))
		return -1;
	compose_replica_show(&r->arena, &all, c);
	return 0;
}

/* NULL for any other container. It does not matter by which name or id it was asked for. */
static const struct compose_replica *replica_meant(struct req *r, const struct container *c)
{
	struct compose_replicas all = { 0 };
	auto_view t = { 0 };
	struct err ignored;

	if (!c->task.id.n || api_view(r, &t, &ignored) ||
	    compose_replicas_read(r, &t, &all, &ignored))
		return NULL;
	return FIND_BY(&all, container, c->id);
}

int compose_task_refuse_stop(struct req *r, const struct container *c, struct err *e)
{
	const struct compose_replica *it = replica_meant(r, c);

	/* What has ended or is on a lost node may be cleared away, but not by `compose down`. */
	if (!it || (!client_is_compose(r) && (it->ended || api_node_is_lost(r, c->node))))
		return 0;
	return err_set(e, EBUSY,
	               "`triton deploy` already runs this as service %.*s; deploy again to change "
	               "it, stop it with `docker service scale %.*s=0`, or take the project down "
	               "with `docker stack rm %.*s`",
	               STR_ARG(it->service), STR_ARG(it->service), STR_ARG(it->project));
}

int compose_task_refuse_kill(struct req *r, const struct container *c, int64_t signal,
                             struct err *e)
{
	int stop = c->config.stop_signal.n ? signal_parse(c->config.stop_signal, NULL) : SIGTERM;

	return signal == SIGKILL || signal == stop ? compose_task_refuse_stop(r, c, e) : 0;
}

int compose_task_refuse_start(struct req *r, const struct container *c, struct err *e)
{
	const struct compose_replica *it = replica_meant(r, c);

	if (!it || !it->ended)
		return 0;
	return err_set(e, EBUSY,
	               "%.*s has ended; run it again with `docker service update --force %.*s`",
	               STR_ARG(it->key), STR_ARG(it->service));
}

bool compose_task_is_done(struct req *r, const struct container *c)
{
	const struct compose_replica *it = replica_meant(r, c);

	return it && it->ended && !c->exit_code && client_is_compose(r);
}
