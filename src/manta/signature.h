/* What a Manta request has signed: headers, or its URL. Pure. */
#ifndef MANTA_SIGNATURE_H
#define MANTA_SIGNATURE_H

#include "codec/crypto/httpsig.h"
#include "http/parse.h"

struct manta_signature {
	struct httpsig sig;
	struct str text;  /* the bytes that were signed */
	struct str roles; /* to be active */
};

/* Checks all but the signature itself; `now` is in seconds. Errors: EACCES (malformed),
 * EKEYREJECTED (the date), EKEYEXPIRED (anything about a URL). */
int manta_signature_of_headers(struct arena *a, const struct http_head *h, int64_t now,
                               struct manta_signature *out, struct err *e);
int manta_signature_of_url(struct arena *a, const struct http_head *h, int64_t now,
                           struct manta_signature *out, struct err *e);

#endif
