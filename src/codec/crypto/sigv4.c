#include "codec/crypto/sigv4.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/scan.h"
#include "codec/crypto/sha256.h"
#include "codec/hex.h"

#include <bearssl_hmac.h>
#include <errno.h>
#include <stdlib.h>

#define EXPIRES_MAX (7 * INT64_C(86400))
#define NAMES_MAX   8192
#define SCOPE_MAX   128

struct str sigv4_value(const struct pairs *all, const char *name)
{
	for (size_t i = 0; i < all->n; i++)
		if (str_eq_nocase(all->v[i].key, str_of(name)))
			return all->v[i].val;
	return STR("");
}

/* An unsigned x-amz-copy-source would let the holder of an upload URL read any object. */
static int names_check(struct str names, const struct pairs *headers, struct err *e)
{
	struct str rest = names, one, last = STR("");

	if (names.n > NAMES_MAX || !str_lists_nocase(names, ';', STR("host")))
		return err_set(e, EINVAL, "SignedHeaders is too long, or lacks host");
	for (; str_next(&rest, ';', &one); last = one)
		if (str_cmp(last, one) >= 0)
			return err_set(e, EINVAL, "SignedHeaders must be sorted, without repeats");
	for (size_t i = 0; i < headers->n; i++) {
		struct str name = headers->v[i].key;

		if (str_eq_nocase(str_head(name, 6), STR("x-amz-")) &&
		    !str_lists_nocase(names, ';', name) &&
		    !str_eq_nocase(name, STR("x-amz-content-sha256")))
			return err_set(e, EPERM, "header %.*s is not signed", STR_ARG(name));
	}
	for (size_t i = 0; i < names.n; i++)
		if (names.p[i] >= 'A' && names.p[i] <= 'Z')
			return err_set(e, EINVAL, "SignedHeaders must be in lower case");
	return 0;
}

static int time_check(struct arena *a, const struct sigv4 *s, struct str expires, int64_t now_s,
                      struct err *e)
{
	const char *t = s->time.p;
	int64_t ns, age_s, life_s = SIGV4_SKEW_S;

	if (s->time.n != 16 || !str_starts(s->scope, str_head(s->time, 8)) ||
	    !clock_parse(arena_printf(a, "%.*s-%.*s-%.*s:%.*s:%.*s", 4, t, 2, t + 4, 5, t + 6, 2,
	                              t + 11, 3, t + 13),
	                 &ns))
		return err_set(e, EINVAL, "X-Amz-Date must be a time on the credential's day");
	if (s->presigned && (!str_to_i64(expires, &life_s) || life_s < 0 || life_s > EXPIRES_MAX))
		return err_set(e, EINVAL, "X-Amz-Expires must be at most a week, in seconds");
	age_s = now_s - ns / NS_PER_SECOND;
	if (s->presigned && age_s > life_s)
		return err_set(e, EKEYEXPIRED, "the URL has expired");
	if (age_s > life_s || age_s < -SIGV4_SKEW_S)
		return err_set(e, ETIME, "the request's time is off by %lld s; set your clock",
		               (long long)-age_s);
	return 0;
}

int sigv4_credential(struct str algorithm, struct str text, struct sigv4 *out, struct err *e)
{
	if (!str_is(algorithm, SIGV4_ALGORITHM))
		return err_set(e, EINVAL, "the signature's algorithm must be " SIGV4_ALGORITHM);
	if (!str_cut(text, '/', &out->key_id, &out->scope) || out->scope.n > SCOPE_MAX ||
	    !str_ends(out->scope, STR("/s3/aws4_request")))
		return err_set(e, EINVAL, "the credential must be KEY/DAY/REGION/s3/aws4_request");
	return 0;
}

int sigv4_parse(struct arena *a, const struct sigv4_request *q, int64_t now_s, struct sigv4 *out,
                struct err *e)
{
	struct str header = sigv4_value(&q->headers, "Authorization"), algorithm, one, name, value;
	struct pairs fields = { 0 };

	*out = (struct sigv4){ .presigned = !header.n, .payload = STR(SIGV4_UNSIGNED) };
	if (out->presigned) {
		for (const struct pair *p = q->query.v; p < q->query.v + q->query.n; p++)
			if (str_starts(p->key, STR("X-Amz-")))
				pairs_add(a, &fields, str_drop(p->key, 6), p->val);
		algorithm = sigv4_value(&fields, "Algorithm");
		out->time = sigv4_value(&fields, "Date");
	} else {
		str_cut(header, ' ', &algorithm, &header);
		while (fields.n < 3 && str_next(&header, ',', &one))
			if (str_cut(str_trim(one), '=', &name, &value))
				pairs_add(a, &fields, name, value);
		out->time = sigv4_value(&q->headers, "X-Amz-Date");
		out->payload = sigv4_value(&q->headers, "X-Amz-Content-Sha256");
	}
	if (sigv4_credential(algorithm, sigv4_value(&fields, "Credential"), out, e))
		return -1;
	if (!out->payload.n)
		return err_set(e, EINVAL, "header x-amz-content-sha256 is missing");
	out->names = sigv4_value(&fields, "SignedHeaders");
	out->signature = sigv4_value(&fields, "Signature");
	return names_check(out->names, &q->headers, e)
	               ?: time_check(a, out, sigv4_value(&fields, "Expires"), now_s, e);
}

static struct str hmac(struct str key, struct str text, unsigned char out[32])
{
	br_hmac_key_context k;
	br_hmac_context c;

	br_hmac_key_init(&k, &br_sha256_vtable, key.p, key.n);
	br_hmac_init(&c, &k, 0);
	br_hmac_update(&c, text.p, text.n);
	return str_make(out, br_hmac_out(&c, out));
}

void sigv4_derive(struct arena *a, struct sigv4 *s, struct str secret)
{
	struct str key = arena_printf(a, "AWS4%.*s", STR_ARG(secret));

	for (struct str rest = s->scope, part; str_next(&rest, '/', &part);)
		key = hmac(key, part, s->key);
}

struct str sigv4_escape(struct arena *a, struct str text, bool keep_slashes)
{
	static const char digits[] = "0123456789ABCDEF";
	char *out = arena_alloc(a, 3 * text.n + 1);
	size_t n = 0;

	for (size_t i = 0; i < text.n; i++) {
		char c = text.p[i];

		if (str_name_char(c, false) || c == '~' || (c == '/' && keep_slashes)) {
			out[n++] = c;
		} else {
			out[n++] = '%';
			out[n++] = digits[(unsigned char)c >> 4];
			out[n++] = digits[c & 15];
		}
	}
	return str_make(out, n);
}

static int by_name_and_value(const void *left, const void *right)
{
	const struct pair *a = left, *b = right;

	return str_cmp(a->key, b->key) ?: str_cmp(a->val, b->val);
}

static void put_query(struct arena *a, struct buf *b, const struct pairs *query)
{
	struct pair *v = arena_new_n(a, struct pair, query->n + 1);
	size_t n = 0;

	for (size_t i = 0; i < query->n; i++)
		if (!str_is(query->v[i].key, "X-Amz-Signature"))
			v[n++] = (struct pair){ sigv4_escape(a, query->v[i].key, false),
				                sigv4_escape(a, query->v[i].val, false) };
	qsort(v, n, sizeof(*v), by_name_and_value);
	for (size_t i = 0; i < n; i++)
		buf_printf(b, "%s%s=%s", i ? "&" : "", v[i].key.p, v[i].val.p);
	buf_char(b, '\n');
}

/* Repeated headers are joined, and runs of blanks become one. */
static void put_header(struct buf *b, const struct pairs *headers, struct str name)
{
	const char *separator = "";

	buf_printf(b, "%.*s:", STR_ARG(name));
	for (size_t i = 0; i < headers->n; i++) {
		struct str value = headers->v[i].val;

		if (!str_eq_nocase(headers->v[i].key, name))
			continue;
		buf_puts(b, separator);
		separator = ",";
		for (size_t k = 0; k < value.n; k++)
			if (value.p[k] != ' ' || (k && value.p[k - 1] != ' '))
				buf_char(b, value.p[k]);
	}
	buf_char(b, '\n');
}

struct str sigv4_sign_text(struct arena *a, const struct sigv4 *s, struct str text)
{
	unsigned char mac[32];

	return hex_encode(a, hmac(str_make(s->key, sizeof(s->key)), text, mac));
}

static struct str sign(struct arena *a, const struct sigv4 *s, const char *kind, struct str tail)
{
	return sigv4_sign_text(a, s,
	                       arena_printf(a, "%s\n%.*s\n%.*s\n%.*s", kind, STR_ARG(s->time),
	                                    STR_ARG(s->scope), STR_ARG(tail)));
}

struct str sigv4_sign(struct arena *a, const struct sigv4 *s, const struct sigv4_request *q)
{
	auto_buf b = BUF_INIT(SIZE_MAX / 2); /* at most three times the request's head */

	buf_printf(&b, "%.*s\n%s\n", STR_ARG(q->method), sigv4_escape(a, q->path, true).p);
	put_query(a, &b, &q->query);
	for (struct str rest = s->names, name; str_next(&rest, ';', &name);)
		put_header(&b, &q->headers, name);
	buf_printf(&b, "\n%.*s\n%.*s", STR_ARG(s->names), STR_ARG(s->payload));
	return sign(a, s, SIGV4_ALGORITHM, sha256_hex(a, buf_as_str(&b)));
}

struct str sigv4_sign_chunk(struct arena *a, const struct sigv4 *s, struct str previous,
                            struct str hash)
{
	return sign(a, s, SIGV4_ALGORITHM "-PAYLOAD",
	            arena_printf(a, "%.*s\n%s\n%.*s", STR_ARG(previous), sha256_hex(a, STR("")).p,
	                         STR_ARG(hash)));
}

bool sigv4_equal(struct str a, struct str b)
{
	int difference = a.n != b.n;

	for (size_t i = 0; i < a.n && i < b.n; i++)
		difference |= a.p[i] ^ b.p[i];
	return !difference;
}
