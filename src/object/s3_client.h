/* Requests to an external bucket. Names are relative to its URL and need no escapes. All calls
 * block, retry what may pass, and follow no redirect. */
#ifndef OBJECT_S3_CLIENT_H
#define OBJECT_S3_CLIENT_H

#include "http/client.h"
#include "http/resolve.h"
#include "model/bucket.h"

struct s3_client {
	const struct bucket *bucket;
	struct str name, prefix; /* of the bucket; of its keys */
	struct http_client http; /* the caller sets its address and releases it */
};

/* Checks the settings and connects to nothing. EINVAL. */
int s3_client_init(struct s3_client *c, struct arena *a, const struct bucket *b, struct err *e);

int s3_client_put(struct s3_client *c, struct str name, struct str bytes, struct err *e);
/* Up to the body, which is read from c->http. ENOENT; EUCLEAN: it ends before the range. */
int s3_client_get(struct s3_client *c, struct str name, int64_t offset, int64_t length,
                  struct err *e);
/* Deletes every object whose name begins with `stem`. */
int s3_client_delete(struct s3_client *c, struct str stem, struct err *e);

#endif
