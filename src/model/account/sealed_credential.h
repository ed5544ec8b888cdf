/* The secrets of S3 access keys and of external buckets, and the URLs of alerts. Workers read the
 * whole state, so these are stored sealed with the secrets key. Nothing
 * blocks. */
#ifndef MODEL_SEALED_CREDENTIAL_H
#define MODEL_SEALED_CREDENTIAL_H

#include "model/account/accesskey.h"
#include "model/object/bucket.h"

struct credential_record {
	const struct field *fields;
	void *record;
	struct str *secret, *sealed; /* in `record`; one of them is empty */
};

/* The result borrows from `val`. EINVAL for a key of another kind. */
int credential_decode(struct arena *a, struct str key, struct str val,
                      struct credential_record *out, struct err *e);

struct sealed_credential {
	struct str key; /* of the record */
	struct str sealed;
};
extern const struct field sealed_credential_fields[];

#endif
