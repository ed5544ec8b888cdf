/* Building and validating a path from a TLS server's certificate to a trust anchor (RFC 5280
 * section 6). Checked: signatures, validity, basic constraints, key usage, the authorities'
 * extended key usage, and name constraints. Not checked: revocation and policies. Pure.
 *
 * BearSSL's own validator needs the chain in order, and knows neither name constraints, RSA-PSS
 * nor Ed25519. */
#ifndef CODEC_CRYPTO_X509_PATH_H
#define CODEC_CRYPTO_X509_PATH_H

#include "codec/crypto/x509.h"

DEFINE_LIST(x509_list, struct x509);

/* Certificates that cannot be used are skipped. EINVAL when none is left. */
int x509_anchors_parse(struct arena *a, struct str pem, struct x509_list *out, struct err *e);

/* `chain` is DER: the server's certificate, then any others in any order. Name constraints are
 * applied to `host` (empty: none); that the certificate is for this host is the caller's check.
 * `now` is in seconds. Gives up after 32 signatures. Errors: EPROTO. */
int x509_path_verify(struct strs chain, struct x509_list anchors, struct str host, int64_t now,
                     struct err *e);

#endif
