/* AWS Signature Version 2 as S3 uses it, with which boto3 and s3cmd presign by default. Pure. */
#ifndef CODEC_CRYPTO_SIGV2_H
#define CODEC_CRYPTO_SIGV2_H

#include "codec/crypto/sigv4.h"

struct sigv2 {
	struct str key_id, signature;
	struct str date; /* the line that is signed: the Date header, or when a URL expires */
	bool presigned;
};

/* From the Authorization header, or else the query. Errors as sigv4_parse(). */
int sigv2_parse(const struct sigv4_request *q, int64_t now_s, struct sigv2 *out, struct err *e);

/* What is signed. q->path is /BUCKET/KEY, escaped as it was sent. The names of q->headers are in
 * lower case, and include the x-amz-* of the query. */
struct str sigv2_text(struct arena *a, const struct sigv2 *s, const struct sigv4_request *q);
struct str sigv2_sign(struct arena *a, struct str secret, struct str text); /* in base64 */

/* Does this parameter choose an operation or change its result? The signature covers no others. */
bool sigv2_is_subresource(struct str name);

#endif
