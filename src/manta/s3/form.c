/* An upload from an HTML form. Its fields become the headers of a PUT, and its file the body. */
#include "manta/s3/s3.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "codec/base64.h"

#include <errno.h>

#define FIELDS_MAX   100
#define FIELDS_BYTES (20 << 10) /* of all names and values before the file */
#define FIELDS_MS    30000

#define OWN_FIELDS                                                                     \
	"key bucket policy signature x-amz-signature awsaccesskeyid tagging redirect " \
	"success_action_redirect success_action_status x-ignore-*"
#define HEADER_FIELDS                                                                  \
	"x-amz-* cache-control content-disposition content-encoding content-language " \
	"content-md5 content-type expires"

bool s3_is_form(struct s3 *s)
{
	return str_is(s->r->head.method, "POST") && s->bucket.n && !s->key.n && !s->r->query.n;
}

static int malformed(struct s3 *s, const char *message, struct err *e)
{
	return s3_fail(s, "MalformedPOSTRequest", EINVAL, message, e);
}

static int fields_read(struct s3 *s, struct s3_form *f, struct form_part *part, struct err *e)
{
	char *room = arena_alloc(s->o.a, FIELDS_BYTES + 1);
	size_t used = 0;
	int rc;

	while ((rc = form_data_next(f->data, part, e)) > 0) {
		struct str name = arena_lower(s->o.a, part->name);
		ssize_t n = 0;

		if (str_is(name, "file"))
			return 0;
		if (pairs_get(&f->fields, name))
			return err_set(e, EINVAL, "field %.*s is there twice", STR_ARG(name));
		used += name.n;
		if (used <= FIELDS_BYTES)
			n = source_read_full(form_data_content(f->data), room + used,
			                     FIELDS_BYTES + 1 - used, e);
		if (n < 0)
			return -1;
		if (used + (size_t)n > FIELDS_BYTES || f->fields.n == FIELDS_MAX)
			return s3_fail(s, "MaxPostPreDataLengthExceededError", EINVAL,
			               "at most 100 fields and 20 KiB may precede the file", e);
		pairs_add(s->o.a, &f->fields, name, str_make(room + used, (size_t)n));
		used += (size_t)n;
	}
	return rc ?: err_set(e, EINVAL, "the form has no field named file");
}

/* Old browsers send the file's whole path. */
static struct str key_of(struct arena *a, struct str key, struct str filename)
{
	const struct str variable = STR("${filename}");
	auto_buf b = BUF_INIT(FIELDS_BYTES);

	filename = str_drop(filename, (size_t)(str_rfind(filename, '/') + 1));
	filename = str_drop(filename, (size_t)(str_rfind(filename, '\\') + 1));
	for (ptrdiff_t at; (at = str_find_str(key, variable)) >= 0;) {
		buf_str(&b, str_head(key, (size_t)at));
		buf_str(&b, filename);
		key = str_drop(key, (size_t)at + variable.n);
	}
	buf_str(&b, key);
	return buf_ok(&b) ? arena_str(a, buf_as_str(&b)) : STR_NONE;
}

int s3_form_read(struct s3 *s, struct err *e)
{
	struct s3_form *f = arena_new(s->o.a, struct s3_form);
	struct str type = req_header(s->r, "Content-Type");
	struct form_part file;
	int rc;

	if (!form_data_is(type))
		return malformed(s, "a POST to a bucket must be multipart/form-data", e);
	f->data = form_data_open(s->o.a, type, (struct source){ manta_body_read, s->r }, e);
	s->r->body_until_ms = clock_mono_ms() + FIELDS_MS;
	rc = f->data ? fields_read(s, f, &file, e) : -1;
	s->r->body_until_ms = 0;
	if (rc) {
		s->code = e->code == EBADMSG ? "MalformedPOSTRequest" : s->code;
		return -1;
	}
	f->limits.max_bytes = OBJECT_SIZE_MAX;
	s->form = f;
	s->key = key_of(s->o.a, sigv4_value(&f->fields, "key"), file.filename);
	return 0;
}

static int policy_check(struct s3 *s, struct err *e)
{
	struct s3_form *f = s->form;
	struct str json;

	pairs_set(s->o.a, &f->fields, STR("key"), s->key);
	pairs_set(s->o.a, &f->fields, STR("bucket"), s->bucket);
	if (!base64_decode_lines(s->o.a, sigv4_value(&f->fields, "policy"), &json))
		err_set(e, EINVAL, "the policy must be in base64");
	else if (post_policy_check(s->o.a, json, &f->fields, agreed_request_ns(), &f->limits, e) ==
	         0)
		return 0;
	s->code = e->code == EINVAL ? "InvalidPolicyDocument" : NULL;
	return -1;
}

/* Of the request's own headers, which nobody signed, only those stay that describe the client. */
static struct pairs headers_of(struct s3 *s)
{
	const struct pairs *sent = &s->r->head.headers, *fields = &s->form->fields;
	struct pairs out = { 0 };

	for (size_t i = 0; i < sent->n; i++)
		if (s3_is_among("host referer user-agent x-amz-expected-bucket-owner",
		                arena_lower(s->o.a, sent->v[i].key)))
			pairs_add(s->o.a, &out, sent->v[i].key, sent->v[i].val);
	for (size_t i = 0; i < fields->n; i++) {
		struct str name = fields->v[i].key;

		if (str_is(name, "acl"))
			name = STR("x-amz-acl");
		else if (str_is(name, "x-amz-checksum-algorithm"))
			name = STR("x-amz-sdk-checksum-algorithm");
		if (s3_is_among(HEADER_FIELDS, name) && !s3_is_among(OWN_FIELDS, name))
			pairs_add(s->o.a, &out, name, fields->v[i].val);
	}
	return out;
}

int s3_form_admit(struct s3 *s, struct err *e)
{
	struct str bucket = sigv4_value(&s->form->fields, "bucket");

	if (!s->key.n || !str_is_utf8(s->key) || str_has_nul(s->key))
		return err_set(e, EINVAL, "the form needs a field key, in UTF-8, before the file");
	if (bucket.n && !str_eq(bucket, s->bucket))
		return err_set(e, EPERM, "the form is for another bucket");
	if (s->signed_as && policy_check(s, e))
		return -1;
	s->r->head.headers = headers_of(s);
	if (req_header(s->r, "x-amz-copy-source").p)
		return err_set(e, ENOTSUP, "x-amz-copy-source is not supported in a form");
	return 0;
}

/* Fields after the file count for nothing, as at Amazon. */
ssize_t s3_form_file_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct s3 *s = ctx;
	struct s3_form *f = s->form;
	ssize_t got = source_read(form_data_content(f->data), to, n, e);

	if (got < 0)
		return -1;
	f->size += got;
	if (f->size > f->limits.max_bytes)
		return err_set(e, EFBIG, "the form allows at most %lld bytes",
		               (long long)f->limits.max_bytes);
	if (got || f->size >= f->limits.min_bytes)
		return got;
	s->code = "EntityTooSmall";
	return err_set(e, EINVAL, "the form needs at least %lld bytes",
	               (long long)f->limits.min_bytes);
}

static bool redirect(struct s3 *s, struct str url, struct str etag)
{
	struct arena *a = s->o.a;
	struct str fragment;
	bool has_fragment = str_cut(url, '#', &url, &fragment);

	if (!s3_is_among("http://?* https://?*", url))
		return false;
	url = arena_printf(a, "%.*s%cbucket=%s&key=%s&etag=%s%s%.*s", STR_ARG(url),
	                   str_find(url, '?') < 0 ? '?' : '&', sigv4_escape(a, s->bucket, false).p,
	                   sigv4_escape(a, s->key, false).p, sigv4_escape(a, etag, false).p,
	                   has_fragment ? "#" : "", STR_ARG(fragment));
	return reply_header(s->r, "Location", url) == 0;
}

int s3_form_reply(struct s3 *s, struct str etag, struct err *e)
{
	const struct pairs *fields = &s->form->fields;
	struct str status = sigv4_value(fields, "success_action_status");
	struct str url = sigv4_value(fields, "success_action_redirect");

	if (redirect(s, url.n ? url : sigv4_value(fields, "redirect"), etag))
		return reply_text(s->r, 303, NULL, STR(""), e);
	reply_header(s->r, "Location", s3_location(s));
	if (!str_is(status, "201"))
		return reply_text(s->r, str_is(status, "200") ? 200 : 204, NULL, STR(""), e);
	buf_puts(s->xml, S3_XML_HEAD "<PostResponse>");
	xml_put(s->xml, "Location", s3_location(s));
	xml_put(s->xml, "Bucket", s->bucket);
	xml_put(s->xml, "Key", s->key);
	xml_put(s->xml, "ETag", etag);
	buf_puts(s->xml, "</PostResponse>");
	return reply_text(s->r, 201, "application/xml", buf_as_str(s->xml), e);
}
