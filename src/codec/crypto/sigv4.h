/* AWS Signature Version 4 as S3 uses it, for both ends of a request. Pure. */
#ifndef CODEC_CRYPTO_SIGV4_H
#define CODEC_CRYPTO_SIGV4_H

#include "base/arena.h"
#include "base/err.h"

#define SIGV4_ALGORITHM "AWS4-HMAC-SHA256"
#define SIGV4_UNSIGNED  "UNSIGNED-PAYLOAD"
#define SIGV4_SKEW_S    900

struct sigv4_request {
	struct str method, path; /* path and query are decoded */
	struct pairs query, headers;
};

struct sigv4 {
	struct str key_id;
	struct str time;    /* 20130524T000000Z */
	struct str scope;   /* 20130524/us-east-1/s3/aws4_request */
	struct str names;   /* of the signed headers: host;x-amz-date */
	struct str payload; /* the body's SHA-256 in hex, or a keyword */
	struct str signature;
	bool presigned;
	unsigned char key[32]; /* from sigv4_derive() */
};

/* From the Authorization header, or else the query. EINVAL; EPERM for an x-amz-* header that is not
 * signed; EKEYEXPIRED for a URL past its time; ETIME if the clocks differ by more than 15 minutes.
 */
int sigv4_parse(struct arena *a, const struct sigv4_request *q, int64_t now_s, struct sigv4 *out,
                struct err *e);
/* Only the key's id and the scope, from the fields of a form. EINVAL. */
int sigv4_credential(struct str algorithm, struct str text, struct sigv4 *out, struct err *e);
void sigv4_derive(struct arena *a, struct sigv4 *s, struct str secret);

/* These return hex digits. */
struct str sigv4_sign(struct arena *a, const struct sigv4 *s, const struct sigv4_request *q);
struct str sigv4_sign_chunk(struct arena *a, const struct sigv4 *s, struct str previous,
                            struct str hash);
struct str sigv4_sign_text(struct arena *a, const struct sigv4 *s, struct str text); /* a policy */

/* The first with that name, in any case; empty if there is none. */
struct str sigv4_value(const struct pairs *all, const char *name);
bool sigv4_equal(struct str a, struct str b); /* in constant time */
struct str sigv4_escape(struct arena *a, struct str text, bool keep_slashes);

#endif
