/* S3's operations on one bucket or object. */
#include "manta/s3/s3.h"

#include "api/auth/access.h"
#include "codec/base64.h"
#include "manta/s3/body.h"

#include <bearssl_hash.h>
#include <errno.h>

#define DOCUMENT_MAX (4 << 20)
#define READ_TRIES   8

static int body_open(struct s3 *s, struct source *body, struct object_write *w, struct s3_sum *sum,
                     struct err *e)
{
	struct str md5 = req_header(s->r, "Content-MD5");

	if (md5.p && (!base64_decode(s->o.a, md5, &w->md5) || w->md5.n != br_md5_SIZE))
		return s3_fail(s, "InvalidDigest", EINVAL, "Content-MD5 must be 16 bytes in base64",
		               e);
	return s3_body_open(s->o.a, &s->r->head, &s->sig, sum, body, &w->size, e);
}

int s3_body_load(struct s3 *s, struct str *out, struct err *e)
{
	struct source_slice slice = { 0 };
	struct source body = source_of_slice(&slice);
	struct object_write w = { 0 };
	char sum[br_md5_SIZE], *text;
	br_md5_context md5;
	ssize_t n;

	/* At the end of an upload, a checksum is that of the whole object. */
	if (body_open(s, &body, &w,
	              s->route->run == s3_upload_commit ? NULL : arena_new(s->o.a, struct s3_sum),
	              e) ||
	    req_body(s->r, DOCUMENT_MAX, out, e) || s3_rights_recheck(s, e))
		return -1;
	slice = (struct source_slice){ .p = out->p ?: "", .n = out->n };
	text = arena_alloc(s->o.a, out->n + 1);
	n = source_read_full(body, text, out->n + 1, e);
	if (n < 0)
		return -1;
	*out = str_make(text, (size_t)n);
	br_md5_init(&md5);
	br_md5_update(&md5, out->p, out->n);
	br_md5_out(&md5, sum);
	if (w.md5.n && !str_eq(w.md5, str_make(sum, sizeof(sum))))
		return err_set(e, EILSEQ, "the body does not match Content-MD5");
	return 0;
}

int s3_document(struct s3 *s, const char *root, struct str *content, struct err *e)
{
	struct str text;

	if (s3_body_load(s, &text, e))
		return -1;
	return xml_next(&text, root, content) > 0
	               ? 0
	               : s3_malformed(s, "the body is not the XML of this operation", e);
}

int s3_elements_check(struct s3 *s, struct str xml, const char *names, struct err *e)
{
	struct str name, content;
	int rc;

	while ((rc = xml_child(&xml, &name, &content)) > 0)
		if (!s3_is_among(names, name))
			return err_set(e, ENOTSUP, "%.*s is not supported", STR_ARG(name));
	return rc ? s3_malformed(s, "the XML is malformed", e) : 0;
}

/* Clients create the bucket before each upload, so one that exists needs no permission. */
int s3_bucket_create(struct s3 *s, struct err *e)
{
	struct object_change c = { .path = s->path, .object.directory = true };

	if (s3_bucket_lock_read(s, &c.object.versioning, e))
		return -1;
	if (s->root.directory)
		return 0;
	c.object.meta.roles = api_active_role_ids(s->r);
	return manta_authorize(s->r, "putdirectory", s->path, e)
	               ?: object_command(s->o, CMD_OBJECT_PUT, &c, NULL, e);
}

int s3_bucket_delete(struct s3 *s, struct err *e)
{
	return object_remove(s->o, s->path, e);
}

/* These need no signature, so the holder of an upload URL could override the signed metadata. */
static bool is_mantas_own(struct str name)
{
	return str_starts(name, STR("m-")) || str_starts(name, STR("access-control-"));
}

static void meta_set(struct arena *a, struct object_meta *meta, struct str name, struct str value)
{
	if (str_is(name, "content-encoding") && str_contains(value, "aws-chunked")) {
		struct strs codings = { 0 };

		for (struct str one; str_next(&value, ',', &one);)
			if (!str_is(str_trim(one), "aws-chunked"))
				strs_add(a, &codings, one);
		if (codings.n)
			pairs_set(a, &meta->headers, name, str_trim(strs_join(a, &codings, ',')));
	} else if (str_is(name, "content-type")) {
		meta->type = value;
	} else if (str_starts(name, STR(S3_META))) {
		name = str_drop(name, strlen(S3_META));
		pairs_set(a, &meta->headers, arena_printf(a, "m-%.*s", STR_ARG(name)), value);
	} else if (manta_is_kept(name) && !is_mantas_own(name)) {
		pairs_set(a, &meta->headers, name, value);
	}
}

struct object_meta s3_meta(struct s3 *s)
{
	struct object_meta meta = s->given;
	const struct pairs *h = &s->r->head.headers;

	if (s3_is_own(s))
		meta.roles = api_active_role_ids(s->r);
	for (size_t i = 0; i < h->n; i++)
		meta_set(s->o.a, &meta, arena_lower(s->o.a, h->v[i].key), h->v[i].val);
	return meta;
}

/* The leader compares ids, so an If-Match becomes the id of the version that has that ETag. */
int s3_conditions(struct s3 *s, struct object_conditions *out, struct err *e)
{
	struct object obj;

	*out = manta_conditions(&s->r->head);
	if (out->none_match.n && !str_is(out->none_match, "*"))
		return err_set(e, ENOTSUP, "If-None-Match on a write must be *");
	if (!out->match.n)
		return 0;
	if (object_stat_name(s->o, s3_name(s), &obj, e))
		return -1;
	if (!etag_matches(out->match, s3_etag(s, &obj)))
		return err_set(e, ESTALE, "If-Match does not match the current ETag");
	out->match = obj.id;
	return 0;
}

static int send_object(struct s3 *s, struct object *obj, struct err *e)
{
	struct manta m = { .r = s->r, .o = s->o, .signed_url = s->sig.presigned, .s3 = true };
	const struct pairs *query = &s->r->query;
	struct str override = STR("response-");

	m.path.login = s->owner;
	if (obj->directory)
		obj->size = 0;
	if (s3_get_prepare(s, obj, &m.headers, e))
		return -1;
	s3_reply_found(s, obj);
	obj->id = s3_etag(s, obj);
	obj->directory = false;
	for (const struct pair *p = query->v; p < query->v + query->n; p++)
		if (str_starts(p->key, override))
			meta_set(s->o.a, &obj->meta, str_drop(p->key, override.n), p->val);
	return object_meta_check(&obj->meta, e) ?: manta_send(&m, obj, e);
}

int s3_get(struct s3 *s, struct err *e)
{
	struct str headers = s->r->extra;
	struct object obj;

	for (int i = 0; i < READ_TRIES; i++) {
		if (s3_object_find(s, &obj, e))
			return -1;
		s3_right_watch(s);
		if (send_object(s, &obj, e) == 0)
			return 0;
		if (e->code != ENOENT || s->r->status)
			return -1;
		s->r->extra = headers;
	}
	return err_set(e, EAGAIN, "the object keeps changing; try again");
}

static int reply_stored(struct s3 *s, const struct object *obj, struct err *e)
{
	struct str etag = arena_printf(s->o.a, "\"%.*s\"", STR_ARG(s3_etag(s, obj)));
	struct pairs sum = s3_checksum_headers(s, obj->checksum,
	                                       s->route->selector ? NULL : CHECKSUM_FULL_OBJECT);

	reply_header(s->r, "ETag", etag);
	for (size_t i = 0; i < sum.n; i++)
		reply_header(s->r, sum.v[i].key.p, sum.v[i].val);
	if (s->form)
		return s3_form_reply(s, etag, e);
	return req_continue(s->r, e); /* clients wait for it even before an empty body */
}

int s3_receive(struct s3 *s, struct object_write *w, struct str kind, struct err *e)
{
	struct s3_sum sum = { .required = checksum_algorithm_of(kind) };
	struct source body = { manta_body_read, s->r };
	struct object obj;

	if (s->r->head.length < 0 && !s->r->head.chunked)
		return err_set(e, ENOMSG, "an object needs a Content-Length or a chunked body");
	if (req_header(s->r, "Content-Range").p)
		return err_set(e, EINVAL, "an object is written whole; use a multipart upload");
	if (s->form)
		body = (struct source){ s3_form_file_read, s };
	if (body_open(s, &body, w, &sum, e))
		return -1;
	if (s->form)
		w->size = -1;
	w->checksum = &sum.text;
	if (object_put(s->o, w, s3_rechecked(s, body), &obj, e))
		return -1;
	if (w->flat) /* not a part */
		s3_reply_written(s, &obj);
	return reply_stored(s, &obj, e);
}

/* An empty "KEY/" becomes a directory, which Manta's tools see. A directory has no versions, and
 * cannot replace an object. 1, 0, -1. */
int s3_becomes_folder(struct s3 *s, bool empty, struct err *e)
{
	struct object old;

	if (!key_is_folder_name(s->key))
		return 0;
	if (empty && !s->root.versioning.status && key_path_is_ordinary(s->path) &&
	    (object_stat_name(s->o, s3_name(s), &old, e) || old.directory))
		return 1;
	return 0;
}

int s3_folder_put(struct s3 *s, struct object_meta meta, struct object *out, struct err *e)
{
	struct object_change c = { .path = s->path,
		                   .flat = true,
		                   .object = { .directory = true, .meta = meta },
		                   .parents = true,
		                   .set_meta = true,
		                   .set_tags = true,
		                   .set_acl = true };

	c.object.meta.type = STR_NONE;
	c.object.meta.roles = s3_meta(s).roles;
	pairs_set(s->o.a, &c.object.meta.headers, STR(FOLDER_MARK), STR("true"));
	if (s3_authorize(s, "PutObject", "putdirectory", e) || s3_conditions(s, &c.conditions, e))
		return -1;
	return object_command(s->o, CMD_OBJECT_PUT, &c, out, e);
}

static bool announces_no_bytes(struct req *r)
{
	struct str decoded = req_header(r, "x-amz-decoded-content-length");

	return decoded.p ? str_is(decoded, "0") : r->head.length <= 0 && !r->head.chunked;
}

int s3_put(struct s3 *s, struct err *e)
{
	struct object_write w = {
		.path = s->path, .flat = true, .meta = s3_meta(s), .parents = true
	};
	int folder = s3_becomes_folder(s, announces_no_bytes(s->r), e);
	struct object dir = { 0 };
	struct str body;

	if (folder < 0 || s3_lock_read(s, &w.lock, e))
		return -1;
	if (!folder)
		return s3_conditions(s, &w.conditions, e) ?: s3_receive(s, &w, STR_NONE, e);
	if (s3_body_load(s, &body, e))
		return -1;
	if (body.n)
		return err_set(e, EBADMSG, "more than the announced 0 bytes came");
	return s3_folder_put(s, w.meta, &dir, e) ?: reply_stored(s, &dir, e);
}
