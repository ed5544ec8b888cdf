#include "codec/crypto/sigv2.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/find.h"
#include "codec/base64.h"

#include <bearssl_hmac.h>
#include <errno.h>
#include <stdlib.h>

bool sigv2_is_subresource(struct str name)
{
	struct str names = STR(
		"accelerate acl analytics attributes cors delete encryption inventory legal-hold "
		"lifecycle location logging metrics notification object-lock ownershipControls "
		"partNumber policy policyStatus publicAccessBlock replication requestPayment "
		"restore "
		"retention select select-type tagging torrent uploadId uploads versionId "
		"versioning "
		"versions website");

	return str_lists(names, ' ', name) || str_starts(name, STR("response-"));
}

/* s3cmd writes the zone as +0000. */
static bool date_parse(struct str text, int64_t *ns)
{
	auto_arena a = ARENA_INIT;

	if (str_ends(text, STR(" +0000")))
		text = arena_printf(&a, "%.*sGMT", (int)text.n - 5, text.p);
	return clock_parse_http_date(text, ns);
}

static int url_parse(const struct pairs *query, int64_t now_s, struct sigv2 *out, struct err *e)
{
	int64_t expires_s;

	*out = (struct sigv2){ sigv4_value(query, "AWSAccessKeyId"),
		               sigv4_value(query, "Signature"), sigv4_value(query, "Expires"),
		               true };
	if (!out->signature.n || !str_to_i64(out->date, &expires_s))
		return err_set(e, EPERM, "the URL needs AWSAccessKeyId, Signature and Expires");
	return now_s > expires_s ? err_set(e, EKEYEXPIRED, "the URL has expired") : 0;
}

int sigv2_parse(const struct sigv4_request *q, int64_t now_s, struct sigv2 *out, struct err *e)
{
	struct str header = sigv4_value(&q->headers, "Authorization");
	struct str time = sigv4_value(&q->headers, "X-Amz-Date");
	int64_t ns;

	if (!header.n)
		return url_parse(&q->query, now_s, out, e);
	*out = (struct sigv2){ .date = time.n ? STR("") : sigv4_value(&q->headers, "Date") };
	if (!str_cut(str_drop(header, strlen("AWS ")), ':', &out->key_id, &out->signature))
		return err_set(e, EINVAL, "the Authorization header must be AWS KEY:SIGNATURE");
	if (!date_parse(time.n ? time : out->date, &ns))
		return err_set(e, EPERM, "the request needs a valid Date or X-Amz-Date header");
	if (llabs(ns / NS_PER_SECOND - now_s) > SIGV4_SKEW_S)
		return err_set(e, ETIME, "the request's time is off by %lld s; set your clock",
		               (long long)(ns / NS_PER_SECOND - now_s));
	return 0;
}

static bool is_amazons(struct str name)
{
	return str_starts(name, STR("x-amz-"));
}

/* Those with a wanted name, sorted by it. Equal names keep their order. */
static struct pairs sorted(struct arena *a, const struct pairs *all, bool (*wanted)(struct str))
{
	struct pairs out = { arena_new_n(a, struct pair, all->n), 0 };

	for (size_t i = 0; i < all->n; i++) {
		size_t at = out.n;

		if (!wanted(all->v[i].key))
			continue;
		for (out.n++; at && str_cmp(out.v[at - 1].key, all->v[i].key) > 0; at--)
			out.v[at] = out.v[at - 1];
		out.v[at] = all->v[i];
	}
	return out;
}

struct str sigv2_text(struct arena *a, const struct sigv2 *s, const struct sigv4_request *q)
{
	struct pairs headers = sorted(a, &q->headers, is_amazons);
	struct pairs query = sorted(a, &q->query, sigv2_is_subresource);
	auto_buf b = BUF_INIT(SIZE_MAX / 2); /* no more than the request's head */

	buf_printf(&b, "%.*s\n%.*s\n%.*s\n%.*s", STR_ARG(q->method),
	           STR_ARG(sigv4_value(&q->headers, "Content-MD5")),
	           STR_ARG(sigv4_value(&q->headers, "Content-Type")), STR_ARG(s->date));
	for (size_t i = 0; i < headers.n; i++) {
		if (i && str_eq(headers.v[i].key, headers.v[i - 1].key))
			buf_char(&b, ',');
		else
			buf_printf(&b, "\n%.*s:", STR_ARG(headers.v[i].key));
		buf_str(&b, str_trim(headers.v[i].val));
	}
	buf_printf(&b, "\n%.*s", STR_ARG(q->path));
	for (size_t i = 0; i < query.n; i++)
		buf_printf(&b, "%c%.*s%s%.*s", i ? '&' : '?', STR_ARG(query.v[i].key),
		           query.v[i].val.n ? "=" : "", STR_ARG(query.v[i].val));
	return arena_str(a, buf_as_str(&b));
}

struct str sigv2_sign(struct arena *a, struct str secret, struct str text)
{
	unsigned char mac[br_sha1_SIZE];
	br_hmac_key_context k;
	br_hmac_context c;

	br_hmac_key_init(&k, &br_sha1_vtable, secret.p, secret.n);
	br_hmac_init(&c, &k, 0);
	br_hmac_update(&c, text.p, text.n);
	return base64_encode(a, str_make(mac, br_hmac_out(&c, mac)));
}
