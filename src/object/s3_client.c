#include "object/s3_client.h"

#include "base/clock.h"
#include "base/rand.h"
#include "codec/base64.h"
#include "codec/crypto/sha256.h"
#include "codec/crypto/sigv4.h"
#include "codec/xml.h"

#include <bearssl_hash.h>
#include <errno.h>
#include <poll.h>
#include <sys/param.h>

#define CONNECT_MS       5000
#define READ_SILENCE_MS  3000 /* of the first try; a new connection mostly gets a faster server */
#define WRITE_SILENCE_MS 15000
#define MESSAGE_MAX      200
#define RESPONSE_MAX     (2 << 20)
#define SETTING_MAX      512

struct call {
	const char *method;
	struct str key;    /* empty: a listing */
	struct str prefix; /* of a listing */
	struct str header; /* one line, not signed */
	struct str body;
	int64_t offset, length; /* of a range */
	struct http_head response;
	struct str document; /* the body of a listing or an error */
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
		               "the URL must be http[s]://HOST[:PORT]/BUCKET[/PREFIX], with the "
		               "bucket in the path, and names of letters, digits and . _ -");
	if (!is_word(b->key_id) || !is_word(b->region) || !b->secret.n ||
	    b->secret.n > SETTING_MAX || b->ca.n > BUCKET_CA_MAX)
		return err_set(e, EINVAL,
		               "the access key, the region or the CA bundle is malformed");
	*c = (struct s3_client){ .bucket = b, .watched = -1 };
	c->http = (struct http_client){
		.host = u.host,
		.port = u.port,
		.tls = str_is(u.scheme, "https"),
		.trust.ca_pem = b->ca,
		.connect_ms = CONNECT_MS,
	};
	str_cut(str_drop(arena_printf(a, "%.*s/", STR_ARG(u.path)), 1), '/', &c->name, &c->prefix);
	return 0;
}

static struct str time_now(struct arena *a)
{
	char text[RFC3339_MAX], *out = arena_alloc(a, RFC3339_MAX);
	struct str full = clock_rfc3339(clock_wall_ns() / NS_PER_SECOND * NS_PER_SECOND, text);

	for (size_t i = 0, n = 0; i < full.n; i++)
		if (full.p[i] != '-' && full.p[i] != ':')
			out[n++] = full.p[i];
	return str_of(out);
}

static int send_signed(struct s3_client *c, struct arena *a, struct call *call, struct err *e)
{
	struct sigv4 s = { .time = time_now(a),
		           .names = STR("host;x-amz-content-sha256;x-amz-date"),
		           .payload = sha256_hex(a, call->body) };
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

static struct str printable(struct arena *a, struct str text)
{
	char *out = arena_alloc(a, MESSAGE_MAX);

	text = str_head(text, MESSAGE_MAX);
	for (size_t i = 0; i < text.n; i++)
		out[i] = text.p[i] >= ' ' && text.p[i] <= '~' ? text.p[i] : ' ';
	return str_make(out, text.n);
}

static void explain(struct s3_client *c, struct arena *a, const struct call *call, struct str code,
                    struct err *e)
{
	struct str region = http_header(&call->response, "x-amz-bucket-region");
	struct str message = xml_text(a, call->document, "Message");
	struct str quote = STR(""), remedy = STR("");

	if (!region.n)
		region = xml_text(a, call->document, "Region");
	if (c->verbose && message.n)
		quote = arena_printf(a, " (%.*s)", STR_ARG(printable(a, message)));
	if (c->verbose && str_is_name(region, 1, 64) &&
	    (!str_eq(region, c->bucket->region) || call->response.status / 100 == 3))
		remedy = arena_printf(a, "; it is in region %.*s: set AWS_REGION, and use its host",
		                      STR_ARG(region));
	err_set(e, EIO, "the bucket responded to %s with %d %s%s%s", call->method,
	        call->response.status, str_is_name(code, 1, 64) ? code.p : "", quote.p, remedy.p);
}

/* A proxy's maintenance page may have any status. Taken for a piece, it would count as damage. */
static bool is_from_store(const struct call *call)
{
	const struct http_head *h = &call->response;
	bool is_page = str_starts(http_header(h, "Content-Type"), STR("text/html"));

	if (call->body.n)
		return http_header(h, "ETag").n && h->length <= 0;
	if (call->length && h->status == 200) /* fine where the range is the whole */
		return !is_page && !call->offset && h->length == call->length;
	return !is_page || h->status == 204;
}

static enum s3_outcome broken(const struct err *e)
{
	return e->code == ETIMEDOUT ? S3_BUSY : S3_DOWN;
}

static enum s3_outcome try_once(struct s3_client *c, struct arena *a, struct call *call,
                                struct err *e)
{
	struct str code, rest, page;
	int status;

	call->document = STR_NONE;
	if (send_signed(c, a, call, e)) {
		call->response = (struct http_head){ 0 };
		return broken(e);
	}
	status = call->response.status;
	if (status == 416 && call->length && is_from_store(call))
		return S3_DONE;
	if (s3_outcome_of(status, STR_NONE) != S3_DONE) {
		http_body(&c->http, a, RESPONSE_MAX, &call->document, e);
		code = xml_text(a, call->document, "Code");
		explain(c, a, call, code, e);
		return s3_outcome_of(status, code);
	}
	if (!call->key.n && http_body(&c->http, a, RESPONSE_MAX, &call->document, e))
		return broken(e);
	rest = call->document;
	if (call->key.n ? is_from_store(call) : xml_next(&rest, "ListBucketResult", &page) > 0)
		return S3_DONE;
	err_set(e, EPROTO, "the response to %s is not that of an S3 server", call->method);
	return S3_DOWN;
}

static struct s3_retry retry_begin(const struct s3_client *c)
{
	return (struct s3_retry){ .patience = c->patience, .start_ms = clock_mono_ms() };
}

/* Sleeps until the next try. False: there is none. */
static bool retry_wait(struct s3_client *c, struct s3_retry *r, enum s3_outcome outcome,
                       struct str retry_after)
{
	int ms = s3_retry_pause(r, outcome, s3_retry_after(retry_after, clock_wall_ns()),
	                        clock_mono_ms(), rand_u64());

	return ms >= 0 && poll(&(struct pollfd){ .fd = c->watched }, 1, ms) <= 0;
}

/* call->document lives in `a`, which loses what it had. */
static int perform_within(struct s3_client *c, struct arena *a, struct call *call,
                          struct s3_retry *r, struct err *e)
{
	enum s3_outcome outcome;

	do {
		arena_release(a);
		c->http.stall_ms =
			s3_retry_silence(r, call->body.n ? WRITE_SILENCE_MS : READ_SILENCE_MS);
		outcome = try_once(c, a, call, e);
		if (outcome == S3_DONE)
			return 0;
	} while (retry_wait(c, r, outcome, http_header(&call->response, "Retry-After")));
	e->code = outcome == S3_MISSING ? ENOENT : EIO;
	return -1;
}

static int perform(struct s3_client *c, struct call *call, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct s3_retry r = retry_begin(c);

	return perform_within(c, &a, call, &r, e);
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
	return perform(c, &call, e);
}

static int download_open(struct s3_client *c, struct s3_download *d, struct s3_retry *r,
                         struct err *e)
{
	auto_arena a = ARENA_INIT, scratch = ARENA_INIT;
	struct call call = {
		.method = "GET",
		.key = key_of(c, &a, d->name),
		.header = arena_printf(&a, "Range: bytes=%lld-%lld\r\n", (long long)d->offset,
		                       (long long)d->offset + d->left - 1),
		.offset = d->offset,
		.length = d->left,
	};

	if (perform_within(c, &scratch, &call, r, e))
		return -1;
	if (call.response.status == 416 ||
	    (call.response.length >= 0 && call.response.length < d->left))
		return err_set(e, EUCLEAN, "%.*s in the bucket is too short", STR_ARG(d->name));
	d->open = true;
	return 0;
}

ssize_t s3_client_read(struct s3_client *c, struct s3_download *d, void *to, size_t n,
                       struct err *e)
{
	struct s3_retry r = retry_begin(c);
	ssize_t got;

	do {
		if (!d->open && download_open(c, d, &r, e))
			return -1;
		got = http_body_read(&c->http, to, MIN(n, (size_t)d->left), e);
		if (got > 0) {
			d->offset += got;
			d->left -= got;
			return got;
		}
		if (!got)
			err_set(e, EPROTO, "the bucket's response ended early");
		d->open = false;
	} while (retry_wait(c, &r, broken(e), STR_NONE));
	e->code = EIO;
	return -1;
}

int s3_client_delete(struct s3_client *c, struct str stem, struct err *e)
{
	for (bool more = true; more;) {
		auto_arena a = ARENA_INIT, listing = ARENA_INIT;
		struct call list = { .method = "GET", .prefix = key_of(c, &a, stem) };
		struct call one = { .method = "DELETE" };
		struct s3_retry r = retry_begin(c);

		if (perform_within(c, &listing, &list, &r, e))
			return -1;
		more = str_is(xml_text(&a, list.document, "IsTruncated"), "true");
		while (xml_next(&list.document, "Key", &one.key) > 0) {
			if (!str_starts(one.key, list.prefix) ||
			    !str_is_name(str_drop(one.key, c->prefix.n), 1, SETTING_MAX))
				return err_set(e, EPROTO,
				               "the bucket lists keys that were not asked for");
			if (perform(c, &one, e) && e->code != ENOENT)
				return -1;
			c->versioned |=
				str_is(http_header(&one.response, "x-amz-delete-marker"), "true");
		}
		more &= one.key.n > 0;
	}
	return 0;
}
