/* Dispatch and errors. The tree has no fixed routes, so one endpoint takes every path. */
#include "manta/manta.h"

#include "codec/json_format.h"
#include "manta/s3/s3.h"

#include <errno.h>

/* The first row of a status also names other errors with that status. */
static const struct {
	int error, status;
	const char *code;
} errors[] = {
	{ EBADMSG, 400, "BadRequest" },
	{ EINVAL, 400, "InvalidArgument" },
	{ ENAMETOOLONG, 400, "InvalidResource" },
	{ ECHRNG, 400, "InvalidDurabilityLevel" },
	{ EBADRQC, 400, "InvalidUpdate" },
	{ EILSEQ, 400, "ContentMD5Mismatch" },
	{ ENOTDIR, 400, "ParentNotDirectory" },
	{ EISDIR, 400, "OperationNotAllowedOnDirectory" },
	{ EROFS, 400, "OperationNotAllowedOnRootDirectory" },
	{ ENOTEMPTY, 400, "DirectoryNotEmpty" },
	{ EMLINK, 400, "LinkNotObject" },
	{ EACCES, 401, "InvalidCredentials" },
	{ EPERM, 403, "AuthorizationFailed" },
	{ EKEYREJECTED, 403, "InvalidSignature" },
	{ EKEYEXPIRED, 403, "InvalidQueryStringAuthentication" },
	{ ENOENT, 404, "ResourceNotFound" },
	{ ESRCH, 404, "DirectoryDoesNotExist" },
	{ ENOLINK, 404, "SourceObjectNotFound" },
	{ ENOTTY, 405, "MethodNotAllowed" },
	{ ETIME, 408, "UploadTimeout" },
	{ EEXIST, 409, "EntityAlreadyExists" },
	{ EBUSY, 409, "InvalidMultipartUploadState" },
	{ EDOM, 409, "MultipartUploadInvalidArgument" },
	{ EALREADY, 409, "InvalidJobState" },
	{ EBADSLT, 409, "InvalidRoleTag" },
	{ ESTALE, 412, "PreconditionFailed" },
	{ EFBIG, 413, "MaxContentLengthExceeded" },
	{ ERANGE, 416, "RequestedRangeNotSatisfiable" },
	{ ENOTSUP, 501, "NotImplemented" },
	{ EAGAIN, 503, "ServiceUnavailable" },
	{ ETIMEDOUT, 503, "ServiceUnavailable" },
	{ ENOSPC, 507, "NotEnoughSpace" },
	{ EDQUOT, 507, "NotEnoughSpace" },
};
#define ERRORS (sizeof(errors) / sizeof(errors[0]))

static int status_of(int error)
{
	for (size_t i = 0; i < ERRORS; i++)
		if (errors[i].error == error)
			return errors[i].status;
	return http_status_of(error);
}

static void error_body(struct req *r, int status, const struct err *e, struct buf *b)
{
	struct str message = str_of(e->msg);
	const char *code = NULL;

	if (s3_is_signed(r)) {
		s3_error_body(r, status, e, b);
		return;
	}
	for (size_t i = 0; i < ERRORS; i++)
		if (errors[i].status == status && (!code || errors[i].error == e->code))
			code = errors[i].code;
	if (status == 500)
		message = arena_printf(&r->arena, "an internal error happened (request %s)", r->id);
	if (!code)
		code = status < 500 ? "BadRequest" : "InternalError";
	json_printf(b, "{'code':'%s','message':'%.*s'}\n", code, STR_ARG(message));
}

static int fail(struct req *r, const struct err *e)
{
	int status = r->timed_out ? 408 : status_of(e->code);
	auto_buf b = BUF_INIT(8 * ERR_MSG_MAX);
	struct err ignored;

	if (r->status)
		return -1;
	/* A client that retries at once must know that this connection ends. */
	if (!r->body_done)
		r->keep = false;
	error_body(r, status, e, &b);
	return reply_text(r, status, "application/json", buf_as_str(&b), &ignored);
}

int manta_bad_method(const struct manta *m, struct err *e)
{
	return err_set(e, ENOTTY, "%.*s is not allowed on %.*s", STR_ARG(m->r->head.method),
	               STR_ARG(m->path.text));
}

static int dispatch(struct manta *m, struct str path, struct err *e)
{
	struct req *r = m->r;

	/* The router keeps only the options that a route lists. */
	if (!http_query(&r->arena, r->head.query, &r->query))
		return err_set(e, EINVAL, "the query is malformed");
	m->signed_url = !m->mounted && manta_is_signed_url(r);
	if (object_path_parse(&r->arena, path, &m->path, e))
		return -1;
	if (!str_eq(m->path.login, who(r)->login)) {
		if (manta_authorize(r, manta_is_read(m) ? "getobject" : "putobject", path, e))
			return -1;
		return manta_get(m, e);
	}
	m->o.for_client = who(r)->user.n;
	if (manta_is_job_request(m))
		return manta_jobs(m, e);
	if (object_path_in(&m->path, "uploads"))
		return manta_uploads(m, e);
	if (manta_is_read(m))
		return manta_get(m, e);
	if (!manta_method_is(m, "PUT") && !manta_method_is(m, "DELETE"))
		return manta_bad_method(m, e);
	if (manta_snapshot_release(r, m->o, (struct object_name){ .path = m->path.text }, e))
		return -1;
	return manta_method_is(m, "PUT") ? manta_put(m, e) : manta_delete(m, e);
}

int manta_serve(struct req *r, struct str path, struct err *e)
{
	struct manta m = { .r = r, .o = OBJECTS_OF_CLIENT(r), .mounted = true };

	return dispatch(&m, path, e) ? fail(r, e) : 0;
}

static int handle(struct req *r, struct err *e)
{
	struct str path = arena_printf(&r->arena, "/%.*s", STR_ARG(req_var(r, "path")));
	struct manta m = { .r = r, .o = OBJECTS_OF_CLIENT(r) };

	return dispatch(&m, path, e) ? fail(r, e) : 0;
}

static int authenticate(struct req *r, struct err *e)
{
	bool s3 = s3_is_signed(r);

	if (!s3 && manta_authenticate(r, e)) {
		fail(r, e);
		return -1;
	}
	if (s3 || (!who(r)->login.n && s3_is_meant(r)))
		s3_claim(r);
	return 0;
}

static void headers(struct req *r, struct buf *b)
{
	(void)r;
	/* With a version, clients assume that links are missing. */
	buf_puts(b, "Server: Manta\r\n");
}

/* Objects come by the thousand each second, and would push all else out of the log. */
static bool is_routine(const struct req *r)
{
	return r->status < 400;
}

static const struct endpoint endpoints[] = {
	{ GET | HEAD | PUT | POST | DELETE, "/{path...}", handle, 0, "", NULL },
	{ 0 },
};

struct listener manta_listener(struct api *api, int fd, const struct tls_identity *tls)
{
	return (struct listener){
		.name = "manta",
		.fd = fd,
		.tls = tls,
		.endpoints = endpoints,
		.authorize = authenticate,
		.headers = headers,
		.error_body = error_body,
		.status_of = status_of,
		.quiet = is_routine,
		.ctx = api,
	};
}
