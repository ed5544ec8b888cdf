#include "policy/bucket_policy.h"

#include "codec/json.h"

#include <errno.h>

#define S3_ARN  "arn:aws:s3:::"
#define IAM_ARN "arn:aws:iam::"

/* So that a misspelled action is noticed. Common policies also name some that nothing here needs.
 */
#define ACTIONS                                                                                    \
	"abortmultipartupload bypassgovernanceretention createbucket deletebucket "                \
	"deletebucketpolicy deleteobject deleteobjecttagging deleteobjectversion "                 \
	"deleteobjectversiontagging getaccelerateconfiguration getbucketacl getbucketcors "        \
	"getbucketlocation getbucketlogging getbucketnotification "                                \
	"getbucketobjectlockconfiguration getbucketownershipcontrols getbucketpolicy "             \
	"getbucketpolicystatus getbucketpublicaccessblock getbucketrequestpayment "                \
	"getbuckettagging getbucketversioning getbucketwebsite getencryptionconfiguration "        \
	"getlifecycleconfiguration getobject getobjectacl getobjectattributes getobjectlegalhold " \
	"getobjectretention getobjecttagging getobjecttorrent getobjectversion "                   \
	"getobjectversionacl getobjectversionattributes getobjectversiontagging "                  \
	"getreplicationconfiguration listallmybuckets listbucket listbucketmultipartuploads "      \
	"listbucketversions listmultipartuploadparts putbucketacl putbucketcors "                  \
	"putbucketobjectlockconfiguration putbucketpolicy putbucketpublicaccessblock "             \
	"putbuckettagging putbucketversioning putlifecycleconfiguration putobject putobjectacl "   \
	"putobjectlegalhold putobjectretention putobjecttagging putobjectversionacl "              \
	"putobjectversiontagging restoreobject"

struct patterns {
	struct strs globs; /* without "s3:" or S3_ARN; actions in lower case */
	bool negated;
};

struct bucket_statement {
	struct str effect;
	struct strs principals;
	struct patterns actions, resources;
	struct bucket_condition *conditions;
	size_t n;
};

struct parser {
	struct json_reader json;
	struct arena *a;
	struct str bucket;
	struct bucket_policy *policy;
	struct err *e;
};

static int invalid(struct parser *p, const char *why, struct str what)
{
	return err_set(p->e, EINVAL, "%.*s %s", STR_ARG(str_head(what, 200)), why);
}

/* The reader keeps its own errors, and a repeated member would hide the first. */
static int member_next(struct parser *p, struct strs *seen, struct str *name)
{
	if (!json_next_member(&p->json, name))
		return 0;
	if (strs_has(seen, *name))
		return invalid(p, "is there twice", *name);
	strs_add(p->a, seen, *name);
	return 1;
}

/* One value or a list. Numbers and booleans count as their text. */
static int values_read(struct parser *p, struct str name, struct strs *out)
{
	struct json_reader *r = &p->json;
	bool is_list = json_peek(r) == JSON_ARRAY && json_enter_array(r);

	*out = (struct strs){ 0 };
	while (is_list ? json_next_item(r) : !out->n) {
		bool is_raw = json_peek(r) == JSON_NUMBER || json_peek(r) == JSON_BOOL;
		struct str value;

		if (!(is_raw ? json_read_raw(r, &value) : json_read_str(r, &value)))
			return invalid(p, "must be a string or a list of strings", name);
		if (str_contains(value, "${"))
			return invalid(p, "has a policy variable, which is not supported", value);
		strs_add(p->a, out, value);
	}
	return out->n ? 0 : invalid(p, "is empty", name);
}

bool bucket_principal_parse(struct str text, struct str *account, struct str *user)
{
	struct str rest;

	*account = text;
	*user = STR_NONE;
	if (!str_starts(text, STR(IAM_ARN)))
		return str_is_name(text, 1, 64);
	str_cut(str_drop(text, strlen(IAM_ARN)), ':', account, &rest);
	if (str_starts(rest, STR("user/")))
		*user = str_drop(rest, strlen("user/"));
	return str_is_name(*account, 1, 64) && (user->n || str_is(rest, "root"));
}

static int principals_read(struct parser *p, struct strs *out)
{
	struct strs seen = { 0 }, values;
	struct str kind, account, user;
	int rc;

	if (json_peek(&p->json) != JSON_OBJECT) {
		if (values_read(p, STR("Principal"), out))
			return -1;
		return out->n == 1 && str_is(out->v[0], "*")
		               ? 0
		               : invalid(p, "must be \"*\" or {\"AWS\": ...}", STR("Principal"));
	}
	json_enter_object(&p->json);
	while ((rc = member_next(p, &seen, &kind)) > 0) {
		if (!str_is(kind, "AWS") && !str_is(kind, "CanonicalUser"))
			return invalid(p, "is not supported as a principal", kind);
		if (values_read(p, kind, &values))
			return -1;
		for (const struct str *v = values.v; v < values.v + values.n; v++) {
			strs_add(p->a, out, *v);
			if (str_is(*v, "*"))
				continue;
			if (!bucket_principal_parse(*v, &account, &user))
				return invalid(p,
				               "is neither " IAM_ARN "LOGIN:root nor " IAM_ARN
				               "LOGIN:user/USER",
				               *v);
			strs_add(p->a, &p->policy->principals, *v);
		}
	}
	return rc;
}

static int action_check(struct parser *p, struct str *action)
{
	struct str glob = arena_lower(p->a, *action);

	if (str_is(glob, "*"))
		return 0;
	for (struct str rest = STR(ACTIONS), one;
	     str_starts(glob, STR("s3:")) && str_next(&rest, ' ', &one);) {
		if (str_glob(str_drop(glob, 3), one)) {
			*action = str_drop(glob, 3);
			return 0;
		}
	}
	return invalid(p, "is not an action of this store", *action);
}

static int resource_check(struct parser *p, struct str *resource)
{
	struct str glob = str_drop(*resource, strlen(S3_ARN)), bucket, key;

	if (str_is(*resource, "*"))
		return 0;
	str_cut(glob, '/', &bucket, &key);
	if (!str_starts(*resource, STR(S3_ARN)) || !str_glob(bucket, p->bucket))
		return invalid(p, "is not " S3_ARN "BUCKET or BUCKET/KEY of this bucket",
		               *resource);
	*resource = glob;
	return 0;
}

static int patterns_read(struct parser *p, struct str name, struct patterns *out,
                         int (*check)(struct parser *, struct str *))
{
	if (out->globs.n)
		return invalid(p, "cannot stand beside its opposite", name);
	out->negated = str_starts(name, STR("Not"));
	if (values_read(p, name, &out->globs))
		return -1;
	for (size_t i = 0; i < out->globs.n; i++)
		if (check(p, &out->globs.v[i]))
			return -1;
	return 0;
}

static int conditions_read(struct parser *p, struct bucket_statement *s)
{
	struct bucket_condition c = { 0 };
	struct str operator_;

	json_enter_object(&p->json);
	while (json_next_member(&p->json, &operator_)) {
		json_enter_object(&p->json);
		while (json_next_member(&p->json, &c.key)) {
			if (values_read(p, c.key, &c.values) ||
			    bucket_condition_init(&c, operator_, p->e))
				return -1;
			s->conditions = arena_more(p->a, s->conditions, s->n, sizeof(c));
			s->conditions[s->n++] = c;
		}
	}
	return 0;
}

static int element_read(struct parser *p, struct str name, struct bucket_statement *s)
{
	struct str id;

	if (str_is(name, "Sid") || str_is(name, "Effect"))
		return json_read_str(&p->json, str_is(name, "Sid") ? &id : &s->effect)
		               ? 0
		               : invalid(p, "must be a string", name);
	if (str_is(name, "Principal"))
		return principals_read(p, &s->principals);
	if (str_is(name, "Action") || str_is(name, "NotAction"))
		return patterns_read(p, name, &s->actions, action_check);
	if (str_is(name, "Resource") || str_is(name, "NotResource"))
		return patterns_read(p, name, &s->resources, resource_check);
	return str_is(name, "Condition") ? conditions_read(p, s)
	                                 : invalid(p, "is not supported in a statement", name);
}

static int statement_read(struct parser *p)
{
	struct bucket_policy *all = p->policy;
	struct bucket_statement s = { 0 };
	struct strs seen = { 0 };
	struct str name;
	int rc;

	json_enter_object(&p->json);
	while ((rc = member_next(p, &seen, &name)) > 0)
		if (element_read(p, name, &s))
			return -1;
	if (rc)
		return -1;
	if (!(str_is(s.effect, "Allow") || str_is(s.effect, "Deny")) || !s.principals.n ||
	    !s.actions.globs.n || !s.resources.globs.n)
		return invalid(p,
		               "needs an Effect (Allow or Deny), a Principal, an Action and a "
		               "Resource",
		               STR("a statement"));
	ARENA_APPEND(p->a, all, s);
	return 0;
}

static int document_read(struct parser *p)
{
	struct json_reader *r = &p->json;
	struct strs seen = { 0 };
	struct str name, value;
	int rc;

	json_enter_object(r);
	while ((rc = member_next(p, &seen, &name)) > 0) {
		if (str_is(name, "Statement") && json_peek(r) == JSON_ARRAY) {
			for (json_enter_array(r); json_next_item(r);)
				if (statement_read(p))
					return -1;
		} else if (str_is(name, "Statement")) {
			if (statement_read(p))
				return -1;
		} else if (!(str_is(name, "Id") || str_is(name, "Version")) ||
		           !json_read_str(r, &value)) {
			return invalid(p, "is not supported in a policy", name);
		} else if (str_is(name, "Version") && !str_is(value, "2012-10-17") &&
		           !str_is(value, "2008-10-17")) {
			return invalid(p, "must be 2012-10-17", name);
		}
	}
	return rc;
}

int bucket_policy_parse(struct arena *a, struct str json, struct str bucket,
                        struct bucket_policy *out, struct err *e)
{
	struct parser p = { json_reader_of(a, json), a, bucket, out, e };
	int rc;

	*out = (struct bucket_policy){ 0 };
	if (json.n > BUCKET_POLICY_MAX)
		return err_set(e, EINVAL, "a policy has at most %d KiB", BUCKET_POLICY_MAX >> 10);
	rc = document_read(&p);
	if ((!rc || p.json.err.code) && json_finish(&p.json, e))
		return err_wrap(e, "the policy");
	return rc || out->n ? rc : err_set(e, EINVAL, "the policy has no Statement");
}

static bool patterns_match(const struct patterns *p, struct str text)
{
	for (size_t i = 0; i < p->globs.n; i++)
		if (str_glob(p->globs.v[i], text))
			return !p->negated;
	return p->negated;
}

/* What the statement would mean for the caller if it were an Allow. */
static enum bucket_verdict principals_match(const struct bucket_policy *p, const struct strs *names,
                                            const struct bucket_request *q)
{
	enum bucket_verdict best = BUCKET_SILENT;

	for (size_t i = 0; i < names->n; i++) {
		const struct str *id = pairs_get(&p->ids, names->v[i]);

		if (str_is(names->v[i], "*") || (id && q->user_id.n && str_eq(*id, q->user_id)))
			return BUCKET_ALLOWS;
		if (id && q->account_id.n && str_eq(*id, q->account_id))
			best = BUCKET_ALLOWS_ACCOUNT;
	}
	return best;
}

enum bucket_verdict bucket_policy_judge(const struct bucket_policy *p,
                                        const struct bucket_request *q)
{
	auto_arena a = ARENA_INIT;
	struct str action = arena_lower(&a, q->permission);
	enum bucket_verdict best = BUCKET_SILENT;

	for (size_t i = 0; i < p->n; i++) {
		const struct bucket_statement *s = &p->v[i];
		enum bucket_verdict verdict = principals_match(p, &s->principals, q);
		bool applies = verdict && patterns_match(&s->actions, action) &&
		               patterns_match(&s->resources, q->resource);

		for (size_t k = 0; applies && k < s->n; k++)
			applies = bucket_condition_holds(&s->conditions[k], &q->facts);
		if (applies && str_is(s->effect, "Deny"))
			return BUCKET_DENIES;
		if (applies && verdict > best)
			best = verdict;
	}
	return best;
}

bool bucket_policy_gives(const struct bucket_policy *p, struct str permission)
{
	auto_arena a = ARENA_INIT;
	struct str action = arena_lower(&a, permission);

	for (const struct bucket_statement *s = p->v; s < p->v + p->n; s++)
		if (str_is(s->effect, "Allow") && patterns_match(&s->actions, action))
			return true;
	return false;
}

static bool allows_anyone(const struct bucket_policy *p, bool from_anywhere)
{
	for (const struct bucket_statement *s = p->v; s < p->v + p->n; s++) {
		bool open = str_is(s->effect, "Allow") && strs_has(&s->principals, STR("*"));

		for (size_t k = 0; open && from_anywhere && k < s->n; k++)
			open = !bucket_condition_limits_address(&s->conditions[k]);
		if (open)
			return true;
	}
	return false;
}

bool bucket_policy_is_public(const struct bucket_policy *p)
{
	return allows_anyone(p, true);
}

bool bucket_policy_allows_anyone(const struct bucket_policy *p)
{
	return allows_anyone(p, false);
}
