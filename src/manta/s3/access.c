/* May the caller do this? A Deny in the bucket's policy comes first. Then the bucket's account may
 * do everything, and its users what their roles allow. Anybody else needs the policy or an ACL. */
#include "manta/s3/s3.h"

#include "api/auth/access.h"
#include "api/auth/source_ip.h"
#include "base/agreed_time.h"
#include "base/clock.h"

#include <errno.h>

/* No policy gives these to another account: they would let it keep the bucket, or destroy it. */
#define OWNERS_ONLY "PutBucket* DeleteBucket* GetBucketPolicy* Put*Configuration Bypass*"

bool s3_is_own(const struct s3 *s)
{
	return who(s->r)->login.n && str_eq(who(s->r)->login, s->owner);
}

struct str s3_owner_id(const struct s3 *s)
{
	return s3_is_own(s) ? who(s->r)->account->id : s->owner_id;
}

void s3_put_account(struct s3 *s)
{
	xml_put(s->xml, "ID", s3_owner_id(s));
	xml_put(s->xml, "DisplayName", s->owner);
}

void s3_put_owner(struct s3 *s)
{
	buf_puts(s->xml, "<Owner>");
	s3_put_account(s);
	buf_puts(s->xml, "</Owner>");
}

int s3_owner_check(struct s3 *s, const char *header, struct err *e)
{
	struct str expected = req_header(s->r, header);

	if (!expected.p || str_eq(expected, s->owner) || str_eq(expected, s3_owner_id(s)))
		return 0;
	return err_set(
		e, EPERM,
		"bucket %.*s does not belong to the account in %s, or is not shared with you",
		STR_ARG(s->bucket), header);
}

static struct pairs facts_of(struct s3 *s, struct arena *a)
{
	static const char *const headers[][2] = {
		{ "aws:Referer", "Referer" },
		{ "aws:UserAgent", "User-Agent" },
		{ "s3:x-amz-acl", "x-amz-acl" },
		{ "s3:x-amz-copy-source", "x-amz-copy-source" },
		{ "s3:x-amz-metadata-directive", "x-amz-metadata-directive" },
		{ "s3:if-match", "If-Match" },
		{ "s3:if-none-match", "If-None-Match" },
	};
	static const char *const parameters[] = { "s3:prefix", "s3:delimiter", "s3:max-keys" };
	struct pairs facts = { 0 };

	pairs_add(a, &facts, STR("aws:SourceIp"), api_source_ip(s->r));
	pairs_add(a, &facts, STR("aws:SecureTransport"), STR("true"));
	pairs_add(a, &facts, STR("aws:CurrentTime"),
	          clock_rfc3339(agreed_request_ns(), arena_alloc(a, RFC3339_MAX)));
	for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++)
		pairs_add(a, &facts, str_of(headers[i][0]), req_header(s->r, headers[i][1]));
	for (size_t i = 0; i < sizeof(parameters) / sizeof(parameters[0]); i++)
		if (s3_is_among(s->route->parameters, str_of(parameters[i] + 3)))
			pairs_add(a, &facts, str_of(parameters[i]),
			          req_query(s->r, parameters[i] + 3));
	return facts;
}

static enum bucket_verdict policy_judge(struct s3 *s, const char *permission, struct str key,
                                        struct pairs facts)
{
	const struct principal *p = who(s->r);
	auto_arena a = ARENA_INIT;

	return bucket_policy_judge(
		s->policy, &(struct bucket_request){
				   .account_id = p->account ? p->account->id : STR_NONE,
				   .user_id = p->user_id,
				   .permission = str_of(permission),
				   .resource = arena_printf(&a, "%.*s%s%.*s", STR_ARG(s->bucket),
	                                                    key.n ? "/" : "", STR_ARG(key)),
				   .facts = facts,
			   });
}

/* Where the policy names another account, that account decides for its users. */
static bool own_rules_allow(struct s3 *s, const char *action, struct str path)
{
	struct err ignored;

	return !*action || api_authorize(s->r, action, &(struct policy_resource){ .path = path },
	                                 &ignored) == 0;
}

static bool policy_grants(struct s3 *s, enum bucket_verdict verdict, bool by_own_rules)
{
	if (verdict == BUCKET_SILENT || s3_is_own(s))
		return verdict == BUCKET_ALLOWS;
	if (s3_is_blocked(s, "RestrictPublicBuckets") && bucket_policy_is_public(s->policy))
		return false;
	return verdict == BUCKET_ALLOWS || by_own_rules;
}

/* The account can always mend its policy. */
static bool policy_denies(struct s3 *s, enum bucket_verdict verdict, const char *permission)
{
	return verdict == BUCKET_DENIES && !(s3_is_own(s) && !who(s->r)->user.n &&
	                                     str_ends(str_of(permission), STR("BucketPolicy")));
}

int s3_denied(struct s3 *s, const char *permission, struct err *e)
{
	s->code = NULL;
	if (!who(s->r)->login.n)
		return err_set(e, EPERM, "s3:%s is not allowed here without a signature",
		               permission);
	return err_set(e, EPERM,
	               "bucket %.*s of account %.*s does not allow you s3:%s; ask its owner",
	               STR_ARG(s->bucket), STR_ARG(s->owner), permission);
}

int s3_authorize_at(struct s3 *s, const char *permission, const char *action, struct str key,
                    struct str path, struct err *e)
{
	struct object_name name = { path, true, s->version };
	bool own = s3_is_own(s);
	enum bucket_verdict verdict = BUCKET_SILENT;
	auto_arena a = ARENA_INIT;

	if (s3_policy_load(s, e))
		return -1;
	if (s->policy->n)
		verdict = policy_judge(s, permission, key, facts_of(s, &a));
	s->by_grant = false;
	if (policy_denies(s, verdict, permission))
		return err_set(e, EPERM, "the policy of bucket %.*s denies s3:%s",
		               STR_ARG(s->bucket), permission);
	if (own && (!*action || manta_authorize_name(s->r, action, name, e) == 0))
		return 0;
	if (own && e->code != EPERM)
		return -1;
	s->by_grant = (own || !s3_is_among(OWNERS_ONLY, str_of(permission))) &&
	              (policy_grants(s, verdict, !own && own_rules_allow(s, action, path)) ||
	               s3_acl_grants(s, permission));
	if (s->by_grant)
		return 0;
	return own ? -1 : s3_denied(s, permission, e);
}

static const char *permission_of(struct str action, bool is_bucket)
{
	if (str_is(action, "getdirectory"))
		return "ListBucket";
	if (str_starts(action, STR("delete")))
		return is_bucket ? "DeleteBucket" : "DeleteObject";
	return is_bucket ? NULL : str_starts(action, STR("get")) ? "GetObject" : "PutObject";
}

int s3_deny_check(struct req *r, const char *action, struct str path, struct err *e)
{
	static const struct s3_route no_route = { .parameters = "" };
	auto_arena a = ARENA_INIT;
	struct s3 s = { .r = r, .o = { .api = api_of(r), .a = &a }, .route = &no_route };
	const char *permission;
	struct object_path p;
	struct pairs facts;

	if (object_path_parse(&a, path, &p, e))
		return -1;
	if (!object_path_in(&p, "stor") || p.names.n < 2 ||
	    !(permission = permission_of(str_of(action), p.names.n == 2)))
		return 0;
	s.bucket = p.names.v[1];
	if (s3_bucket_find(&s, p.login, STR_NONE, e) || s3_policy_load(&s, e))
		return -1;
	if (!s.policy->n)
		return 0;
	if (p.names.n > 2)
		s.key = str_drop(p.text, object_path_head(&p, 2).n + 1);
	if (s.key.n && str_ends(str_of(action), STR("directory")))
		s.key = arena_printf(&a, "%.*s/", STR_ARG(s.key));
	facts = facts_of(&s, &a);
	if (strcmp(permission, "ListBucket") == 0) {
		pairs_add(&a, &facts, STR("s3:prefix"), s.key.n ? s.key : STR(""));
		pairs_add(&a, &facts, STR("s3:delimiter"), STR("/"));
		s.key = STR_NONE;
	}
	if (policy_judge(&s, permission, s.key, facts) != BUCKET_DENIES)
		return 0;
	return err_set(e, EPERM, "the policy of bucket %.*s denies s3:%s", STR_ARG(s.bucket),
	               permission);
}

int s3_authorize_keys(struct s3 *s, const char *action, struct str prefix, struct err *e)
{
	const struct policy_resource keys = {
		.path = arena_printf(s->o.a, "/%.*s/stor/%.*s/%.*s*", STR_ARG(s->owner),
		                     STR_ARG(s->bucket), STR_ARG(prefix)),
	};

	if (api_authorize(s->r, action, &keys, e) == 0)
		return 0;
	return err_set(e, EPERM,
	               "user %.*s may not %s on all of %.*s, as this setting would; it needs a "
	               "rule that names that path",
	               STR_ARG(who(s->r)->user), action, STR_ARG(str_head(keys.path, 100)));
}

/* "GetObjectVersion" for "GetObject", and the like, if a version is selected. */
static const char *version_permission(struct s3 *s, const char *permission)
{
	struct str name = str_of(permission);
	size_t cut = (size_t)str_find_str(name, STR("Object")) + strlen("Object");

	if (!s->version.n ||
	    !s3_is_among("GetObject DeleteObject *ObjectTagging *ObjectAcl *ObjectAttributes",
	                 name))
		return permission;
	return arena_printf(s->o.a, "%.*sVersion%s", (int)cut, permission, permission + cut).p;
}

int s3_authorize(struct s3 *s, const char *permission, const char *action, struct err *e)
{
	permission = version_permission(s, permission);
	if (s3_authorize_at(s, permission, action, s->key, s->path, e))
		return -1;
	if (!s->admitted.permission)
		s->admitted = (typeof(s->admitted)){ permission, action, s->by_grant };
	return 0;
}

struct s3_right s3_right_of(struct s3 *s)
{
	return (struct s3_right){
		.owner = s->owner,
		.bucket = s->bucket,
		.key = s->key,
		.path = s->path,
		.version = s->version,
		.permission = str_of(s->admitted.permission),
		.facts = facts_of(s, s->o.a),
		.by_grant = s->admitted.by_grant,
		.own_rules_allow = !s3_is_own(s) && own_rules_allow(s, s->admitted.action, s->path),
	};
}

/* The caller's key, roles and rules are watched as in every API. */
bool s3_right_holds(struct s3 *s, const struct s3_right *right)
{
	const char *permission = arena_cstr(s->o.a, right->permission);
	enum bucket_verdict verdict = policy_judge(s, permission, s->key, right->facts);

	return !policy_denies(s, verdict, permission) &&
	       (!right->by_grant || policy_grants(s, verdict, right->own_rules_allow) ||
	        s3_acl_grants(s, permission));
}

bool s3_may_list(struct s3 *s)
{
	struct err ignored;

	return s3_authorize_at(s, "ListBucket", "getdirectory", STR_NONE, s->path, &ignored) == 0;
}

/* Only who may list the bucket learns that a key is missing. */
void s3_error_conceal(struct s3 *s, struct err *e)
{
	if (s->route && !s3_is_own(s) && s->root.directory && e->code == ENOENT &&
	    s->route->target == S3_OBJECT && !s->code && !s3_may_list(s))
		s3_denied(s, s->route->permission ?: "GetObject", e);
}
