/* ?policy and ?publicAccessBlock of a bucket. */
#include "manta/s3/s3.h"

#include "api/auth/access.h"
#include "codec/rec.h"
#include "store/view_records.h"

#include <errno.h>

#define PRINCIPALS_MAX 100

/* The principals are bound to ids, so that whoever gets a login later inherits nothing. */
struct stored_policy {
	struct str json;
	struct pairs ids;
};

static const struct field stored_policy_fields[] = {
	FIELD(1, stored_policy, json, "json", 0),
	FIELD(2, stored_policy, ids, "ids", 0),
	FIELD_END,
};

int s3_policy_load(struct s3 *s, struct err *e)
{
	struct bucket_policy *policy;
	struct stored_policy stored = { 0 };

	if (s->policy)
		return 0;
	policy = arena_new(s->o.a, struct bucket_policy);
	if ((s->bucket.n && s->root.directory &&
	     s3_setting_decode(s, S3_POLICY, stored_policy_fields, &stored, e)) ||
	    (stored.json.n && bucket_policy_parse(s->o.a, stored.json, s->bucket, policy, e)))
		return -1;
	policy->ids = stored.ids;
	s->policy = policy;
	return 0;
}

/* Leaves out->id empty if there is none. */
static int account_find(struct view_txn *t, struct arena *a, struct str ref, struct account *out,
                        struct err *e)
{
	int rc = view_get(t, a, key_make(a, KEY_ACCOUNT, ref), account_fields, out, e);

	if (rc)
		return rc > 0 ? 0 : -1;
	auto_records all = view_keys(t, STR(KEY_ACCOUNT "/"), e);

	while (!rc && !out->id.n && view_keys_next(&all)) {
		if (str_find_str(all.val, ref) >= 0)
			rc = rec_decode(a, arena_str(a, all.val), account_fields, out, e);
		if (!str_eq(out->id, ref))
			*out = (struct account){ 0 };
	}
	return all.failed ? -1 : rc;
}

static int principal_bind(struct s3 *s, struct str text, struct pairs *ids, struct err *e)
{
	struct account account = { 0 };
	struct rbac_entry user = { 0 };
	struct str account_ref, user_ref;
	auto_view t = { 0 };

	if (pairs_get(ids, text))
		return 0;
	if (ids->n == PRINCIPALS_MAX)
		return err_set(e, EINVAL, "a policy names at most %d principals", PRINCIPALS_MAX);
	bucket_principal_parse(text, &account_ref, &user_ref);
	if (api_view(s->r, &t, e) || account_find(&t, s->o.a, account_ref, &account, e))
		return -1;
	if (!account.id.n ||
	    (user_ref.n && rbac_find(&t, s->o.a, KEY_USER, account.login, user_ref, &user, e)))
		return err_set(e, EINVAL, "principal %.*s does not exist", STR_ARG(text));
	pairs_add(s->o.a, ids, text, user_ref.n ? user.id : account.id);
	return 0;
}

static int policy_read(struct s3 *s, struct stored_policy *stored, struct bucket_policy *out,
                       struct err *e)
{
	if (bucket_policy_parse(s->o.a, stored->json, s->bucket, out, e))
		return -1;
	for (size_t i = 0; i < out->principals.n; i++)
		if (principal_bind(s, out->principals.v[i], &stored->ids, e))
			return -1;
	return 0;
}

/* A policy is edited by reading it and putting it back, with the logins that it had. */
static int heirs_refuse(struct s3 *s, const struct pairs *ids, struct err *e)
{
	struct stored_policy former = { 0 };
	struct str account, user;

	if (s3_setting_decode(s, S3_POLICY, stored_policy_fields, &former, e))
		return -1;
	for (const struct pair *it = ids->v; it < ids->v + ids->n; it++) {
		const struct str *was = pairs_get(&former.ids, it->key);

		bucket_principal_parse(it->key, &account, &user);
		if (was && !str_eq(*was, it->val) && !str_eq(account, s->owner))
			return err_set(e, EINVAL,
			               "principal %.*s was removed, and another has that name now; "
			               "if you mean that one, first put the policy without it",
			               STR_ARG(it->key));
	}
	return 0;
}

static bool involves_others(struct s3 *s, const struct bucket_policy *policy)
{
	struct str account, user;

	for (size_t i = 0; i < policy->principals.n; i++)
		if (bucket_principal_parse(policy->principals.v[i], &account, &user) &&
		    !str_eq(account, s->owner) && !str_eq(account, s3_owner_id(s)))
			return true;
	return bucket_policy_allows_anyone(policy);
}

/* The permissions that reach a bucket's objects, by the action that gives them to a user. */
static const struct {
	const char *action, *permissions;
} gifts[] = {
	{ "getobject", "GetObject GetObjectVersion GetObjectAttributes GetObjectVersionAttributes "
	               "GetObjectTagging GetObjectVersionTagging" },
	{ "getdirectory", "ListBucket ListBucketVersions ListBucketMultipartUploads" },
	{ "putobject", "PutObject PutObjectAcl PutObjectVersionAcl PutObjectTagging "
	               "PutObjectVersionTagging DeleteObjectTagging DeleteObjectVersionTagging "
	               "AbortMultipartUpload" },
	{ "deleteobject", "DeleteObject" },
	{ "deleteobjectversion", "DeleteObjectVersion" },
	{ "deletedirectory", "DeleteBucket" },
	{ "putobjectretention", "PutObjectRetention" },
	{ "putobjectlegalhold", "PutObjectLegalHold" },
	{ "bypassgovernanceretention", "BypassGovernanceRetention" },
	{ "putbucketversioning", "PutBucketVersioning" },
	{ "putbucketobjectlockconfiguration", "PutBucketObjectLockConfiguration" },
	{ "putlifecycleconfiguration", "PutLifecycleConfiguration" },
};

static int gifts_authorize(struct s3 *s, const struct bucket_policy *policy, struct err *e)
{
	for (size_t i = 0; i < sizeof gifts / sizeof *gifts; i++)
		for (struct str rest = str_of(gifts[i].permissions), one;
		     str_next(&rest, ' ', &one);)
			if (bucket_policy_gives(policy, one) &&
			    s3_authorize_keys(s, gifts[i].action, STR(""), e))
				return -1;
	return 0;
}

int s3_policy_put(struct s3 *s, struct err *e)
{
	struct stored_policy stored = { 0 };
	struct bucket_policy policy;

	if (s3_body_load(s, &stored.json, e))
		return -1;
	if (policy_read(s, &stored, &policy, e) || heirs_refuse(s, &stored.ids, e)) {
		s->code = e->code == EINVAL ? "MalformedPolicy" : NULL;
		return -1;
	}
	if (bucket_policy_is_public(&policy) && s3_is_blocked(s, "BlockPublicPolicy"))
		return err_set(e, EPERM,
		               "the policy is public, and the bucket has BlockPublicPolicy");
	if (gifts_authorize(s, &policy, e) ||
	    (involves_others(s, &policy) && s3_bucket_share(s, e)) ||
	    s3_setting_put(s, S3_POLICY, rec_encode_arena(s->o.a, stored_policy_fields, &stored),
	                   e))
		return -1;
	return reply_empty(s->r, 204, e);
}

static int policy_missing(struct s3 *s, struct err *e)
{
	return s3_fail(s, "NoSuchBucketPolicy", ENOENT, "the bucket has no policy", e);
}

int s3_policy_get(struct s3 *s, struct err *e)
{
	struct stored_policy stored = { 0 };

	if (s3_setting_decode(s, S3_POLICY, stored_policy_fields, &stored, e))
		return -1;
	return stored.json.n ? reply_text(s->r, 200, "application/json", stored.json, e)
	                     : policy_missing(s, e);
}

int s3_policy_status(struct s3 *s, struct err *e)
{
	if (s3_policy_load(s, e))
		return -1;
	if (!s->policy->n)
		return policy_missing(s, e);
	xml_put(s->xml, "IsPublic",
	        bucket_policy_is_public(s->policy) ? STR("true") : STR("false"));
	return 0;
}

bool s3_is_blocked(struct s3 *s, const char *flag)
{
	struct err ignored;
	struct str flags;

	return s3_setting_get(s, S3_BLOCK, &flags, &ignored) ||
	       str_is(xml_text(s->o.a, flags, flag), "true");
}

int s3_block_put(struct s3 *s, struct err *e)
{
	const char *names =
		"BlockPublicAcls IgnorePublicAcls BlockPublicPolicy RestrictPublicBuckets";
	auto_buf flags = BUF_INIT(S3_SETTING_MAX);
	struct str content;

	if (s3_document(s, "PublicAccessBlockConfiguration", &content, e) ||
	    s3_elements_check(s, content, names, e))
		return -1;
	for (struct str rest = str_of(names), one; str_next(&rest, ' ', &one);) {
		const char *name = arena_cstr(s->o.a, one);
		struct str value = str_trim(xml_text(s->o.a, content, name));

		if (value.n && !s3_is_among("true false", value))
			return s3_malformed(s, "a flag is true or false", e);
		xml_put(&flags, name, value.n ? value : STR("false"));
	}
	return s3_setting_put(s, S3_BLOCK, buf_as_str(&flags), e);
}
