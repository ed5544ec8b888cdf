/* ACME Renewal Information (ARI, RFC 9773): when a CA wants a certificate replaced. It names an
 * earlier time than usual if it has revoked the certificate, or is about to. */
#ifndef DOOR_RENEWAL_INFO_H
#define DOOR_RENEWAL_INFO_H

#include "codec/crypto/x509.h"

#define RENEWAL_INFO_MAX (64 << 10) /* bytes of each answer of the CA */

/* How a CA names the certificate. Empty if it has no authority key identifier. Pure. */
struct str renewal_info_id(struct arena *a, const struct x509 *leaf);

/* Chooses a time in the answer's window. The choice depends only on `id`, so that all doors agree
 * and certificates are spread. Pure. */
int renewal_info_time(struct arena *a, struct str answer, struct str id, int64_t *wall_ns,
                      struct err *e);

/* Asks the CA of that ACME directory, through the environment's proxy. Returns 1, 0 if the CA has
 * no such service, or -1. Blocks. */
int renewal_info_ask(struct arena *a, struct str directory, struct str trusted_cas,
                     struct str chain, int64_t *wall_ns, struct err *e);

#endif
