/* The content of ca/key.pem, and how one CA succeeds another. Pure; results borrow from the text.
 *
 * The file begins with the CA's key. During a rotation the former key and its certificate follow.
 * After any rotation it ends with the CA's certificate and its cross-certificates, newest first. So
 * one rename changes the CA, and joins and backups carry all of it.
 *
 * A cross-certificate is for a CA's key, signed by the CA before it. With these, a node that has
 * only a former CA can verify the present one. They are of no use to other TLS clients, since each
 * CA's certificate forbids intermediates. */
#ifndef CODEC_CRYPTO_CA_BUNDLE_H
#define CODEC_CRYPTO_CA_BUNDLE_H

#include "codec/crypto/x509.h"

#define CROSS_CERTIFICATES_MAX 6 /* rotations that a node may miss; TLS has room for 8 */

struct ca_bundle { /* PEM; all but `key` may be empty */
	struct str key, former_key, former_certificate, certificates;
};

/* EINVAL without a key, or with two former ones. */
int ca_bundle_split(struct str text, struct ca_bundle *out, struct err *e);

/* Of `former_certificate`, whose PEM label is our own. Empty if there is none. */
struct str ca_bundle_former_der(struct arena *a, const struct ca_bundle *b);

/* The DER of each block. EINVAL for a block of another kind. */
int certificates_decode(struct arena *a, struct str pem, struct strs *out, struct err *e);
/* At most `count` of them, from index `first` on. */
struct str certificates_encode(struct arena *a, struct strs der, size_t first, size_t count);

/* Makes the CA that follows the one with `key` and `certificates`. `number` counts the CAs of the
 * data center from 1, and keeps their names apart. The caller wipes the two keys in `out`. */
int ca_bundle_next(struct arena *a, struct str key, struct str certificates, struct str datacenter,
                   int64_t number, int64_t now, struct ca_bundle *out, struct err *e);

/* Is the first of `certificates` the CA `ours` (PEM), or one that follows it? EPROTO. */
int ca_succession_check(struct arena *a, struct strs certificates, struct str ours, struct err *e);

#endif
