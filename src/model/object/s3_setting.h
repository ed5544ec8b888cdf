/* The configuration of an S3 bucket, which is the directory /LOGIN/stor/BUCKET. Each kind has a
 * record of its own, so a request reads only what it needs. The records count against the account's
 * limit of objects, and go with the directory. */
#ifndef MODEL_S3_SETTING_H
#define MODEL_S3_SETTING_H

#include "codec/field.h"

#define KEY_S3_SETTING "obj/setting" /* /<login>/<bucket>/<kind>: bytes, in the kind's format */
#define KEY_S3_NAME    "obj/name"    /* /<bucket>: the login with S3_SHARED, or a removed one */

#define S3_SETTING_MAX (64 << 10)

/* Kinds. store/cmd/s3_setting.c has a row for each. */
#define S3_SHARED "shared" /* "1": others find the bucket by its name alone */
#define S3_ACL    "acl"    /* a canned ACL other than private */
#define S3_POLICY "policy" /* JSON, as it was sent */
#define S3_CORS   "cors"   /* XML: the rules */
#define S3_TAGS   "tags"   /* XML: the tags */
#define S3_BLOCK  "block"  /* XML: what a PublicAccessBlockConfiguration holds */

#define S3_LIFECYCLE "lifecycle" /* the record of model/container/lifecycle.h */

/* CMD_S3_SETTING. ESRCH: no such bucket. EADDRINUSE: another account shares one of that name. */
struct s3_setting {
	struct str bucket, kind;
	struct str value; /* empty: remove it */
};

extern const struct field s3_setting_fields[];

struct str s3_setting_key(struct arena *a, struct str login, struct str bucket, struct str kind);
struct str s3_name_key(struct arena *a, struct str bucket);

#endif
