/* Within manta/s3: who is calling and what they may do, forms, CORS, tags and checksums. */
#ifndef MANTA_S3_WEB_H
#define MANTA_S3_WEB_H

#include "codec/form_data.h"
#include "manta/s3/versions.h"
#include "object/checksum.h"
#include "policy/bucket_policy.h"
#include "policy/post_policy.h"

/* address.c */
int s3_address_read(struct s3 *s, struct err *e); /* the bucket, the key and the query */
/* Sets s->owner, and s->root if there is a bucket: the caller's, or else the one that is shared.
 * `caller` is a login that need not be verified yet, or empty. */
int s3_bucket_find(struct s3 *s, struct str caller, struct err *e);
int s3_bucket_share(struct s3 *s, struct err *e); /* EADDRINUSE */
struct str s3_location(struct s3 *s);             /* the object's URL */

/* auth.c */
/* Sets s->sig.key_id as far as it can, even if it fails. */
int s3_signature_read(struct s3 *s, struct err *e);
int s3_authenticate(struct s3 *s, struct err *e); /* who(r) stays empty without a signature */

/* access.c */
bool s3_is_own(const struct s3 *s); /* the caller is the bucket's account, or one of its users */
bool s3_may_list(struct s3 *s);
struct str s3_owner_id(const struct s3 *s);
void s3_put_account(struct s3 *s);
int s3_owner_check(struct s3 *s, const char *header, struct err *e);
int s3_denied(struct s3 *s, const char *permission, struct err *e); /* to somebody from outside */
/* Replaces an error that would tell somebody from outside too much. */
void s3_error_conceal(struct s3 *s, struct err *e);

/* policy.c */
s3_operation s3_policy_get, s3_policy_put, s3_policy_delete, s3_policy_status, s3_block_get,
	s3_block_put, s3_block_delete;
int s3_policy_load(struct s3 *s, struct err *e);    /* sets s->policy, which may be empty */
bool s3_is_blocked(struct s3 *s, const char *flag); /* of the bucket's public access block */

/* acl.c */
s3_operation s3_acl_get, s3_acl_put, s3_bucket_put;
bool s3_acl_grants(struct s3 *s, const char *permission);
/* For the object that is served: it may have replaced the one whose ACL let the caller in. */
int s3_acl_recheck(struct s3 *s, const struct object *obj, struct err *e);
int s3_acl_parse(struct str text, struct str *out, struct err *e); /* into what is stored */
int s3_acl_prepare(struct s3 *s, struct str acl, struct err *e);   /* before it is stored */

/* encryption.c */
s3_operation s3_encryption_get, s3_encryption_put;
int s3_encryption_apply(struct s3 *s,
                        struct err *e); /* checks the request's header, and answers it */

/* tags.c */
s3_operation s3_tags_get, s3_tags_put, s3_tags_delete;
int s3_tags_of_request(struct s3 *s, struct pairs *out, struct err *e);

/* cors.c */
s3_operation s3_cors_get, s3_cors_put, s3_cors_delete, s3_preflight;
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
struct s3_parts {
	struct object *v;
	size_t n;
};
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
int s3_checksum_complete(struct s3 *s, struct str kind, const struct s3_parts *parts,
                         struct str *out, struct err *e);

/* attributes.c */
s3_operation s3_attributes;
/* Heeds partNumber. `headers` are for a response with the content. */
int s3_get_prepare(struct s3 *s, struct object *obj, struct pairs *headers, struct err *e);

/* settings.c */
s3_operation s3_setting_absent, s3_payer_get, s3_bucket_head;
/* Responds with a setting that is stored as XML, or else with the error code `missing`. */
int s3_setting_show(struct s3 *s, const char *kind, const char *missing, struct err *e);

#endif
