/* Who is calling when the driver of an operation does: the author of that operation. Only this
 * process can reach the listener, so the header that names the operation is believed. */
#include "docker/docker.h"

#include "api/auth/access.h"
#include "api/object/blobs.h"
#include "api/project/operations.h"
#include "codec/hex.h"
#include "codec/rec.h"
#include "store/project/read.h"

#include <errno.h>
#include <stdio.h>

/* Also of an account that has been disabled meanwhile. */
static int by_account(struct req *r, struct view_txn *t, struct str login, struct principal *p,
                      struct err *e)
{
	struct account *account = arena_new(&r->arena, struct account);
	int found = view_get(t, &r->arena, key_make(&r->arena, KEY_ACCOUNT, login), account_fields,
	                     account, e);

	*p = (struct principal){ account->login, .operator_ = account->operator_,
		                 .account = account };
	return found ? found < 0 ? -1 : 0 : err_set(e, EACCES, "the account was removed");
}

static int by_author(struct req *r, struct view_txn *t, const struct operation *op,
                     struct principal *p, struct err *e)
{
	const struct operation_author *author = &op->author;
	struct credential c = credential_of(&(struct principal){ .login = op->account,
	                                                         .actor = author->actor,
	                                                         .key = author->key,
	                                                         .user_id = author->user_id });

	c.roles = author->roles;
	snprintf(r->conn->peer, sizeof r->conn->peer, "%.*s", STR_ARG(author->address));
	if (api_authenticate(t, &r->arena, &c, p, e) == 0 && str_eq(p->user_id, author->user_id))
		return 0;
	p->user = author->user_id.n ? author->login : STR_NONE; /* for the audit log */
	p->actor = author->actor;
	return err_set(e, EACCES, "%.*s has lost the access with which it began the operation",
	               STR_ARG(author->login));
}

static int by_header(struct req *r, struct principal *p, struct err *e)
{
	struct str rest = req_header(r, OPERATION_HEADER), account, number;
	struct operation_fence fence = { 0 };
	auto_view t = { 0 };
	struct operation op;

	if (!str_next(&rest, '/', &account) || !str_next(&rest, '/', &fence.project) ||
	    !str_next(&rest, '/', &number) || !str_to_i64(number, &fence.number) ||
	    !str_to_i64(rest, &fence.term))
		return err_set(e, EINVAL, "the request names no operation");
	if (api_view(r, &t, e) ||
	    operation_get(object_tree_of(&t, &r->arena), account, fence.project, fence.number,
	                  operation_head_fields, &op, e) < 0 ||
	    operation_check_fence(&op, &fence, e) || by_account(r, &t, op.account, p, e))
		return -1;
	if (p->account->suspended)
		return err_set(e, EAGAIN, "account %.*s is suspended", STR_ARG(account));
	if (!op.progress.as_account && by_author(r, &t, &op, p, e))
		return -1;
	p->operation.project = op.project;
	p->operation.number = op.number;
	p->operation.term = op.term;
	p->operation.as_account = op.progress.as_account;
	return 0;
}

static int by_caller(struct req *r, struct str header, struct principal *p, struct err *e)
{
	struct operation op = { 0 };
	auto_view t = { 0 };
	struct str record;

	if (!hex_decode(&r->arena, header, &record))
		return err_set(e, EINVAL, "the request names no caller");
	return rec_decode(&r->arena, record, operation_head_fields, &op, e)
	               ?: api_view(r, &t, e) ?: by_author(r, &t, &op, p, e);
}

int authorize_operation(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);
	struct str caller = req_header(r, CALLER_HEADER);

	r->principal = p;
	if (r->endpoint && r->endpoint->flags & ADMIN)
		return err_set(e, EPERM, "an operation has no operator's routes");
	if (api_fresh(api_of(r), &r->arena, e) ||
	    (caller.n ? by_caller(r, caller, p, e) : by_header(r, p, e)) ||
	    req_owner(r, p->operator_ ? STR_NONE : p->login, e))
		return -1;
	return docker_authorize_user(r, e);
}
