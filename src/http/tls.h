/* TLS 1.2 by BearSSL for both sides of a connection (dependencies.md has the traps). The server asks for a client certificate
 * with an empty list of authorities and only captures it: who it stands for is decided afterwards
 * (codec/crypto/clientcert.h). Blocking handshake under the connection's timeout. */
#ifndef HTTP_TLS_H
#define HTTP_TLS_H

#include "http/conn.h"

struct tls_identity;                                  /* certificate chain and key; shared by threads, read only */

/* From PEM (a certificate chain, an EC or RSA key). Owned by the caller. Errors: EINVAL. */
struct tls_identity *tls_identity_new(struct str cert_pem, struct str key_pem, struct err *e);
void tls_identity_free(struct tls_identity *i);
/* Before it is shared. As a server it asks for no client certificate, which would make browsers prompt. A client that names one of
 * `names` (SNI; "*." stands for one label) gets `other`, which may be NULL. Both are borrowed. */
void tls_identity_for_browsers(struct tls_identity *i, const struct tls_identity *other, struct strs names);
/* Before it is shared. As a client it resumes its session with each server for an hour. */
void tls_identity_resume_sessions(struct tls_identity *i);
/* At any time, from one thread: a client that asks for `name` gets `other` from now on; NULL ends that. `other` must never be freed. */
void tls_identity_publish(struct tls_identity *i, struct tls_identity *other, struct str name);

/* Server side: takes fd unless it fails, when an alert may be on its way there; handshake; conn->cert is the client's certificate, if it showed one and proved its key. */
struct conn *tls_accept(int fd, const struct tls_identity *id, int timeout_ms, struct err *e);

/* Callers tell these errors apart by their text, since all are EPROTO. */
#define TLS_UNKNOWN_CA      "known authority"
#define TLS_NOT_SPOKEN      "does not speak TLS"
#define TLS_ALERT_HANDSHAKE "(alert 40)"
#define TLS_ALERT_VERSION   "(alert 70)"

struct tls_trust {                                    /* one of these holds */
	struct str ca_pem;                            /* trusted authorities, PEM (a whole bundle is fine) */
	struct str pin;                               /* "sha256:<hex>" of a certificate in the chain, or of its issuing CA certificate sent along */
	bool       successors;                        /* with one CA in ca_pem: also one that has followed it (codec/crypto/ca_bundle.h) */
	bool       insecure;                          /* accept anything: to look at the chain (conn->cert is the leaf then) */
};

/* Client side: takes fd; checks `host` against the certificate's names. Errors: EPROTO with a sentence
 * ("certificate of X is not signed by a known authority", "... is for other names"). */
struct conn *tls_connect(int fd, const char *host, const struct tls_trust *trust, const struct tls_identity *client,
			 int timeout_ms, struct err *e);

#endif
