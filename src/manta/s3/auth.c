/* Who signed an S3 request? The signature is of version 2 or 4, in a header, the URL or a form. */
#include "manta/s3/s3.h"

#include "api/auth/access.h"
#include "api/auth/credentials.h"
#include "api/auth/revocation.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "model/account/accesskey.h"

#include <errno.h>

static struct sigv4_request request_of(const struct s3 *s)
{
	return (struct sigv4_request){ s->r->head.method, s->url_path, s->r->query,
		                       s->r->head.headers };
}

static int form_signature_read(struct s3 *s, struct err *e)
{
	const struct pairs *fields = &s->form->fields;
	struct str algorithm = sigv4_value(fields, "x-amz-algorithm");
	bool has_policy = sigv4_value(fields, "policy").n;

	s->sig.presigned = true;
	s->sig.key_id = sigv4_value(fields, "awsaccesskeyid");
	s->sig.signature = sigv4_value(fields, algorithm.n ? "x-amz-signature" : "signature");
	s->signed_as = algorithm.n ? S3_V4 : s->sig.key_id.n ? S3_V2 : S3_UNSIGNED;
	if (!s->signed_as && s3_is_signed(s->r)) /* it must not pass for an anonymous one */
		return err_set(e, EINVAL, "a form is signed in its fields, not in a header");
	if (algorithm.n &&
	    sigv4_credential(algorithm, sigv4_value(fields, "x-amz-credential"), &s->sig, e))
		return -1;
	if (s->signed_as ? !has_policy || !s->sig.signature.n : has_policy || s->sig.signature.n)
		return err_set(e, EINVAL, "a signed form needs a key, a policy and a signature");
	return 0;
}

int s3_signature_read(struct s3 *s, struct err *e)
{
	struct str header = req_header(s->r, "Authorization");
	int64_t now_s = agreed_request_ns() / NS_PER_SECOND;
	struct sigv4_request q = request_of(s);
	int rc;

	s->sig.payload = STR(SIGV4_UNSIGNED);
	if (s->form)
		return form_signature_read(s, e);
	if (!s3_is_signed(s->r))
		return 0;
	if (header.n ? !str_starts(header, STR("AWS ")) : !req_query(s->r, "AWSAccessKeyId").p) {
		s->signed_as = S3_V4;
		return sigv4_parse(s->o.a, &q, now_s, &s->sig, e);
	}
	s->signed_as = S3_V2;
	rc = sigv2_parse(&q, now_s, &s->v2, e);
	s->sig.key_id = s->v2.key_id;
	s->sig.presigned = s->v2.presigned;
	return rc;
}

/* SDKs move x-amz-* headers into the query of a presigned URL, and with version 2 also those of the
 * content. One of them adds the CRC32 of no bytes when it does not know the body; that is no claim
 * about the upload. */
static int headers_from_query(struct s3 *s, struct err *e)
{
	const char *moved = s->v2.presigned ? "x-amz-* content-type content-md5" : "x-amz-*";
	struct pairs headers = { 0 }, query = { 0 };
	struct arena *a = s->o.a;
	struct req *r = s->r;

	if (!r->query.n && s->signed_as != S3_V2)
		return 0;
	for (size_t i = 0; i < r->head.headers.n; i++)
		pairs_add(a, &headers, arena_lower(a, r->head.headers.v[i].key),
		          r->head.headers.v[i].val);
	for (size_t i = 0; i < r->query.n; i++) {
		struct str name = arena_lower(a, r->query.v[i].key), value = r->query.v[i].val;
		const struct str *sent = pairs_get(&headers, name);

		if (s->v2.presigned && s3_is_among("awsaccesskeyid signature expires", name))
			continue;
		if (!s3_is_among(moved, name))
			pairs_add(a, &query, r->query.v[i].key, value);
		else if (sent && !str_eq(*sent, value))
			return err_set(e, EKEYREJECTED, "header %.*s is not as it was signed",
			               STR_ARG(name));
		else if (!sent && (s->signed_as != S3_V4 || !str_is(name, "x-amz-checksum-crc32") ||
		                   !str_is(value, "AAAAAA==")))
			pairs_add(a, &headers, name, value);
	}
	r->head.headers = headers;
	r->query = query;
	return 0;
}

static bool v2_matches(struct s3 *s, const struct sigv4_request *q, struct str secret)
{
	return sigv4_equal(sigv2_sign(s->o.a, secret, sigv2_text(s->o.a, &s->v2, q)),
	                   s->v2.signature);
}

static bool v2_is_genuine(struct s3 *s, struct str secret)
{
	struct sigv4_request q = request_of(s);
	struct arena *a = s->o.a;

	q.path = s->r->head.path;
	if (s->by_host)
		q.path = arena_printf(a, "/%.*s%.*s", STR_ARG(s->bucket), STR_ARG(q.path));
	if (v2_matches(s, &q, secret))
		return true;
	if (!s->key.n) { /* boto3 signs /BUCKET/ and sends /BUCKET */
		q.path = arena_printf(a, "/%.*s/", STR_ARG(s->bucket));
		return v2_matches(s, &q, secret);
	}
	/* A URL that was signed without a type allows any, as with version 4: browsers add one. */
	if (!s->v2.presigned || !req_header(s->r, "Content-Type").n)
		return false;
	q.headers = (struct pairs){ 0 };
	for (const struct pair *h = s->r->head.headers.v, *end = h + s->r->head.headers.n; h < end;
	     h++)
		if (!str_is(h->key, "content-type"))
			pairs_add(a, &q.headers, h->key, h->val);
	return v2_matches(s, &q, secret);
}

static bool is_genuine(struct s3 *s, const struct sigv4_request *sent, struct str secret)
{
	struct str policy = s->form ? sigv4_value(&s->form->fields, "policy") : STR_NONE;
	struct arena *a = s->o.a;

	if (s->signed_as == S3_V2)
		return s->form ? sigv4_equal(sigv2_sign(a, secret, policy), s->sig.signature)
		               : v2_is_genuine(s, secret);
	sigv4_derive(a, &s->sig, secret);
	return sigv4_equal(s->form ? sigv4_sign_text(a, &s->sig, policy)
	                           : sigv4_sign(a, &s->sig, sent),
	                   s->sig.signature);
}

static int verify(struct s3 *s, const struct sigv4_request *sent, struct err *e)
{
	struct req *r = s->r;
	struct arena *a = s->o.a;
	struct accesskey key = { 0 };
	auto_view t = { 0 };
	int found;

	if (api_view(r, &t, e))
		return -1;
	found = view_get(&t, a, accesskey_key(a, s->sig.key_id), accesskey_fields, &key, e);
	if (found <= 0)
		return found ?: err_set(e, EACCES, "no such access key; see triton accesskey list");
	if (credential_open(api_of(r), a, accesskey_key(a, key.id), key.sealed, &key.secret, e))
		return -1;
	if (!key.secret.n || !is_genuine(s, sent, key.secret))
		return err_set(e, EKEYREJECTED, "the signature is wrong; check the secret key");
	if (api_authenticate(
		    &t, a,
		    &(struct credential){ .account = accesskey_login(key.id), .user = key.user },
		    r->principal, e))
		return -1;
	view_end(&t);
	revocation_watch(r, s->sig.key_id);
	return s->sig.presigned ? 0 : req_owner(r, who(r)->operator_ ? STR_NONE : who(r)->login, e);
}

int s3_authenticate(struct s3 *s, struct err *e)
{
	struct sigv4_request sent = request_of(s);
	struct str payload;

	if (headers_from_query(s, e) || (s->signed_as && verify(s, &sent, e)))
		return -1;
	payload = req_header(s->r, "x-amz-content-sha256");
	if (payload.n && !s->form)
		s->sig.payload = payload;
	return 0;
}
