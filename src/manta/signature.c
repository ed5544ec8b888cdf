#include "manta/signature.h"

#include "base/find.h"

#include <errno.h>
#include <stdlib.h>
#include <strings.h>

#define SIGNED_MAX (32 << 10)

static int fail_with(int code, struct err *e)
{
	e->code = code;
	return -1;
}

/* Manta writes a user's key as /LOGIN/USER/keys/KEY, and CloudAPI as /LOGIN/users/USER/keys/KEY. */
static struct str with_cloudapi_key_id(struct arena *a, struct str header)
{
	ptrdiff_t at = str_find_str(header, STR("keyId=\"/"));
	struct str login, tail, user, rest;

	if (at < 0 || !str_cut(str_drop(header, (size_t)at + 8), '/', &login, &tail) ||
	    !str_cut(tail, '/', &user, &rest) || !str_starts(rest, STR("keys/")))
		return header;
	return arena_printf(a, "%.*susers/%.*s", STR_ARG(str_head(header, header.n - tail.n)),
	                    STR_ARG(tail));
}

int manta_signature_of_headers(struct arena *a, const struct http_head *h, int64_t now,
                               struct manta_signature *out, struct err *e)
{
	struct httpsig_request request = { h->method, h->target, h->headers };

	out->roles = http_header(h, "Role");
	if (httpsig_parse(a, with_cloudapi_key_id(a, http_header(h, "Authorization")), &out->sig,
	                  e) ||
	    httpsig_string(a, &out->sig, &request, &out->text, e))
		return fail_with(EACCES, e);
	return httpsig_check_date(&out->sig, &request, now, e);
}

static int by_name(const void *left, const void *right)
{
	struct str a = ((const struct pair *)left)->key, b = ((const struct pair *)right)->key;
	int order = strncasecmp(a.p, b.p, a.n < b.n ? a.n : b.n);

	if (order)
		return order;
	return a.n == b.n ? str_cmp(b, a) : a.n < b.n ? -1 : 1;
}

static int url_text(struct arena *a, const struct http_head *h, struct pairs *query,
                    struct str *out, struct err *e)
{
	struct str methods =
		pairs_value(query, "method").n ? pairs_value(query, "method") : h->method;
	auto_buf b = BUF_INIT(SIGNED_MAX);
	char separator = '\n';

	if (!str_lists(methods, ',', h->method))
		return err_set(e, EINVAL, "the URL was not signed for %.*s", STR_ARG(h->method));
	buf_printf(&b, "%.*s\n%.*s\n%.*s", STR_ARG(methods), STR_ARG(http_header(h, "Host")),
	           STR_ARG(h->path));
	qsort(query->v, query->n, sizeof(*query->v), by_name);
	for (const struct pair *p = query->v; p < query->v + query->n; p++) {
		if (str_is(p->key, "signature"))
			continue;
		buf_char(&b, separator);
		http_escape(&b, p->key);
		buf_char(&b, '=');
		http_escape(&b, p->val);
		separator = '&';
	}
	*out = arena_str(a, buf_as_str(&b));
	return buf_ok(&b) ? 0 : err_set(e, EINVAL, "the signed URL is too long");
}

int manta_signature_of_url(struct arena *a, const struct http_head *h, int64_t now,
                           struct manta_signature *out, struct err *e)
{
	struct pairs query = { 0 };
	struct str header;
	int64_t expires;

	if (!http_query(a, h->query, &query) ||
	    !str_to_i64(pairs_value(&query, "expires"), &expires))
		return err_set(e, EKEYEXPIRED,
		               "a signed URL needs `expires`, in seconds since 1970");
	if (now > expires)
		return err_set(e, EKEYEXPIRED, "the signed URL has expired");
	out->roles = pairs_value(&query, "role");
	header = arena_printf(a, "Signature keyId=\"%.*s\",algorithm=\"%.*s\",signature=\"%.*s\"",
	                      STR_ARG(pairs_value(&query, "keyId")),
	                      STR_ARG(pairs_value(&query, "algorithm")),
	                      STR_ARG(pairs_value(&query, "signature")));
	if (httpsig_parse(a, with_cloudapi_key_id(a, header), &out->sig, e) ||
	    url_text(a, h, &query, &out->text, e))
		return fail_with(EKEYEXPIRED, e);
	return 0;
}
