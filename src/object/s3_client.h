/* Requests to an external bucket. Names are relative to its URL and need no escapes. All calls
 * block, retry what may pass (s3_retry.h), and follow no redirect. */
#ifndef OBJECT_S3_CLIENT_H
#define OBJECT_S3_CLIENT_H

#include "http/client.h"
#include "http/resolve.h"
#include "model/object/bucket.h"
#include "object/s3_retry.h"

struct s3_client {
	const struct bucket *bucket;
	struct str name, prefix; /* of the bucket; of its keys */
	struct http_client http; /* the caller sets its address and releases it */
	/* The caller may change these between calls. */
	struct s3_patience patience;
	int watched;  /* a socket whose hang-up ends the retries, or -1 */
	bool verbose; /* errors quote the store, whose words may name the operator's identity */
	/* A deletion has only hidden an object: the bucket keeps versions. */
	bool versioned;
};

/* Checks the settings and connects to nothing. EINVAL. */
int s3_client_init(struct s3_client *c, struct arena *a, const struct bucket *b, struct err *e);

int s3_client_put(struct s3_client *c, struct str name, struct str bytes, struct err *e);

/* A range of an object. The caller sets the first three members. */
struct s3_download {
	struct str name;
	int64_t offset, left;
	bool open;
};
/* At most `n` more bytes while d->left is not 0. A response that stalls or breaks is resumed.
 * Only two errors say anything about the object. ENOENT; EUCLEAN: it ends before the range. */
ssize_t s3_client_read(struct s3_client *c, struct s3_download *d, void *to, size_t n,
                       struct err *e);

/* Deletes every object whose name begins with `stem`. */
int s3_client_delete(struct s3_client *c, struct str stem, struct err *e);

#endif
