#include "model/object/bucket.h"

const struct field bucket_fields[] = {
	FIELD(95, bucket, sealed, "sealed", FIELD_SECRET | FIELD_NO_JSON),
	FIELD(1, bucket, secret, "secret", FIELD_SECRET),
	FIELD(2, bucket, ca, "ca", 0),
	FIELD(3, bucket, id, "id", 0),
	FIELD(4, bucket, url, "url", 0),
	FIELD(5, bucket, region, "region", 0),
	FIELD(6, bucket, key_id, "key_id", 0),
	FIELD(7, bucket, versioned, "versioned", 0),
	FIELD(8, bucket, inherited, "inherited", FIELD_OMIT_EMPTY),
	FIELD_END,
};
