/* Containers that should run and do not, or not well. Those of a service are left to the service.
 */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/find.h"
#include "codec/rec.h"
#include "model/container/instance.h"
#include "store/view_records.h"
#include "store/volume/places.h"

#include <errno.h>

/* Enough of a record to pass over a container that is well, as nearly all are. */
static const struct field state_fields[] = {
	FIELD(4, container, node, "node", 0),
	FIELD(20, container, want, "want", 0),
	FIELD(40, container, status, "status", 0),
	FIELD(46, container, error, "error", 0),
	FIELD(54, container, health, "health", 0),
	FIELD_OBJ(112, container, crashes, "crashes", 0, crashes_fields),
	FIELD_END,
};

static bool may_be_unwell(const struct container *c, const struct nodes *lost)
{
	if (c->want != WANT_RUNNING)
		return c->error.n;
	return !container_is_running(c) || c->crashes.count || str_is(c->health, "unhealthy") ||
	       FIND_BY(lost, id, c->node);
}

static int lost_report(struct problem_search *s, struct problem p, const struct container *c,
                       const struct node *n, struct err *e)
{
	struct reach reach;

	if (reach_read(object_tree_of(s->t, s->a), c, REACH_ELSEWHERE, &reach, e))
		return -1;
	p.wait = n->shutdown ? WAIT_LONG : WAIT_USUAL;
	if (reach.home_is_down && reach.site->volume.anonymous)
		problem_reportf(s, p,
		                "%s. That volume is anonymous; to start with an empty one, run "
		                "`docker rm -f %.*s`, and create the container again",
		                reach_explain(s->a, &reach).p, STR_ARG(c->name));
	else if (reach.home_is_down)
		problem_reportf(s, p, "%s", reach_explain(s->a, &reach).p);
	else if (c->error.n)
		problem_reportf(s, p, "%.*s; bring node %.*s back", STR_ARG(c->error),
		                STR_ARG(n->name));
	else if (n->shutdown)
		problem_reportf(s, p,
		                "its node is shut down, as for a reboot, and keeps its files; wait "
		                "until node %.*s is back",
		                STR_ARG(n->name));
	else
		problem_reportf(
			s, p,
			"its node is lost; bring node %.*s back, or give the container up with "
			"`docker rm -f %.*s`",
			STR_ARG(n->name), STR_ARG(c->name));
	return 0;
}

/* A start that fails ends the restarts, whatever the policy says. So does the loss of the right to
 * nest, which is recorded as a stop with an error. One that has run until a move or a restore
 * stopped it needs no policy to be missed. */
static bool restart_has_failed(const struct container *c)
{
	struct str policy = c->host.restart_policy.name;

	return c->want == WANT_STOPPED && c->error.n && c->started.ns &&
	       (!c->stopped_by_user || c->nesting) &&
	       (str_is(policy, "always") || str_is(policy, "unless-stopped") ||
	        (c->held_gen && c->start_gen == c->held_gen));
}

static int container_check(struct problem_search *s, const struct container *c,
                           const struct nodes *lost, struct err *e)
{
	struct problem p = { .account = c->account, .kind = STR("container"), .name = c->name };
	const struct node *lost_node = FIND_BY(lost, id, c->node);

	if (restart_has_failed(c))
		problem_reportf(s, p,
		                "it could not be started again: %.*s; mend that and run `docker "
		                "start %.*s`, or remove it",
		                STR_ARG(c->error), STR_ARG(c->name));
	else if (c->want != WANT_RUNNING)
		return 0;
	else if (lost_node)
		return lost_report(s, p, c, lost_node, e);
	else if (c->status == STATUS_RESTARTING && c->error.n)
		problem_reportf(s, p,
		                "it fails to start%s: %.*s; mend that, or end the "
		                "attempts with `docker stop %.*s`",
		                c->error_code == ENOSPC ? "" : " on its new node",
		                STR_ARG(c->error), STR_ARG(c->name));
	else if (container_is_in_crash_loop(c, s->now_ns))
		problem_reportf(
			s, p,
			"it is in a crash loop: it has exited %lld times in a row, last "
			"with status %lld; see `docker logs %.*s` and mend the cause, or end "
			"the loop with `docker stop %.*s`",
			(long long)c->crashes.count, (long long)c->crashes.exit_code,
			STR_ARG(c->name), STR_ARG(c->name));
	else if (c->status == STATUS_RUNNING && str_is(c->health, "unhealthy"))
		problem_reportf(s, p,
		                "its health check fails; see `docker inspect %.*s` for the output, "
		                "and try `docker restart %.*s`",
		                STR_ARG(c->name), STR_ARG(c->name));
	return 0;
}

static int lost_nodes_read(struct problem_search *s, struct nodes *out, struct err *e)
{
	struct nodes all = { 0 };

	if (view_nodes(s->t, s->a, &all, e))
		return -1;
	*out = (struct nodes){ all.v, 0 };
	for (size_t i = 0; i < all.n; i++)
		if (str_is(all.v[i].state, "lost"))
			out->v[out->n++] = all.v[i];
	return 0;
}

/* That command would be refused. */
static void protection_mention(struct problem_search *s, const struct container *c,
                               struct problem *p)
{
	struct instance i = { 0 };

	view_get(s->t, s->a, key_make(s->a, KEY_INSTANCE, c->account, c->id), instance_fields, &i,
	         NULL);
	if (i.protected && str_contains(p->text, "`docker rm -f"))
		p->text = arena_printf(s->lasting,
		                       "%.*s. It is protected, so before that run `triton instance "
		                       "disable-deletion-protection %.*s`",
		                       STR_ARG(p->text), STR_ARG(c->name));
}

int find_container_problems(struct problem_search *s, struct err *e)
{
	auto_records all = view_records(s->t, problem_prefix(s, KEY_CONTAINER), state_fields, e);
	struct container c;
	struct nodes lost = { 0 };
	int rc = lost_nodes_read(s, &lost, e);

	s->a = &all.a;
	while (!rc && RECORDS_NEXT(&all, &c)) {
		size_t before = s->found.n;

		s->work++;
		if (!may_be_unwell(&c, &lost))
			continue;
		c = (struct container){ 0 };
		rc = rec_decode(s->a, all.val, container_fields, &c, e);
		if (!rc && !c.task.id.n)
			rc = container_check(s, &c, &lost, e);
		if (s->found.n > before)
			protection_mention(s, &c, &s->found.v[before]);
	}
	s->a = NULL;
	return all.failed ? -1 : rc;
}
