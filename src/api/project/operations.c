#include "api/project/operations.h"

#include "api/auth/access.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "store/project/read.h"

#include <errno.h>

#define LATE_CLIENT_NS (7 * NS_PER_DAY) /* for which a laptop may sleep in its deploy */

static bool may_read_logs(struct req *r)
{
	const struct policy_resource all = {
		.path = arena_printf(&r->arena, "/%.*s/services", STR_ARG(who(r)->login)),
	};

	return api_authorize(r, "getservicelogs", &all, &(struct err){ 0 }) == 0;
}

struct str operation_describe(struct req *r, struct view_txn *t, const struct operation *op,
                              int64_t first)
{
	const struct node *driver =
		node_seen(r, t, &(struct nodes_seen){ 0 }, arena_str(&r->arena, op->node));

	return operation_json(&r->arena, op,
	                      (struct operation_view){ driver ? driver->name : STR(""), first,
	                                               may_read_logs(r) });
}

static int driver_check(struct req *r, struct object_tree state, struct str project, struct err *e)
{
	const struct principal *p = who(r);
	const struct operation_fence fence = { p->operation.project, p->operation.number,
		                               p->operation.term };
	struct operation op;

	if (p->operation.as_account && !str_eq(project, fence.project))
		return err_set(e, EPERM, "without its author, an operation changes only %.*s",
		               STR_ARG(fence.project));
	if (operation_get(state, p->login, fence.project, fence.number, operation_head_fields, &op,
	                  e) < 0)
		return -1;
	return operation_check_fence(&op, &fence, e);
}

/* That client names no holder when it sends a spec or files. But unlike docker and its libraries,
 * it names no version of the API and no user agent either. */
static bool may_be_deploy_client(struct req *r)
{
	return !r->api_major && !req_header(r, "User-Agent").n &&
	       (!str_contains(r->head.path, "/binds/") || req_query_bool(r, "lazy"));
}

int project_check_writer(struct req *r, struct str project, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct object_tree state = object_tree_of(&t, &a);
	struct project_record p;

	if (!who(r)->operation.number && (!project.n || !may_be_deploy_client(r)))
		return 0;
	if (api_view(r, &t, e))
		return -1;
	if (who(r)->operation.number)
		return driver_check(r, state, project, e);
	if (project_get(state, who(r)->login, project, &p, e) < 0)
		return -1;
	if (agreed_now_ns() - p.superseded.ns > LATE_CLIENT_NS ||
	    (!p.operation && project_lock_holds(&p, agreed_now_ns())))
		return 0;
	return err_set(e, EBUSY,
	               "another deploy has taken over %.*s; a request that is no part of an "
	               "interrupted deploy must have a User-Agent",
	               STR_ARG(project));
}
