/* Which operation does a request name, and does that heed all of its parameters and headers? */
#include "manta/s3/s3.h"

#include <errno.h>

/* The x-amz-* headers of every request. No bucket has its requester pay. */
#define ANYWHERE                                                                               \
	"date content-sha256 algorithm credential signedheaders signature expires user-agent " \
	"api-version te request-payer expected-bucket-owner"
/* Those of every request with a body. */
#define BODY                                                                                    \
	"sdk-checksum-algorithm trailer decoded-content-length checksum-crc32 checksum-crc32c " \
	"checksum-crc64nvme checksum-sha1 checksum-sha256"
#define NEW_OBJECT                                                                         \
	"meta-* acl tagging storage-class object-lock-mode object-lock-retain-until-date " \
	"object-lock-legal-hold server-side-encryption "
#define BYPASS "bypass-governance-retention"
#define SOURCE                                                           \
	"copy-source copy-source-if-match copy-source-if-none-match "    \
	"copy-source-if-modified-since copy-source-if-unmodified-since " \
	"source-expected-bucket-owner "
/* Each is stored as STANDARD. */
#define CLASSES                                                                           \
	"STANDARD STANDARD_IA ONEZONE_IA REDUCED_REDUNDANCY INTELLIGENT_TIERING GLACIER " \
	"GLACIER_IR "                                                                     \
	"DEEP_ARCHIVE"

/* The first match counts. */
static const struct s3_route routes[] = {
	{ S3_SERVICE, "GET", NULL, s3_list_buckets, "ListAllMyBuckets", "getdirectory",
	  .result = "ListAllMyBucketsResult",
	  .parameters = "prefix max-buckets continuation-token" },

	{ S3_BUCKET, "GET", "location", NULL, "GetBucketLocation", S3_ANY_USER,
	  .result = "LocationConstraint" },

	{ S3_BUCKET, "GET", "versioning", s3_versioning_get, "GetBucketVersioning", S3_ANY_USER,
	  .result = "VersioningConfiguration" },
	{ S3_BUCKET, "PUT", "versioning", s3_versioning_put, "PutBucketVersioning",
	  .action = "putbucketversioning" },
	{ S3_BUCKET, "GET", "versions", s3_list_versions, "ListBucketVersions", S3_ANY_USER,
	  .result = "ListVersionsResult",
	  .parameters = "prefix delimiter encoding-type max-keys key-marker version-id-marker",
	  .headers = "optional-object-attributes" },
	{ S3_BUCKET, "GET", "lifecycle", s3_lifecycle_get, "GetLifecycleConfiguration",
	  "getdirectory", .result = "LifecycleConfiguration" },
	{ S3_BUCKET, "PUT", "lifecycle", s3_lifecycle_put, "PutLifecycleConfiguration",
	  "putlifecycleconfiguration", .headers = "transition-default-minimum-object-size" },
	{ S3_BUCKET, "DELETE", "lifecycle", s3_setting_delete, "PutLifecycleConfiguration",
	  "putlifecycleconfiguration", .setting = S3_LIFECYCLE },
	{ S3_BUCKET, "GET", "object-lock", s3_bucket_lock_get, "GetBucketObjectLockConfiguration",
	  S3_ANY_USER, .result = "ObjectLockConfiguration" },
	{ S3_BUCKET, "PUT", "object-lock", s3_bucket_lock_put, "PutBucketObjectLockConfiguration",
	  "putbucketobjectlockconfiguration", .headers = "bucket-object-lock-token" },
	{ S3_OBJECT, "GET", "retention", s3_retention_get, "GetObjectRetention", "getobject",
	  .result = "Retention", .parameters = "versionId" },
	{ S3_OBJECT, "PUT", "retention", s3_retention_put, "PutObjectRetention",
	  "putobjectretention", .parameters = "versionId", .headers = BYPASS },
	{ S3_OBJECT, "GET", "legal-hold", s3_hold_get, "GetObjectLegalHold", "getobject",
	  .result = "LegalHold", .parameters = "versionId" },
	{ S3_OBJECT, "PUT", "legal-hold", s3_hold_put, "PutObjectLegalHold", "putobjectlegalhold",
	  .parameters = "versionId" },

	{ S3_BUCKET, "GET", "acl", s3_acl_get, "GetBucketAcl", "getdirectory",
	  .result = "AccessControlPolicy" },
	{ S3_BUCKET, "PUT", "acl", s3_acl_put, "PutBucketAcl", "putbucketacl", .headers = "acl" },
	{ S3_BUCKET, "GET", "policy", s3_policy_get, "GetBucketPolicy",
	  .action = "getbucketpolicy" },
	{ S3_BUCKET, "PUT", "policy", s3_policy_put, "PutBucketPolicy",
	  .action = "putbucketpolicy" },
	{ S3_BUCKET, "DELETE", "policy", s3_setting_delete, "DeleteBucketPolicy", "putbucketpolicy",
	  .setting = S3_POLICY },
	{ S3_BUCKET, "GET", "policyStatus", s3_policy_status, "GetBucketPolicyStatus",
	  "getdirectory", .result = "PolicyStatus" },
	{ S3_BUCKET, "GET", "publicAccessBlock", s3_setting_show, "GetBucketPublicAccessBlock",
	  "getdirectory", .result = "PublicAccessBlockConfiguration", .setting = S3_BLOCK,
	  .missing = "NoSuchPublicAccessBlockConfiguration" },
	{ S3_BUCKET, "PUT", "publicAccessBlock", s3_block_put, "PutBucketPublicAccessBlock",
	  .action = "putbucketpolicy" },
	{ S3_BUCKET, "DELETE", "publicAccessBlock", s3_setting_delete, "PutBucketPublicAccessBlock",
	  "putbucketpolicy", .setting = S3_BLOCK },
	{ S3_BUCKET, "GET", "cors", s3_setting_show, "GetBucketCORS", "getdirectory",
	  .result = "CORSConfiguration", .setting = S3_CORS, .missing = "NoSuchCORSConfiguration" },
	{ S3_BUCKET, "PUT", "cors", s3_cors_put, "PutBucketCORS", .action = "putbucketcors" },
	{ S3_BUCKET, "DELETE", "cors", s3_setting_delete, "PutBucketCORS", "putbucketcors",
	  .setting = S3_CORS },
	{ S3_BUCKET, "GET", "tagging", s3_setting_show, "GetBucketTagging", "getdirectory",
	  .result = "Tagging", .setting = S3_TAGS, .missing = "NoSuchTagSet" },
	{ S3_BUCKET, "PUT", "tagging", s3_tags_put, "PutBucketTagging",
	  .action = "putbuckettagging" },
	{ S3_BUCKET, "DELETE", "tagging", s3_tags_delete, "PutBucketTagging",
	  .action = "putbuckettagging" },
	{ S3_BUCKET, "GET", "encryption", s3_encryption_get, "GetEncryptionConfiguration",
	  S3_ANY_USER, .result = "ServerSideEncryptionConfiguration",
	  .missing = "ServerSideEncryptionConfigurationNotFoundError" },
	{ S3_BUCKET, "PUT", "encryption", s3_encryption_put, "PutEncryptionConfiguration",
	  .action = "putdirectory" },
	{ S3_BUCKET, "DELETE", "encryption", NULL, "PutEncryptionConfiguration",
	  .action = "putdirectory" },

	/* What no bucket can have. Tools ask for all of it when they describe one. */
	{ S3_BUCKET, "GET", "accelerate", NULL, "GetAccelerateConfiguration", S3_ANY_USER,
	  .result = "AccelerateConfiguration" },
	{ S3_BUCKET, "GET", "logging", NULL, "GetBucketLogging", S3_ANY_USER,
	  .result = "BucketLoggingStatus" },
	{ S3_BUCKET, "GET", "notification", NULL, "GetBucketNotification", S3_ANY_USER,
	  .result = "NotificationConfiguration" },
	{ S3_BUCKET, "GET", "requestPayment", s3_payer_get, "GetBucketRequestPayment", S3_ANY_USER,
	  .result = "RequestPaymentConfiguration" },
	{ S3_BUCKET, "GET", "ownershipControls", s3_setting_absent, "GetBucketOwnershipControls",
	  S3_ANY_USER, .missing = "OwnershipControlsNotFoundError" },
	{ S3_BUCKET, "GET", "replication", s3_setting_absent, "GetReplicationConfiguration",
	  S3_ANY_USER, .missing = "ReplicationConfigurationNotFoundError" },
	{ S3_BUCKET, "GET", "website", s3_setting_absent, "GetBucketWebsite", S3_ANY_USER,
	  .missing = "NoSuchWebsiteConfiguration" },

	{ S3_BUCKET, "GET", "uploads", s3_list_uploads, "ListBucketMultipartUploads",
	  "getdirectory", .result = "ListMultipartUploadsResult",
	  .parameters = "prefix delimiter encoding-type max-uploads key-marker upload-id-marker" },
	{ S3_BUCKET, "GET", NULL, s3_list_objects, "ListBucket", S3_ANY_USER,
	  .result = "ListBucketResult",
	  .parameters = "prefix delimiter encoding-type max-keys marker list-type start-after "
	                "continuation-token fetch-owner",
	  .headers = "optional-object-attributes" },
	{ S3_BUCKET, "HEAD", NULL, s3_bucket_head, "ListBucket", .action = S3_ANY_USER },
	{ S3_BUCKET, "PUT", NULL, s3_bucket_put, "CreateBucket", S3_ANY_USER,
	  .headers = "acl bucket-object-lock-enabled" },
	{ S3_BUCKET, "DELETE", NULL, s3_bucket_delete, "DeleteBucket",
	  .action = "deletedirectory" },
	{ S3_BUCKET, "POST", "delete", s3_delete_many, .result = "DeleteResult",
	  .headers = BYPASS },

	{ S3_OBJECT, "POST", "uploads", s3_upload_begin, "PutObject", "putobject",
	  .result = "InitiateMultipartUploadResult",
	  .headers = NEW_OBJECT "checksum-algorithm checksum-type" },
	{ S3_OBJECT, "PUT", "uploadId", s3_upload_part, "PutObject", "putobject",
	  .parameters = "partNumber" },
	{ S3_COPY, "PUT", "uploadId", s3_upload_copy, "PutObject", "putobject",
	  .result = "CopyPartResult", .parameters = "partNumber",
	  .headers = SOURCE "copy-source-range" },
	{ S3_OBJECT, "POST", "uploadId", s3_upload_commit, "PutObject", "putobject",
	  .result = "CompleteMultipartUploadResult", .headers = "checksum-type mp-object-size" },
	{ S3_OBJECT, "DELETE", "uploadId", s3_upload_abort, "AbortMultipartUpload",
	  .action = "putobject" },
	{ S3_OBJECT, "GET", "uploadId", s3_list_parts, "ListMultipartUploadParts", "putobject",
	  .result = "ListPartsResult", .parameters = "max-parts part-number-marker" },

	{ S3_OBJECT, "GET", "tagging", s3_tags_get, "GetObjectTagging", "getobject",
	  .result = "Tagging", .parameters = "versionId" },
	{ S3_OBJECT, "PUT", "tagging", s3_tags_put, "PutObjectTagging", "putobject",
	  .parameters = "versionId" },
	{ S3_OBJECT, "DELETE", "tagging", s3_tags_delete, "DeleteObjectTagging", "putobject",
	  .parameters = "versionId" },
	{ S3_OBJECT, "GET", "acl", s3_acl_get, "GetObjectAcl", "getobject",
	  .result = "AccessControlPolicy", .parameters = "versionId" },
	{ S3_OBJECT, "PUT", "acl", s3_acl_put, "PutObjectAcl", "putobject",
	  .parameters = "versionId", .headers = "acl" },
	{ S3_OBJECT, "GET", "attributes", s3_attributes, "GetObject", "getobject",
	  .result = "GetObjectAttributesResponse", .parameters = "versionId",
	  .headers = "object-attributes max-parts part-number-marker" },

	{ S3_OBJECT, "GET HEAD", NULL, s3_get, "GetObject", "getobject",
	  .parameters = "partNumber versionId response-cache-control response-content-disposition "
	                "response-content-encoding response-content-language response-content-type "
	                "response-expires",
	  .headers = "checksum-mode" },
	{ S3_OBJECT, "PUT", NULL, s3_put, "PutObject", "putobject", .headers = NEW_OBJECT },
	{ S3_COPY, "PUT", NULL, s3_copy, "PutObject", "putobject", .result = "CopyObjectResult",
	  .headers = NEW_OBJECT SOURCE "metadata-directive tagging-directive checksum-algorithm" },
	{ S3_OBJECT, "DELETE", NULL, .run = s3_delete, .parameters = "versionId",
	  .headers = BYPASS },
	{ 0 },
};

bool s3_is_among(const char *globs, struct str word)
{
	for (struct str rest = str_of(globs), one; rest.n && str_next(&rest, ' ', &one);)
		if (str_glob(one, word))
			return true;
	return false;
}

/* An empty value, or "false", asks for nothing. */
static bool is_heeded(const struct s3_route *route, struct str name, struct str value)
{
	bool has_body = route->target != S3_COPY && route->run != s3_upload_begin &&
	                s3_is_among("PUT POST", str_of(route->methods));

	return s3_is_among(ANYWHERE, name) || s3_is_among(route->headers, name) ||
	       (has_body && s3_is_among(BODY, name)) || !value.n ||
	       str_eq_nocase(value, STR("false"));
}

/* A link to an object may carry parameters for caches and statistics, such as ?v=2. */
static int query_check(struct s3 *s, const struct s3_route *route, struct err *e)
{
	bool is_link = route->run == s3_get && (!s->signed_as || s->sig.presigned);

	for (const struct pair *p = s->r->query.v; p < s->r->query.v + s->r->query.n; p++) {
		if (!s->signed_as && str_starts(p->key, STR("response-")))
			return err_set(e, EBADRQC, "?%.*s needs a signature", STR_ARG(p->key));
		if (!str_is(p->key, route->selector) && !s3_is_among(route->parameters, p->key) &&
		    !str_is(p->key, "x-id") &&
		    !(str_is(p->key, "versionId") && str_is(p->val, "null")) &&
		    (!is_link || sigv2_is_subresource(p->key)))
			return err_set(e, ENOTSUP, "?%.*s is not supported", STR_ARG(p->key));
	}
	if (s->signed_as == S3_V2 && route->selector &&
	    !sigv2_is_subresource(str_of(route->selector)))
		return err_set(e, EBADRQC, "?%s needs Signature Version 4", route->selector);
	return 0;
}

/* A change that ignored one of these would do what its sender wanted to prevent. */
static int conditions_check(struct s3 *s, const struct s3_route *route, struct err *e)
{
	static const char *const names[] = { "If-Match", "If-None-Match", "If-Unmodified-Since" };

	if (str_starts(str_of(route->methods), STR("GET")) || str_is(s->r->head.method, "HEAD") ||
	    route->run == s3_put || route->run == s3_copy || route->run == s3_upload_commit)
		return 0;
	for (size_t i = route->run == s3_delete; i < sizeof(names) / sizeof(names[0]); i++)
		if (req_header(s->r, names[i]).n)
			return err_set(e, ENOTSUP, "%s is not supported in this operation",
			               names[i]);
	return 0;
}

static int headers_check(struct s3 *s, const struct s3_route *route, struct err *e)
{
	const struct pairs *headers = &s->r->head.headers;
	struct str class = req_header(s->r, "x-amz-storage-class");

	for (size_t i = 0; i < headers->n; i++) {
		struct str name = headers->v[i].key;

		if (str_eq_nocase(str_head(name, 6), STR("x-amz-")) &&
		    !is_heeded(route, arena_lower(s->o.a, str_drop(name, 6)), headers->v[i].val))
			return err_set(e, ENOTSUP, "%.*s is not supported", STR_ARG(name));
	}
	if (class.n && !s3_is_among(CLASSES, class))
		return s3_fail(s, "InvalidStorageClass", EINVAL, "there is no such storage class",
		               e);
	return conditions_check(s, route, e);
}

const struct s3_route *s3_route_find(struct s3 *s, struct err *e)
{
	struct str method = s->form ? STR("PUT") : s->r->head.method;
	enum s3_target target = s->bucket.n ? S3_BUCKET : S3_SERVICE;

	if (s->key.n)
		target = req_header(s->r, "x-amz-copy-source").p ? S3_COPY : S3_OBJECT;
	for (const struct s3_route *route = routes; route->methods; route++)
		if (route->target == target && s3_is_among(route->methods, method) &&
		    (!route->selector || pairs_get(&s->r->query, str_of(route->selector))))
			return query_check(s, route, e) || headers_check(s, route, e) ? NULL
			                                                              : route;
	if (target == S3_COPY)
		return err_set_null(e, ENOTSUP, "x-amz-copy-source is not supported here");
	if (s->r->query.n)
		return err_set_null(e, ENOTSUP, "?%.*s is not supported",
		                    STR_ARG(s->r->query.v->key));
	return err_set_null(e, ENOTTY, "%.*s is not allowed here", STR_ARG(method));
}
