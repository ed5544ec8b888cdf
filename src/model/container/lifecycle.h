/* The lifecycle rules of an S3 bucket: its setting S3_LIFECYCLE is this record. */
#ifndef MODEL_LIFECYCLE_H
#define MODEL_LIFECYCLE_H

#include "codec/field.h"

#define LIFECYCLE_RULES_MAX 1000
#define LIFECYCLE_DAYS_MAX  36500
#define LIFECYCLE_KEEP_MAX  100
#define LIFECYCLE_BATCH_MAX 64 /* versions in one command; containers wait for it */

/* A number that is 0 is not set. */
struct lifecycle_rule {
	struct str id;
	bool enabled;

	struct str prefix;
	bool bare_prefix; /* it was given in the old form, without a filter */
	struct pairs tags;
	int64_t min_size;   /* ObjectSizeGreaterThan + 1 */
	int64_t size_under; /* ObjectSizeLessThan */

	int64_t days; /* until the current version expires, or else: */
	struct field_time date;
	bool markers; /* remove a delete marker that is the only version */
	int64_t noncurrent_days;
	int64_t keep; /* so many of the newest noncurrent versions stay */
	int64_t upload_days;
};

DEFINE_LIST(lifecycle_rules, struct lifecycle_rule);

struct lifecycle {
	struct lifecycle_rules rules;
};

/* CMD_LIFECYCLE_EXPIRE. The leader applies the rules again, and leaves what is not due. */
struct lifecycle_batch {
	struct str bucket;     /* its path */
	struct pairs versions; /* keys, each with the name of a version */
};

extern const struct field lifecycle_fields[], lifecycle_batch_fields[];

#endif
