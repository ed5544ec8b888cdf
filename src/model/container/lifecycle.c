#include "model/container/lifecycle.h"

static const struct field lifecycle_rule_fields[] = {
	FIELD(1, lifecycle_rule, id, "id", 0),
	FIELD(2, lifecycle_rule, enabled, "enabled", 0),
	FIELD(3, lifecycle_rule, prefix, "prefix", 0),
	FIELD(4, lifecycle_rule, bare_prefix, "bare_prefix", 0),
	FIELD(5, lifecycle_rule, tags, "tags", 0),
	FIELD(6, lifecycle_rule, min_size, "min_size", 0),
	FIELD(7, lifecycle_rule, size_under, "size_under", 0),
	FIELD(8, lifecycle_rule, days, "days", 0),
	FIELD(9, lifecycle_rule, date, "date", 0),
	FIELD(10, lifecycle_rule, markers, "markers", 0),
	FIELD(11, lifecycle_rule, noncurrent_days, "noncurrent_days", 0),
	FIELD(12, lifecycle_rule, keep, "keep", 0),
	FIELD(13, lifecycle_rule, upload_days, "upload_days", 0),
	FIELD_END,
};

const struct field lifecycle_fields[] = {
	FIELD_LIST(1, lifecycle, rules, "rules", 0, lifecycle_rule_fields, struct lifecycle_rule),
	FIELD_END,
};

const struct field lifecycle_batch_fields[] = {
	FIELD(1, lifecycle_batch, bucket, "bucket", 0),
	FIELD(2, lifecycle_batch, versions, "versions", 0),
	FIELD_END,
};
