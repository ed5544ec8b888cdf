#include "model/object/s3_setting.h"

#include "model/keys.h"

const struct field s3_setting_fields[] = {
	FIELD(1, s3_setting, bucket, "bucket", 0),
	FIELD(2, s3_setting, kind, "kind", 0),
	FIELD(3, s3_setting, value, "value", 0),
	FIELD_END,
};

struct str s3_setting_key(struct arena *a, struct str login, struct str bucket, struct str kind)
{
	return key_make(a, KEY_S3_SETTING, login, bucket, kind);
}

struct str s3_name_key(struct arena *a, struct str bucket)
{
	return key_make(a, KEY_S3_NAME, bucket);
}
