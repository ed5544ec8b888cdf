/* The body of an S3 request: removes aws-chunked framing, and verifies signatures and checksums. */
#ifndef MANTA_S3_BODY_H
#define MANTA_S3_BODY_H

#include "codec/crypto/sigv4.h"
#include "codec/source.h"
#include "http/parse.h"
#include "object/checksum.h"

struct s3_sum {
	const struct checksum_algorithm
		*required; /* NULL: the one that the request names, if any */
	struct str text;   /* as in records, once the bytes have ended */
};

/* Replaces *body by the payload, which fails in place of its end unless every digest matches.
 * *size is -1 if unknown. `sum` is NULL if x-amz-checksum-* does not describe this body. */
int s3_body_open(struct arena *a, const struct http_head *h, const struct sigv4 *sig,
                 struct s3_sum *sum, struct source *body, int64_t *size, struct err *e);

/* The same bytes, whose required checksum is computed on the way. */
struct source s3_summed(struct arena *a, struct source from, struct s3_sum *sum);

#endif
