/* Verifying RSASSA-PSS signatures (RFC 8017 section 8.1.2), which BearSSL 0.6 lacks. Only public
 * data is handled, so nothing here needs constant time. */
#ifndef CODEC_CRYPTO_RSA_PSS_H
#define CODEC_CRYPTO_RSA_PSS_H

#include "codec/crypto/pubkey.h"

/* `key` is an RSA key. The mask function is MGF1 with the same hash. */
bool rsa_pss_verify(const struct pubkey *key, enum hash_alg hash, size_t salt_size,
                    struct str message, struct str signature);

#endif
