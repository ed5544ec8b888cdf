#include "api/project/operations.h"

#include "api/auth/access.h"
#include "api/object/blobs.h"
#include "store/project/read.h"

#include <errno.h>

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

int project_check_writer(struct req *r, struct str project, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };

	if (!who(r)->operation.number)
		return 0;
	return api_view(r, &t, e) ?: driver_check(r, object_tree_of(&t, &a), project, e);
}
