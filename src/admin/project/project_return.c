/* GET and POST /triton/v1/projects/{project}/return: the plan of a rollback or a restore, and its
 * hand-over. The command's own code makes both, over a connection to this very process on which it
 * has the caller's rights. */
#include "admin/client_code.h"
#include "admin/project/operations.h"
#include "admin/project/projects.h"
#include "api/handler.h"
#include "api/project/operations.h"
#include "codec/hex.h"
#include "codec/rec.h"

#include <errno.h>

const struct client_code *client_code;

static const struct field fields[] = {
	FIELD(0, served_return, plan, "plan", FIELD_REQUIRED),
	FIELD(0, served_return, number, "number", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static int dial(void *request, int port, struct err *e)
{
	(void)port;
	return operation_connect(who(request)->login, e);
}

static const char *given(struct req *r, const char *name)
{
	return req_query(r, name).n ? arena_cstr(&r->arena, req_query(r, name)) : NULL;
}

int admin_project_return(struct req *r, struct err *e)
{
	struct arena *a = &r->arena;
	const struct operation caller = { who(r)->login, .author = operation_author_of(r) };
	struct served_return shown = { 0 };
	struct served_return q = {
		a,
		{ .host = STR("node"), .dial = dial, .dial_ctx = r },
		arena_printf(a, CALLER_HEADER ": %s\r\n",
		             hex_encode(a, rec_encode_arena(a, operation_head_fields, &caller)).p),
		arena_cstr(a, who(r)->login),
		.snapshot = given(r, "snapshot"),
		.release = given(r, "release"),
	};
	struct str project;

	if (!client_code)
		return err_set(e, ENOTSUP, "this program has no commands");
	if (admin_project_named(r, &project, e) ||
	    (r->endpoint->method == POST && req_json(r, fields, &shown, e)))
		return -1;
	if (r->endpoint->method == POST && !shown.plan.n)
		return err_set(e, EINVAL, "the plan is empty; send the one that GET returns");
	q.project = arena_cstr(a, project);
	q.agreed = shown.plan;
	return client_code->project_return(&q, e) ?: reply(r, q.number ? 201 : 200, fields, &q, e);
}
