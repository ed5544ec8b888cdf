/* A subset of S3 on the Manta listener (docs/data/s3.md). /BUCKET/KEY is /LOGIN/stor/BUCKET/KEY. */
#ifndef MANTA_S3_H
#define MANTA_S3_H

#include "codec/crypto/sigv2.h"
#include "codec/form_data.h"
#include "codec/xml.h"
#include "manta/manta.h"
#include "model/object/s3_setting.h"
#include "object/checksum.h"
#include "object/keys.h"
#include "policy/bucket_policy.h"
#include "policy/post_policy.h"

bool s3_is_signed(struct req *r); /* as S3's requests are */
bool s3_is_meant(struct req *r);  /* for one without any signature, after manta_fresh() */
void s3_claim(struct req *r);     /* routes it to a handler that also authenticates */
/* For an error that the server itself answers. */
void s3_error_body(struct req *r, int status, const struct err *e, struct buf *b);
bool s3_right_is_lost(struct api *api, struct principal *caller, struct str record); /* rights.c */
/* access.c: EPERM if a bucket's policy denies what a request of the Manta API does at `path`. */
int s3_deny_check(struct req *r, const char *action, struct str path, struct err *e);

/* --- within manta/ --- */

#define S3_OWNER_HEADER        "x-amz-expected-bucket-owner"
#define S3_SOURCE_OWNER_HEADER "x-amz-source-expected-bucket-owner"

#define S3_PAGE_MAX 1000
#define S3_XML_HEAD "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

struct s3 {
	struct req *r;
	struct objects o;
	const struct s3_route *route;
	enum { S3_UNSIGNED, S3_V2, S3_V4 } signed_as;
	struct sigv4 sig; /* its key_id, payload and presigned are set for version 2 as well */
	struct sigv2 v2;
	struct s3_form *form; /* NULL unless it is an upload from one */
	struct str url_path;  /* decoded */
	struct str owner_id;  /* see s3_owner_id() */
	struct str owner; /* the login of the bucket's account; the caller may be somebody else */
	struct str bucket, key;
	struct str path;                    /* flat (model/object/object.h) */
	struct str version;                 /* that the request names; may be empty */
	struct object root;                 /* the bucket's directory */
	struct buf *xml;                    /* the response, inside its root element */
	const char *code;                   /* of the error, where its errno does not tell */
	const struct bucket_policy *policy; /* once it is loaded */
	struct object_meta given;           /* the tags and the ACL of a new object */
	struct {
		const char *permission, *action; /* of the first s3_authorize() that passed */
		bool by_grant;
	} admitted;
	bool by_grant;   /* the last authorization rested on the bucket's policy or on an ACL */
	bool is_watched; /* see s3_right_watch() */
	bool by_host;    /* the host's name has the bucket */
	bool by_acl;     /* only the object's ACL lets the caller read it */
	bool by_part;    /* the Range header stands for a partNumber */
	bool cors;       /* a rule allows the request */
};

typedef int s3_operation(struct s3 *s, struct err *e);

enum s3_target { S3_SERVICE, S3_BUCKET, S3_OBJECT, S3_COPY };

#define S3_ANY_USER "" /* in place of an action: every user of the bucket's account */

/* A parameter or x-amz-* header that the route does not list is rejected by name, so that no claim
 * is ignored and PUT KEY?unknown cannot replace the object. Lists are globs, separated by blanks.
 */
struct s3_route {
	enum s3_target target;
	const char *methods;
	const char *selector;   /* the subresource: a parameter that must be there */
	s3_operation *run;      /* NULL: there is nothing to do */
	const char *permission; /* in bucket policies, without "s3:". NULL: `run` authorizes */
	const char *action;     /* in the rules of users */
	const char *result;     /* the root element of the response */
	const char *parameters;
	const char *headers; /* without "x-amz-" */
	const char *setting; /* the kind that an operation of settings.c acts on */
	const char *missing; /* the error code if the bucket lacks that */
};

/* routes.c */
const struct s3_route *s3_route_find(struct s3 *s, struct err *e);
bool s3_is_among(const char *globs, struct str word);

/* access.c */
/* May the caller do this to what the request names? The names are those of struct s3_route; for a
 * version, "GetObject" stands for "GetObjectVersion", and so on. EPERM. */
int s3_authorize(struct s3 *s, const char *permission, const char *action, struct err *e);
/* The same for `key` of the bucket, whose entry is at `path`. */
int s3_authorize_at(struct s3 *s, const char *permission, const char *action, struct str key,
                    struct str path, struct err *e);
/* What a user writes into a bucket's settings is carried out without a look at their roles. So they
 * need `action` on all keys that begin with `prefix`, by a rule that names those: a role tag on the
 * bucket says nothing about its objects. EPERM. */
int s3_authorize_keys(struct s3 *s, const char *action, struct str prefix, struct err *e);
void s3_put_owner(struct s3 *s);
bool s3_is_own(const struct s3 *s); /* the caller is the bucket's account, or one of its users */
bool s3_may_list(struct s3 *s);
struct str s3_owner_id(const struct s3 *s);
void s3_put_account(struct s3 *s);
int s3_owner_check(struct s3 *s, const char *header, struct err *e);
int s3_denied(struct s3 *s, const char *permission, struct err *e); /* to somebody from outside */
/* Replaces an error that would tell somebody from outside too much. */
void s3_error_conceal(struct s3 *s, struct err *e);

/* What admitted a request, with all that it takes to judge that again. */
struct s3_right {
	struct str owner, bucket, key, path, version, permission;
	struct pairs facts;
	bool by_grant;
	bool own_rules_allow; /* those of the caller's account, if that is another */
};
struct s3_right s3_right_of(struct s3 *s);
bool s3_right_holds(struct s3 *s, const struct s3_right *right); /* `s` has its policy loaded */

/* rights.c */
void s3_right_watch(struct s3 *s); /* the connection is closed when s->admitted is lost */
/* For a change that follows a wait, since a connection is closed only after seconds. EPERM. */
int s3_rights_recheck(struct s3 *s, struct err *e);
struct source s3_rechecked(struct s3 *s, struct source from); /* does that at its end */

/* settings.c: `kind` is one of model/object/s3_setting.h. An empty value is none. */
int s3_setting_get(struct s3 *s, const char *kind, struct str *out, struct err *e);
/* For one that is a record. `out` is zeroed by the caller. */
int s3_setting_decode(struct s3 *s, const char *kind, const struct field *f, void *out,
                      struct err *e);
int s3_setting_put(struct s3 *s, const char *kind, struct str value, struct err *e);
s3_operation s3_setting_show, s3_setting_delete, s3_setting_absent, s3_payer_get, s3_bucket_head;

/* s3.c */
int s3_path_set(struct s3 *s, struct err *e);     /* from the owner, the bucket and the key */
int s3_bucket_check(struct s3 *s, struct err *e); /* ESRCH unless it exists */
int s3_fail(struct s3 *s, const char *code, int error, const char *message, struct err *e);
int s3_malformed(struct s3 *s, const char *message, struct err *e); /* MalformedXML */
void s3_put_error(struct s3 *s, const struct err *e);

/* list.c */
s3_operation s3_list_buckets, s3_list_objects;
int s3_parent_authorize(struct s3 *s, struct str key, struct err *e);
int s3_page_size(struct s3 *s, const char *parameter, int64_t *out, struct err *e);
void s3_put_key(struct s3 *s, const char *element, struct str key); /* heeds encoding-type */
void s3_put_version(struct s3 *s, const struct object *obj);
void s3_put_truncated(struct s3 *s, bool truncated);
struct str s3_etag(struct s3 *s, const struct object *obj); /* without quotes */
s3_operation s3_list_versions;

/* object.c */
s3_operation s3_bucket_create, s3_bucket_delete, s3_get, s3_put;
/* The object that the request names. */
int s3_object_find(struct s3 *s, struct object *out, struct err *e);
/* Changes the tags or the ACL of that object, as CMD_OBJECT_UPDATE does. */
int s3_object_update(struct s3 *s, struct object_change *c, struct err *e);
struct object_meta s3_meta(struct s3 *s);
int s3_conditions(struct s3 *s, struct object_conditions *out, struct err *e);
/* `kind` is the checksum that an upload announced, or empty. */
int s3_receive(struct s3 *s, struct object_write *w, struct str kind, struct err *e);
int s3_body_load(struct s3 *s, struct str *out, struct err *e);
/* Rejects, by its name, a child element that is not among `names`. */
int s3_elements_check(struct s3 *s, struct str xml, const char *names, struct err *e);
int s3_document(struct s3 *s, const char *root, struct str *content, struct err *e);
int s3_becomes_folder(struct s3 *s, bool empty, struct err *e);
int s3_folder_put(struct s3 *s, struct object_meta meta, struct object *out, struct err *e);

/* copy.c */
s3_operation s3_copy;
/* Finds and authorizes what x-amz-copy-source names. `from` becomes a request for that. */
int s3_copy_source(struct s3 *s, struct s3 *from, struct object *out, struct err *e);

/* upload.c */
s3_operation s3_upload_begin, s3_upload_part, s3_upload_copy, s3_upload_commit, s3_upload_abort,
	s3_list_parts, s3_list_uploads;

/* versions.c */
s3_operation s3_versioning_get, s3_versioning_put;
struct object_name s3_name(const struct s3 *s);
struct object_change s3_change(const struct s3 *s); /* of what the request names */
/* Sets s->version. `id` may be STR_NONE. */
int s3_version_select(struct s3 *s, struct str id, struct err *e);
/* As s3_object_find(), but a delete marker is found, and no header is set. */
int s3_version_stat(struct s3 *s, struct object *out, struct err *e);
/* Both set the headers of the version and of its expiry. */
void s3_reply_written(struct s3 *s, const struct object *obj);
void s3_reply_version(struct s3 *s, const struct object *obj); /* only its id */
void s3_reply_found(struct s3 *s, const struct object *obj);

/* delete.c */
s3_operation s3_delete, s3_delete_many;

/* lock.c */
s3_operation s3_bucket_lock_get, s3_bucket_lock_put, s3_retention_get, s3_retention_put,
	s3_hold_get, s3_hold_put;
/* What the headers ask for a new bucket, and for a new object. */
int s3_bucket_lock_read(struct s3 *s, struct bucket_versioning *out, struct err *e);
int s3_lock_read(struct s3 *s, struct object_lock *out, struct err *e);
bool s3_bypasses(struct s3 *s); /* the caller wants to override governance mode, and may */
void s3_reply_lock(struct s3 *s, const struct object_lock *lock);

/* lifecycle.c */
s3_operation s3_lifecycle_get, s3_lifecycle_put;
void s3_reply_expiry(struct s3 *s, const struct object *obj); /* an object or an upload */

/* address.c */
int s3_address_read(struct s3 *s, struct err *e); /* the bucket, the key and the query */
/* Sets s->owner, and s->root if there is a bucket. That is the caller's, or the shared one if its
 * owner is `named` (a login or an id) or there is no caller. `caller` is a login that need not be
 * verified yet, or empty. */
int s3_bucket_find(struct s3 *s, struct str caller, struct str named, struct err *e);
struct str s3_named_owner(struct s3 *s);          /* empty if the request names none */
int s3_bucket_share(struct s3 *s, struct err *e); /* EADDRINUSE */
struct str s3_location(struct s3 *s);             /* the object's URL */

/* auth.c */
/* Sets s->sig.key_id as far as it can, even if it fails. */
int s3_signature_read(struct s3 *s, struct err *e);
int s3_authenticate(struct s3 *s, struct err *e); /* who(r) stays empty without a signature */

/* policy.c */
s3_operation s3_policy_get, s3_policy_put, s3_policy_status, s3_block_put;
int s3_policy_load(struct s3 *s, struct err *e);    /* sets s->policy, which may be empty */
bool s3_is_blocked(struct s3 *s, const char *flag); /* of the bucket's public access block */

/* acl.c */
s3_operation s3_acl_get, s3_acl_put, s3_bucket_put;
bool s3_acl_grants(struct s3 *s, const char *permission); /* `s` need not have a route */
/* For the object that is served: it may have replaced the one whose ACL let the caller in. */
int s3_acl_recheck(struct s3 *s, const struct object *obj, struct err *e);
int s3_acl_parse(struct str text, struct str *out, struct err *e); /* into what is stored */
int s3_acl_prepare(struct s3 *s, struct str acl, struct err *e);   /* before it is stored */

/* encryption.c */
s3_operation s3_encryption_get, s3_encryption_put;
/* Checks the request's header, and answers it. */
int s3_encryption_apply(struct s3 *s, struct err *e);

/* tags.c */
s3_operation s3_tags_get, s3_tags_put, s3_tags_delete;
int s3_tags_of_request(struct s3 *s, struct pairs *out, struct err *e);

/* cors.c */
s3_operation s3_cors_put, s3_preflight;
int s3_cors_apply(struct s3 *s, struct err *e); /* sets the response's headers */

/* form.c */
struct s3_form {
	struct form_data *data;
	struct pairs fields; /* names in lower case */
	struct post_limits limits;
	int64_t size; /* of the file, so far */
};
bool s3_is_form(struct s3 *s);
int s3_form_read(struct s3 *s, struct err *e);  /* up to the file; sets s->form and s->key */
int s3_form_admit(struct s3 *s, struct err *e); /* once its signature is verified */
source_read_fn s3_form_file_read;               /* of a struct s3 */
int s3_form_reply(struct s3 *s, struct str etag, struct err *e);

/* checksums.c: `text`, `kind` and `out` are as in records (object/checksum.h). `type` may be NULL.
 */
int s3_checksum_algorithm(struct s3 *s, const struct checksum_algorithm **out, struct err *e);
int s3_checksum_of(struct s3 *s, const struct object *obj, const struct checksum_algorithm *k,
                   struct str *out, struct err *e);
struct pairs s3_checksum_headers(struct s3 *s, struct str text, const char *type);
void s3_put_checksum(struct s3 *s, struct str text, const char *type);
void s3_put_algorithm(struct s3 *s, struct str text);
int s3_checksum_announce(struct s3 *s, struct str *out, struct err *e); /* for a new upload */
/* `xml` is the part's entry in a completion. */
int s3_part_checksum_check(struct s3 *s, const struct object *part, struct str xml, struct err *e);
/* Is what a completion's headers claim true of an object with this checksum and size? */
int s3_completion_check(struct s3 *s, struct str text, int64_t size, struct err *e);
/* The checksum of the object to be, after that check. There is at least one part. */
int s3_checksum_complete(struct s3 *s, struct str kind, const struct object_page *parts,
                         struct str *out, struct err *e);

/* attributes.c */
s3_operation s3_attributes;
/* Heeds partNumber. `headers` are for a response with the content. */
int s3_get_prepare(struct s3 *s, struct object *obj, struct pairs *headers, struct err *e);

#endif
