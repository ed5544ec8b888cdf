/* ?cors of a bucket, preflight requests, and the headers that let a page read a response. */
#include "manta/s3/s3.h"

#include "policy/cors.h"

#include <errno.h>

int s3_cors_put(struct s3 *s, struct err *e)
{
	auto_buf xml = BUF_INIT(S3_SETTING_MAX);
	struct cors_rules rules;
	struct str content;

	if (s3_document(s, "CORSConfiguration", &content, e))
		return -1;
	s->code = "MalformedXML";
	if (content.n <= S3_SETTING_MAX && cors_parse(s->o.a, content, &rules, e))
		return -1;
	if (content.n <= S3_SETTING_MAX)
		cors_format(&xml, &rules);
	if (!xml.n || !buf_ok(&xml))
		return err_set(e, EINVAL, "the rules have more than %d KiB", S3_SETTING_MAX >> 10);
	s->code = NULL;
	/* Without the name, the preflight of a presigned URL still finds the bucket by its key. */
	if (s3_bucket_share(s, e) && e->code != EADDRINUSE)
		return -1;
	return s3_setting_put(s, S3_CORS, buf_as_str(&xml), e);
}

static void reply_list(struct s3 *s, const char *name, const struct strs *values)
{
	if (values->n)
		reply_header(s->r, name, strs_join(s->o.a, values, ','));
}

static void reply_rule(struct s3 *s, const struct cors_rule *rule, struct str headers)
{
	bool for_all = strs_has(&rule->origins, STR("*"));

	reply_header(s->r, "Access-Control-Allow-Origin",
	             for_all ? STR("*") : req_header(s->r, "Origin"));
	if (!for_all)
		reply_header(s->r, "Access-Control-Allow-Credentials", STR("true"));
	if (headers.n)
		reply_header(s->r, "Access-Control-Allow-Headers", headers);
	reply_list(s, "Access-Control-Allow-Methods", &rule->methods);
	reply_list(s, "Access-Control-Expose-Headers", &rule->exposed);
	reply_list(s, "Access-Control-Max-Age", &rule->max_age);
}

int s3_cors_apply(struct s3 *s, struct err *e)
{
	struct str origin = req_header(s->r, "Origin"), xml = STR_NONE;
	struct str method = req_header(s->r, "Access-Control-Request-Method");
	struct str headers = req_header(s->r, "Access-Control-Request-Headers");
	const struct cors_rule *rule;
	struct cors_rules rules;

	if (s->bucket.n && s->root.directory && s3_setting_get(s, S3_CORS, &xml, e))
		return -1;
	if (!xml.n)
		return 0;
	/* Also without an Origin: a cache must not give that response to a page. */
	reply_header(s->r, "Vary",
	             STR("Origin, Access-Control-Request-Headers, Access-Control-Request-Method"));
	if (!origin.n)
		return 0;
	if (cors_parse(s->o.a, xml, &rules, e))
		return -1;
	rule = cors_match(&rules, origin, method.n ? method : s->r->head.method, headers);
	if (rule)
		reply_rule(s, rule, headers);
	s->cors = rule;
	return 0;
}

int s3_preflight(struct s3 *s, struct err *e)
{
	if (!req_header(s->r, "Origin").n || !req_header(s->r, "Access-Control-Request-Method").n)
		return s3_fail(s, "BadRequest", EINVAL,
		               "a preflight needs Origin and Access-Control-Request-Method", e);
	if (!s->cors)
		return s3_fail(s, "AccessForbidden", EPERM,
		               "no CORS rule of the bucket allows this origin, method and headers",
		               e);
	return reply_text(s->r, 200, NULL, STR(""), e);
}
