/* See s3_client.h. */
#include "object/s3_client.h"

#include "base/clock.h"
#include "codec/base64.h"
#include "codec/sigv4.h"
#include "codec/xml.h"

#include <bearssl_hash.h>
#include <errno.h>

#define TRIES        3
#define BACKOFF_MS   500
#define CONNECT_MS   5000
#define STALL_MS     30000
#define RESPONSE_MAX (2 << 20)
#define SETTING_MAX  512

struct call {
	const char *method;
	struct str key;    /* empty: a listing */
	struct str prefix; /* of a listing */
	struct str header; /* one line, not signed */
	struct str body;
	struct http_head response;
};

static bool is_word(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (s.p[i] <= ' ' || s.p[i] > '~' || s.p[i] == '/' || s.p[i] == ',')
			return false;
	return s.n && s.n <= SETTING_MAX;
}

static bool is_plain_path(struct str path)
{
	for (struct str rest = path, name; str_next(&rest, '/', &name);)
		if (!str_is_name(name, 1, SETTING_MAX))
			return false;
	return path.n && path.n <= SETTING_MAX;
}

int s3_client_init(struct s3_client *c, struct arena *a, const struct bucket *b, struct err *e)
{
	struct url u;

	if (url_parse(a, b->url, &u, e) || u.fragment.n || !is_plain_path(str_drop(u.path, 1)))
		return err_set(e, EINVAL,
		               "the URL must be http[s]://HOST[:PORT]/BUCKET[/PREFIX], with "
		               "names of letters, digits and . _ -");
	if (!is_word(b->key_id) || !is_word(b->region) || !b->secret.n ||
	    b->secret.n > SETTING_MAX || b->ca.n > BUCKET_CA_MAX)
		return err_set(e, EINVAL,
		               "the access key, the region or the CA bundle is malformed");
	c->bucket = b;
	c->http = (struct http_client){
		.host = u.host,
		.port = u.port,
		.tls = str_is(u.scheme, "https"),
		.trust.ca_pem = b->ca,
		.connect_ms = CONNECT_MS,
		.stall_ms = STALL_MS,
	};
	str_cut(str_drop(arena_printf(a, "%.*s/", STR_ARG(u.path)), 1), '/', &c->name, &c->prefix);
	return 0;
}

static struct str time_now(struct arena *a)
{
	char text[RFC3339_MAX], *out = arena_alloc(a, RFC3339_MAX);
	struct str full = clock_rfc3339(clock_wall_ns() / 1000000000 * 1000000000, text);

	for (size_t i = 0, n = 0; i < full.n; i++)
		if (full.p[i] != '-' && full.p[i] != ':')
			out[n++] = full.p[i];
	return str_of(out);
}

static int send_signed(struct s3_client *c, struct arena *a, struct call *call, struct err *e)
{
	struct sigv4 s = { .time = time_now(a),
		           .names = STR("host;x-amz-content-sha256;x-amz-date"),
		           .payload = sigv4_hash(a, call->body) };
	struct pair query = { STR("prefix"), call->prefix };
	struct pair headers[] = {
		{ STR("host"),
		  url_authority(a, c->http.host, c->http.port, c->http.tls ? 443 : 80) },
		{ STR("x-amz-content-sha256"), s.payload },
		{ STR("x-amz-date"), s.time },
	};
	struct str target = arena_printf(a, "/%.*s%s%.*s", STR_ARG(c->name), call->key.n ? "/" : "",
	                                 STR_ARG(call->key));
	struct sigv4_request q = {
		str_of(call->method), target, { &query, !call->key.n }, { headers, 3 }
	};
	struct str lines;

	s.scope = arena_printf(a, "%.*s/%.*s/s3/aws4_request", 8, s.time.p,
	                       STR_ARG(c->bucket->region));
	sigv4_derive(a, &s, c->bucket->secret);
	s.signature = sigv4_sign(a, &s, &q);
	lines = arena_printf(
		a,
		"%.*sx-amz-content-sha256: %s\r\nx-amz-date: %s\r\n"
		"Authorization: %s Credential=%.*s/%s, SignedHeaders=%s, Signature=%.*s\r\n",
		STR_ARG(call->header), s.payload.p, s.time.p, SIGV4_ALGORITHM,
		STR_ARG(c->bucket->key_id), s.scope.p, s.names.p, STR_ARG(s.signature));
	if (!call->key.n)
		target = arena_printf(a, "%s?prefix=%s", target.p,
		                      sigv4_escape(a, call->prefix, false).p);
	return http_request(&c->http, call->method, target, lines, call->body, &call->response, e);
}

static int perform(struct s3_client *c, struct call *call, struct err *e)
{
	for (int i = 0; i < TRIES; i++) {
		auto_arena a = ARENA_INIT;
		struct str body, code = STR_NONE;
		int status;

		if (i > 1) /* the first failure is mostly an idle connection that was closed */
			clock_sleep_ms(BACKOFF_MS);
		if (send_signed(c, &a, call, e))
			continue;
		status = call->response.status;
		if (status == 200 || status == 204 || status == 206)
			return 0;
		if (http_body(&c->http, &a, RESPONSE_MAX, &body, e) == 0)
			code = xml_text(&a, body, "Code");
		err_set(e, status == 404 ? ENOENT : EIO, "the bucket responded to %s with %d %s",
		        call->method, status, str_is_name(code, 1, 64) ? code.p : "");
		if (status < 500 && status != 429)
			break;
	}
	return -1;
}

static struct str key_of(const struct s3_client *c, struct arena *a, struct str name)
{
	return arena_printf(a, "%.*s%.*s", STR_ARG(c->prefix), STR_ARG(name));
}

/* Not every store verifies the signed SHA-256, so the MD5 goes along. */
int s3_client_put(struct s3_client *c, struct str name, struct str bytes, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct call call = { .method = "PUT", .key = key_of(c, &a, name), .body = bytes };
	char sum[br_md5_SIZE];
	br_md5_context md5;
	struct str text;

	br_md5_init(&md5);
	br_md5_update(&md5, bytes.p, bytes.n);
	br_md5_out(&md5, sum);
	text = base64_encode(&a, str_make(sum, sizeof(sum)));
	call.header = arena_printf(&a, "Content-MD5: %.*s\r\n", STR_ARG(text));
	if (perform(c, &call, e))
		return -1;
	/* A proxy's maintenance page may have status 200, too. */
	if (!http_header(&call.response, "ETag").n || call.response.length > 0)
		return err_set(e, EPROTO, "the response to PUT is not that of an S3 server");
	return 0;
}

int s3_client_get(struct s3_client *c, struct str name, int64_t offset, int64_t length,
                  struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct call call = { .method = "GET", .key = key_of(c, &a, name) };
	int rc;

	call.header = arena_printf(&a, "Range: bytes=%lld-%lld\r\n", (long long)offset,
	                           (long long)offset + length - 1);
	rc = perform(c, &call, e);
	if (call.response.status == 416 ||
	    (rc == 0 && call.response.status == 206 && call.response.length >= 0 &&
	     call.response.length < length))
		return err_set(e, EUCLEAN, "%.*s in the bucket is too short", STR_ARG(name));
	return rc;
}

int s3_client_delete(struct s3_client *c, struct str stem, struct err *e)
{
	for (bool more = true; more;) {
		auto_arena a = ARENA_INIT;
		struct call list = { .method = "GET", .prefix = key_of(c, &a, stem) };
		struct call one = { .method = "DELETE" };
		struct str body, page;

		if (perform(c, &list, e) || http_body(&c->http, &a, RESPONSE_MAX, &body, e))
			return -1;
		if (xml_next(&body, "ListBucketResult", &page) <= 0)
			return err_set(e, EPROTO, "the bucket's listing is malformed");
		more = str_is(xml_text(&a, page, "IsTruncated"), "true");
		while (xml_next(&page, "Key", &one.key) > 0) {
			if (!str_starts(one.key, list.prefix) ||
			    !str_is_name(str_drop(one.key, c->prefix.n), 1, SETTING_MAX))
				return err_set(e, EPROTO,
				               "the bucket lists keys that were not asked for");
			if (perform(c, &one, e) && e->code != ENOENT)
				return -1;
		}
		more &= one.key.n > 0;
	}
	return 0;
}
