/* Dispatch and errors of S3. */
#include "manta/s3/s3.h"

#include "base/scan.h"
#include "model/account/accesskey.h"

#include <errno.h>

#define XML_MAX   (16 << 20)
#define XML_SPACE "http://s3.amazonaws.com/doc/2006-03-01/"

static const struct error {
	int error, status;
	const char *code;
} errors[] = {
	{ EINVAL, 400, "InvalidArgument" },
	{ EBADRQC, 400, "InvalidRequest" },
	{ EPROTO, 400, "XAmzContentSHA256Mismatch" },
	{ EBADMSG, 400, "IncompleteBody" },
	{ ENAMETOOLONG, 400, "KeyTooLongError" },
	{ EILSEQ, 400, "BadDigest" },
	{ EDOM, 400, "InvalidPart" },
	{ EFBIG, 400, "EntityTooLarge" },
	{ EACCES, 403, "InvalidAccessKeyId" },
	{ EPERM, 403, "AccessDenied" },
	{ EKEYEXPIRED, 403, "AccessDenied" },
	{ EKEYREJECTED, 403, "SignatureDoesNotMatch" },
	{ ETIME, 403, "RequestTimeTooSkewed" },
	{ EDQUOT, 403, "QuotaExceeded" },
	{ ENOENT, 404, "NoSuchKey" },
	{ ENOLINK, 404, "NoSuchKey" },
	{ ESRCH, 404, "NoSuchBucket" },
	{ EBUSY, 404, "NoSuchUpload" },
	{ EADDRINUSE, 409, "BucketAlreadyExists" },
	{ ENOTTY, 405, "MethodNotAllowed" },
	{ EALREADY, 409, "InvalidBucketState" },
	{ ENOTEMPTY, 409, "BucketNotEmpty" },
	{ ENOTDIR, 409, "KeyConflict" },
	{ EISDIR, 409, "KeyConflict" },
	{ EMLINK, 409, "KeyConflict" },
	{ EEXIST, 409, "KeyConflict" },
	{ ENOMSG, 411, "MissingContentLength" },
	{ ESTALE, 412, "PreconditionFailed" },
	{ ERANGE, 416, "InvalidRange" },
	{ ENOTSUP, 501, "NotImplemented" },
	{ EAGAIN, 503, "ServiceUnavailable" },
	{ ETIMEDOUT, 503, "ServiceUnavailable" },
	{ ENOSPC, 507, "InsufficientStorage" },
	{ 0, 500, "InternalError" },
};

static const struct error *error_of(const struct err *e)
{
	const struct error *row = errors;

	while (row->error && row->error != e->code)
		row++;
	return row;
}

int s3_fail(struct s3 *s, const char *code, int error, const char *message, struct err *e)
{
	s->code = code;
	return err_set(e, error, "%s", message);
}

int s3_malformed(struct s3 *s, const char *message, struct err *e)
{
	return s3_fail(s, "MalformedXML", EINVAL, message, e);
}

void s3_put_error(struct s3 *s, const struct err *e)
{
	struct str message =
		error_of(e)->error ? str_of(e->msg) : STR("an internal error happened");

	xml_put(s->xml, "Code", str_of(s->code ?: error_of(e)->code));
	xml_put(s->xml, "Message", utf8_head(message, ERR_MSG_MAX));
}

int s3_path_set(struct s3 *s, struct err *e)
{
	struct str text = arena_printf(s->o.a, "/%.*s/stor/%.*s%s%.*s", STR_ARG(s->owner),
	                               STR_ARG(s->bucket), s->key.n ? "/" : "", STR_ARG(s->key));
	struct object_path p;
	struct str key;

	if (str_has_nul(s->bucket) || str_has_nul(s->key))
		return err_set(e, EINVAL, "a key is UTF-8 without NUL");
	if (key_path_split(s->o.a, text, &p, &key, e))
		return -1;
	s->path = key.n ? text : p.text;
	return 0;
}

int s3_bucket_check(struct s3 *s, struct err *e)
{
	if (s->root.directory)
		return 0;
	/* restic passes only the text on, and `triton backup` knows it by Amazon's words. */
	return err_set(e, ESRCH,
	               "bucket %.*s does not exist in account %.*s; create it, or name the account "
	               "that shares it in " S3_OWNER_HEADER,
	               STR_ARG(s->bucket), STR_ARG(s->owner));
}

/* A preflight tells only that the request will name an owner, and so is for the shared bucket. */
static struct str claimed_login(struct s3 *s)
{
	if (str_is(s->r->head.method, "OPTIONS") &&
	    str_contains(arena_lower(s->o.a, req_header(s->r, "Access-Control-Request-Headers")),
	                 S3_OWNER_HEADER))
		return STR_NONE;
	return accesskey_login(s->sig.key_id);
}

/* The bucket is found by the key that the request claims, so that a page can also read why its
 * signature was rejected. */
static int request_read(struct s3 *s, struct err *e)
{
	struct err unusable;
	int rc;

	if (s3_address_read(s, e) || (s3_is_signed(s->r) && manta_fresh(s->r, e)) ||
	    (s3_is_form(s) && s3_form_read(s, e)))
		return -1;
	rc = s3_signature_read(s, &unusable);
	if (s3_bucket_find(s, claimed_login(s), s3_named_owner(s), e) || s3_cors_apply(s, e))
		return -1;
	if (str_is(s->r->head.method, "OPTIONS"))
		return s3_preflight(s, e);
	if (rc) {
		*e = unusable;
		return -1;
	}
	return s3_authenticate(s, e) ?: s->form ? s3_form_admit(s, e) : 0;
}

/* The tags and the ACL of a new object are permissions of their own. */
static int extras_admit(struct s3 *s, struct err *e)
{
	struct object_meta *m = &s->given;

	if (s3_acl_parse(req_header(s->r, "x-amz-acl"), &m->acl, e) ||
	    s3_tags_of_request(s, &m->tags, e))
		return -1;
	if (!m->acl.n && !m->tags.n)
		return 0;
	if ((m->acl.n && s3_authorize(s, "PutObjectAcl", "putobject", e)) ||
	    (m->tags.n && s3_authorize(s, "PutObjectTagging", "putobject", e)))
		return -1;
	return s3_acl_prepare(s, m->acl, e);
}

static int admit(struct s3 *s, struct err *e)
{
	const struct s3_route *route = s->route;

	if (route->run == s3_bucket_put && !s3_is_own(s)) { /* a bucket is always the caller's */
		s->owner = who(s->r)->login;
		s->root = (struct object){ 0 };
	}
	if (!s->owner.n)
		return s3_denied(s, route->permission ?: "DeleteObject", e);
	if (s3_path_set(s, e) || s3_policy_load(s, e) ||
	    (s3_is_among(route->parameters, STR("versionId")) &&
	     s3_version_select(s, req_query(s->r, "versionId"), e)) ||
	    (route->permission && s3_authorize(s, route->permission, route->action, e)) ||
	    s3_owner_check(s, S3_OWNER_HEADER, e) ||
	    (route->run != s3_bucket_put && s3_bucket_check(s, e)))
		return -1;
	if (s3_is_among("PUT POST", s->r->head.method)) /* a download, once it has its object */
		s3_right_watch(s);
	return s3_is_among(route->headers, STR("tagging")) ? extras_admit(s, e) : 0;
}

static int dispatch(struct s3 *s, struct err *e)
{
	const struct s3_route *route;
	struct req *r = s->r;

	if (request_read(s, e))
		return -1;
	if (r->status)
		return 0;
	route = s->route = s3_route_find(s, e);
	if (!route || admit(s, e) || s3_encryption_apply(s, e))
		return -1;
	s->o.for_client = !s3_is_own(s) || who(r)->user.n;
	if (str_is(str_of(route->permission), "PutObject") &&
	    manta_snapshot_release(r, s->o, s3_name(s), e))
		return -1;
	if (route->result)
		buf_printf(s->xml, S3_XML_HEAD "<%s xmlns=\"" XML_SPACE "\">", route->result);
	if (route->run && route->run(s, e))
		return -1;
	if (r->status)
		return 0;
	if (str_is(r->head.method, "DELETE"))
		return reply_empty(r, 204, e);
	if (route->result)
		buf_printf(s->xml, "</%s>", route->result);
	if (!buf_ok(s->xml))
		return err_set(e, EINVAL, "the response is too long; ask for fewer entries");
	return reply_text(r, 200, "application/xml", buf_as_str(s->xml), e);
}

static void error_document(struct s3 *s, const struct err *e)
{
	buf_puts(s->xml, S3_XML_HEAD "<Error>");
	s3_put_error(s, e);
	xml_put(s->xml, "RequestId", str_of(s->r->id));
	buf_puts(s->xml, "</Error>");
}

void s3_error_body(struct req *r, int status, const struct err *e, struct buf *b)
{
	struct s3 s = { .r = r, .xml = b, .code = status == 503 ? "SlowDown" : "InvalidRequest" };
	struct err shown = *e;

	shown.code = EINVAL;
	error_document(&s, &shown);
}

static int handle(struct req *r, struct err *e)
{
	auto_buf xml = BUF_INIT(XML_MAX);
	struct s3 s = { .r = r, .o = OBJECTS_OF_CLIENT(r), .xml = &xml };
	struct err ignored;

	reply_header(r, "x-amz-request-id", str_of(r->id));
	if (dispatch(&s, e) == 0)
		return 0;
	if (r->status)
		return -1;
	if (!r->body_done)
		r->keep = false;
	buf_release(&xml);
	s3_error_conceal(&s, e);
	error_document(&s, e);
	return reply_text(r, error_of(e)->status, "application/xml", buf_as_str(&xml), &ignored);
}

void s3_claim(struct req *r)
{
	static const struct endpoint any = { .path = "/{path...}", .fn = handle, .options = "" };

	r->principal = arena_new(&r->arena, struct principal);
	r->endpoint = &any;
}
