/* What `triton storage set s3` and the backups take from the AWS_ variables. */
#ifndef TOOL_BUCKET_ENV_H
#define TOOL_BUCKET_ENV_H

#include "base/arena.h"
#include "base/err.h"

#define BUCKET_VERSIONS_REMEDY "with NoncurrentVersionExpiration and ExpiredObjectDeleteMarker"
#define BUCKET_VERSIONS_WARNING                                                             \
	"the bucket keeps versions, so deleting old backups frees nothing unless it has a " \
	"lifecycle rule " BUCKET_VERSIONS_REMEDY

struct pairs bucket_env_read(struct arena *a);
struct str bucket_env_region(struct arena *a, struct str url);
/* Refuses a temporary key, which the data center must not store. */
int bucket_env_check_lasting(struct err *e);

#endif
