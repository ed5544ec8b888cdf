/* The same bytes as a bucket's policy, a form's policy, CORS rules, a form's body and a request
 * that is signed with version 2. Formatted rules parse again, and a form yields no more than it
 * holds. */
#include "codec/crypto/sigv2.h"
#include "codec/form_data.h"
#include "http/parse.h"
#include "policy/bucket_policy.h"
#include "policy/cors.h"
#include "policy/post_policy.h"

#include <errno.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static void as_policies(struct arena *a, struct str all)
{
	struct pair facts[] = { { STR("aws:SourceIp"), STR("10.0.0.1") },
		                { STR("key"), STR("k") } };
	struct bucket_request q = { .permission = STR("GetObject"),
		                    .resource = STR("b/k"),
		                    .facts = { facts, 2 } };
	struct post_limits limits = { 0 };
	struct bucket_policy policy;
	struct err e;

	if (bucket_policy_parse(a, all, STR("b"), &policy, &e) == 0 &&
	    bucket_policy_judge(&policy, &q) == BUCKET_ALLOWS &&
	    !bucket_policy_allows_anyone(&policy))
		abort();
	post_policy_check(a, all, &q.facts, 0, &limits, &e);
}

static void as_cors(struct arena *a, struct str all)
{
	auto_buf xml = BUF_INIT(SIZE_MAX / 2);
	struct cors_rules rules;
	struct err e;

	if (cors_parse(a, all, &rules, &e))
		return;
	cors_match(&rules, STR("https://a"), STR("GET"), STR("a, b"));
	cors_format(&xml, &rules);
	if (cors_parse(a, buf_as_str(&xml), &rules, &e))
		abort();
}

static void as_form(struct arena *a, struct str all)
{
	struct source_slice slice = { all.p, all.n, all.n % 16 };
	struct form_part part;
	struct err e;
	struct form_data *f = form_data_open(a, STR("multipart/form-data; boundary=x"),
	                                     source_of_slice(&slice), &e);

	while (form_data_next(f, &part, &e) > 0)
		if (source_drain(form_data_content(f), all.n, &e) < 0 && e.code == EFBIG)
			abort();
	form_data_open(a, all, source_of_slice(&slice), &e);
}

static void as_request(struct arena *a, struct str all)
{
	struct http_head h = { 0 };
	struct sigv4_request q;
	struct sigv2 s;
	struct err e;
	int status;
	ptrdiff_t end = http_head_end(all, &status, &e);

	if (end <= 0 || http_parse_request(a, str_head(all, (size_t)end), &h, &status, &e))
		return;
	q = (struct sigv4_request){ .method = h.method, .path = h.path, .headers = h.headers };
	if (http_query(a, h.query, &q.query) && sigv2_parse(&q, 0, &s, &e) == 0)
		sigv2_text(a, &s, &q);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;

	as_policies(&a, str_make(p, n));
	as_cors(&a, str_make(p, n));
	as_form(&a, str_make(p, n));
	as_request(&a, str_make(p, n));
	return 0;
}
