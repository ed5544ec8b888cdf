/* An external S3 bucket as a holder of blobs (docs/data/s3.md). Its id comes from its URL and its
 * record is never removed, so no change of the setting can cut a blob off from its bytes. */
#ifndef MODEL_BUCKET_H
#define MODEL_BUCKET_H

#include "codec/field.h"

#define KEY_BUCKET       "obj/bucket" /* /<id>: struct bucket */
#define BUCKET_ID_PREFIX "s3:"
#define BUCKET_CA_MAX    (512 << 10)

struct bucket {
	struct str id, url, region, key_id, secret;
	struct str ca;  /* PEM */
	bool inherited; /* from a backup, whose data center may still use it: it is only read */
	bool versioned; /* when it was set, a deletion there freed nothing */
	struct str
		sealed; /* in the state, in place of `secret` (model/account/sealed_credential.h) */
};

DEFINE_LIST(buckets, struct bucket);

extern const struct field bucket_fields[];
#define bucket_public_fields (bucket_fields + 3) /* without the secret and the certificates */

static inline bool holder_is_bucket(struct str id)
{
	return str_starts(id, STR(BUCKET_ID_PREFIX));
}

#endif
