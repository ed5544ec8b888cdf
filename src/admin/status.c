/* GET /triton/v1/status: the replicated state's view of the data center, checked against what each
 * node reports now. With ?local=1 no other node is asked, so a dead one causes no delay.
 * GET /triton/v1/problems has only the problems and the losses, and is for every account.
 * So is GET /triton/v1/barrier. */
#include "admin/admin.h"

#include "api/barrier/barrier.h"
#include "api/handler.h"
#include "api/problem/list.h"
#include "api/problem/losses.h"
#include "api/problem/problems.h"
#include "api/volume/drbd_volumes.h"
#include "base/clock.h"
#include "model/container/sizing.h"
#include "model/node/failover.h"
#include "store/backup/restored.h"
#include "store/sealed.h"

#include <errno.h>

/* A subset of container_fields. */
static const struct field counted_fields[] = {
	FIELD(4, container, node, "node", 0),
	FIELD_OBJ(12, container, resources, "resources", 0, resources_fields),
	FIELD_OBJ(75, container, booking, "booking", 0, booking_fields),
	FIELD(40, container, status, "status", 0),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END,
};

static void count_containers(struct node_status *node, const struct containers *all)
{
	for (const struct container *c = all->v; c < all->v + all->n; c++) {
		if (!str_eq(c->node, node->id))
			continue;
		node->containers++;
		node->running += container_is_running(c);
		if (c->task.retired || c->booking.released)
			continue;
		if (c->booking.overcommits) {
			node->memory_given += sizing_reservation(c);
			continue;
		}
		node->memory_given += c->resources.memory;
		if (c->resources.cpu_period_us)
			node->cpu_given_nano += c->resources.cpu_shares * 1000000000 / 1024;
	}
}

/* Two keys of the JSON repeat parts of the list: `service_problems`, and the nodes' `warnings`. */
static void copy_problems(struct arena *a, struct status *s)
{
	for (const struct problem *p = s->problems.v; p < s->problems.v + s->problems.n; p++) {
		if (str_is(p->type, "service") && str_is(p->kind, "service"))
			ARENA_APPEND(a, &s->services, *p);
		for (size_t i = 0; str_is(p->type, "clock") && i < s->nodes.n; i++)
			if (str_eq(s->nodes.v[i].name, p->name))
				strs_add(a, &s->nodes.v[i].warnings, p->text);
	}
}

int admin_problems(struct req *r, struct err *e)
{
	struct problem_list out = { .datacenter = api_of(r)->datacenter,
		                    .account = who(r)->login,
		                    .operator_ = who(r)->operator_ };
	const struct loss_query q = { .own = req_query_bool(r, "own") };

	if (q.own ? problems_read_own(r, &out.problems, e)
	          : problems_read(r, NULL, &out.problems, e))
		return -1;
	if (losses_read(r, q, &out.losses, e))
		return -1;
	return reply(r, 200, problem_list_fields, &out, e);
}

int admin_barrier(struct req *r, struct err *e)
{
	struct barrier out = { 0 };
	int64_t timeout_ms;

	if (req_query_i64(r, "timeout_ms", BARRIER_DEFAULT_S * INT64_C(1000), &timeout_ms, e))
		return -1;
	if (timeout_ms < 1 || timeout_ms > BARRIER_MAX_S * INT64_C(1000))
		return err_set(e, EINVAL, "timeout_ms must be from 1 to %d000", BARRIER_MAX_S);
	return barrier_wait(r, timeout_ms, &out, e) ? -1 : reply(r, 200, barrier_fields, &out, e);
}

int admin_status(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct api *api = api_of(r);
	struct status s = {
		.datacenter = api->datacenter,
		.docker = api->docker_endpoint,
		.uptime_s = (clock_mono_ns() - api->start_ns) / NS_PER_SECOND,
		.quorum = !who(r)->stale,
	};
	struct containers all = { 0 };
	struct cluster cluster = { 0 };
	struct authority authority;
	struct err problem = { 0 };

	if (status_survey(r, req_query_bool(r, "local") ? ASK_THIS_NODE : ASK_ALL_NODES, &s, e) ||
	    problems_read(r, &s, &s.problems, e) ||
	    losses_read(r, (struct loss_query){ 0 }, &s.losses, e) || api_view(r, &t, e) ||
	    view_list(&t, &r->arena, STR(KEY_CONTAINER "/"), counted_fields, sizeof *all.v, &all,
	              e))
		return -1;
	for (size_t i = 0; i < s.nodes.n; i++)
		count_containers(&s.nodes.v[i], &all);
	if (restored_count(&t, &s, e) || services_down_read(&t, &r->arena, &s, e) ||
	    drbd_volume_census_take(&t, &s.mirrors, e) ||
	    authority_read(&t, &r->arena, &authority, e) ||
	    view_cluster(&t, &r->arena, &cluster, e) < 0)
		return -1;
	s.accounts = (int64_t)view_count(&t, STR(KEY_ACCOUNT "/"));
	s.rotating = authority.unfinished;
	s.records = cluster.records;
	s.on_partition = on_partition_default(&cluster);
	view_end(&t);
	copy_problems(&r->arena, &s);
	if (api_role_call(r, api->state, OP_STATE_STATUS, NULL, NULL, state_status_fields, &s.state,
	                  SURVEY_WAIT_MS, &problem))
		s.problem = str_of(problem.msg);
	else if (s.state.removed)
		s.problem = STR(NODE_REMOVED);
	else if (!s.quorum)
		s.problem = STR("this node has no contact with a majority of the voters");
	for (size_t i = 0; i < s.nodes.n && !s.problem.n; i++)
		if (str_eq(s.nodes.v[i].id, api->node_id))
			s.problem = s.nodes.v[i].problem;
	return reply(r, 200, status_fields, &s, e);
}
