#include "admin/project/operations.h"

#include "admin/project/projects.h"
#include "api/auth/access.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/operations.h"
#include "api/project/projects.h"
#include "base/clock.h"
#include "deploy/spec.h"
#include "model/volume/binds.h"
#include "store/gate/project.h"
#include "store/project/read.h"

#include <errno.h>

#define WATCH_MS 1000

/* --- the hand-over --- */

struct operation_author operation_author_of(struct req *r)
{
	const struct principal *p = who(r);
	struct strs roles = { 0 };

	for (size_t i = 0; i < p->roles.n; i++)
		strs_add(&r->arena, &roles, p->roles.v[i].name);
	return (struct operation_author){
		.login = p->user.n    ? p->user
		         : p->actor.n ? p->actor
		                      : p->login,
		.user_id = p->user_id,
		.key = p->key,
		.roles = strs_join(&r->arena, &roles, ','),
		.actor = p->actor,
		.address = str_of(r->conn->peer),
	};
}

static int volumes_validate(const struct strs *volumes, struct err *e)
{
	for (size_t i = 0; i < volumes->n; i++)
		if (volume_name_check(volumes->v[i], e))
			return -1;
	return 0;
}

static int request_validate(struct req *r, const struct operation_begin *q, struct err *e)
{
	const struct operation_request *it = &q->request;
	int64_t kind = operation_kind_named(q->kind);
	bool needs_label =
		kind == OPERATION_SNAPSHOT || (kind != OPERATION_REMOVE && it->volumes.n);
	struct str label = it->copy.of.project.n ? it->copy.of.snapshot : it->deploy.snapshot;

	if (volumes_validate(&it->volumes, e) || volumes_validate(&it->restore.volumes, e))
		return -1;
	if (needs_label && !str_is_name(label, 1, 128))
		return err_set(e, EINVAL, "the snapshots of an operation need a label");
	if (it->untouched.n > OPERATION_SERVICES_MAX || it->checkouts.n > OPERATION_SERVICES_MAX)
		return err_set(e, EINVAL,
		               "a project has at most %d services, and as many writable binds",
		               OPERATION_SERVICES_MAX);
	if ((it->copy.of.project.n && kind != OPERATION_DEPLOY) || it->deploy.release < 0 ||
	    (kind == OPERATION_DEPLOY && it->deploy.release) ||
	    (kind == OPERATION_RESTORE && !it->deploy.release))
		return err_set(
			e, EINVAL,
			"only a deploy makes a copy, and only a rollback or a restore returns "
			"to a release");
	if (kind == OPERATION_SNAPSHOT || kind == OPERATION_REMOVE || kind == OPERATION_FAILOVER ||
	    !kind)
		return 0;
	return release_validate(json_parse(&r->arena, it->deploy.goal.json, NULL),
	                        arena_cstr(&r->arena, q->project), e);
}

/* The phase "verifying" asks about each spec. */
static int rights_check(struct req *r, const struct operation_begin *q, struct err *e)
{
	auto_view t = { 0 };
	struct judge j;

	if (!who(r)->user.n)
		return 0;
	if (operation_kind_named(q->kind) == OPERATION_RESTORE ||
	    operation_kind_named(q->kind) == OPERATION_FAILOVER)
		return api_authorize(r, NULL, &(struct policy_resource){ 0 }, e);
	if (operation_kind_named(q->kind) != OPERATION_REMOVE)
		return 0;
	if (api_view(r, &t, e))
		return -1;
	j = api_judge(r, &t, &r->arena);
	return judge_project_removal(&j, q->project, e);
}

int admin_operation_begin(struct req *r, struct err *e)
{
	struct operation_begin q = { 0 };
	struct operation op = { 0 };
	struct str body;

	if (req_body(r, OPERATION_REQUEST_MAX, &body, e) ||
	    json_decode(&r->arena, body, operation_begin_fields, &q, e) ||
	    admin_project_named(r, &q.project, e) || request_validate(r, &q, e) ||
	    rights_check(r, &q, e))
		return -1;
	q.author = operation_author_of(r);
	if (api_command(r, CMD_OPERATION_BEGIN, operation_begin_fields, &q, operation_head_fields,
	                &op, e))
		return -1;
	operation_drive(&op);
	return reply_text(r, 201, "application/json",
	                  json_format(&r->arena, "{'number':%lld}\n", (long long)op.number), e);
}

/* --- following one --- */

static int number_read(struct req *r, int64_t *number, struct err *e)
{
	*number = 0;
	if (str_is(req_var(r, "number"), "last") ||
	    (str_to_i64(req_var(r, "number"), number) && *number > 0))
		return 0;
	return err_set(e, EINVAL, "operations have numbers, which count from 1");
}

/* Returns 1, 0 if it still has the version `after`, or -1. */
static int show_if_later(struct req *r, struct str project, int64_t number, int64_t after,
                         struct str *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct operation op;
	int64_t first;

	if (req_query_i64(r, "first", 0, &first, e) || api_view(r, &t, e) ||
	    operation_get(object_tree_of(&t, &a), who(r)->login, project, number, operation_fields,
	                  &op, e) < 0)
		return -1;
	if (!op.number)
		return err_set(e, ENOENT, "%.*s has %s; see `triton project list`",
		               STR_ARG(project),
		               number ? "no such operation any more" : "had no operation");
	if (op.version == after)
		return 0;
	*out = operation_describe(r, &t, &op, first);
	return 1;
}

int admin_operation_show(struct req *r, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + WATCH_MS, number, after;
	struct str project, text;
	int rc;

	if (admin_project_named(r, &project, e) || number_read(r, &number, e) ||
	    req_query_i64(r, "after", 0, &after, e))
		return -1;
	for (;;) {
		int64_t seen = view_newest(api_of(r)->view);

		rc = show_if_later(r, project, number, clock_mono_ms() < until_ms ? after : 0,
		                   &text, e);
		if (rc)
			return rc < 0 ? -1 : reply_text(r, 200, "application/json", text, e);
		if (api_wait(r, seen, e))
			return -1;
	}
}

int admin_operation_mark(struct req *r, struct err *e)
{
	struct operation_mark q = { 0 };

	return number_read(r, &q.number, e)
	               ?: admin_project_pass(r, CMD_OPERATION_MARK, operation_mark_fields, &q,
	                                     &q.project, e);
}
