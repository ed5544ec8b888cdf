/* Links across a rotation of the CA (model/node/authority.h), which nodes follow at different
 * times.
 *
 * A node that is behind verifies the others through their cross-certificates. TLS carries a
 * server's; of a client's chain it keeps only the first, so the rest comes in a header.
 *
 * The others trust no former CA. They know a node that is behind by the key in its record alone. */
#include "role/peer/peer.h"

#include "codec/base64.h"
#include "codec/crypto/ca_bundle.h"
#include "codec/crypto/sha256.h"
#include "model/keys.h"
#include "store/sealed.h"

#define CROSS_HEADER "Triton-Authority" /* the CA's certificates: DER in base64, with commas */

static struct arena kept;
static struct x509 ca;
static struct str fingerprint, header;

int peer_authority_init(const struct peer *p, struct str cert_pem, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs chain, crosses = { 0 };
	struct str der;

	if (x509_from_pem(&kept, p->ca_pem, &der, e) || x509_parse(&kept, der, &ca, e) ||
	    certificates_decode(&a, cert_pem, &chain, e))
		return -1;
	fingerprint = x509_fingerprint(&kept, der);
	for (size_t i = 1; chain.n > 2 && i < chain.n; i++)
		strs_add(&a, &crosses, base64_encode(&a, chain.v[i]));
	header = crosses.n ? arena_printf(&kept, CROSS_HEADER ": %.*s\r\n",
	                                  STR_ARG(strs_join(&a, &crosses, ',')))
	                   : STR("");
	return 0;
}

struct str peer_authority_header(void)
{
	return header;
}

/* The check takes longer than all the rest of a request, and its result never changes. */
static bool is_signed_by_our_ca(const struct x509 *cert)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static unsigned char checked[256][32]; /* digests of certificates, by their first byte */
	unsigned char digest[32];
	struct sha256 sum;
	bool is_known;

	sha256_init(&sum);
	sha256_add(&sum, cert->der.p, cert->der.n);
	sha256_end(&sum, digest);
	pthread_mutex_lock(&lock);
	is_known = memcmp(checked[digest[0]], digest, sizeof digest) == 0;
	pthread_mutex_unlock(&lock);
	if (is_known || !x509_signed_by(cert, &ca.key))
		return is_known;
	pthread_mutex_lock(&lock);
	memcpy(checked[digest[0]], digest, sizeof digest);
	pthread_mutex_unlock(&lock);
	return true;
}

bool peer_is_certified(struct req *r, const struct x509 *cert)
{
	struct str rest = req_header(r, CROSS_HEADER), text, der;
	const struct peer *p = r->listener->ctx;
	struct arena *a = &r->arena;
	struct strs chain = { 0 };
	struct x509 later;

	if (str_eq(cert->issuer, ca.subject))
		return is_signed_by_our_ca(cert);
	while (rest.n && str_next(&rest, ',', &text)) {
		if (chain.n > CROSS_CERTIFICATES_MAX || !base64_decode(a, text, &der))
			return false;
		strs_add(a, &chain, der);
	}
	return ca_succession_check(a, chain, p->ca_pem, NULL) == 0 &&
	       x509_parse(a, chain.v[0], &later, NULL) == 0 && x509_signed_by(cert, &later.key);
}

bool peer_own_ca_is_former(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct authority now;

	return authority_read(t, &a, &now, NULL) == 0 && strs_has(&now.former, fingerprint);
}

/* After a power loss our state may be older than our CA, and still list the node that the rotation
 * was to shut out. Then nobody is known by key alone. */
bool peer_is_behind(struct view_txn *t, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct node n = { 0 };
	struct authority now;

	if (authority_read(t, &a, &now, NULL) ||
	    !(str_eq(now.fingerprint, fingerprint) || strs_has(&now.former, fingerprint)))
		return false;
	if (view_get(t, &a, key_make(&a, KEY_NODE, id), node_fields, &n, NULL) != 1 &&
	    view_get(t, &a, key_make(&a, KEY_LEAVING_NODE, id), node_fields, &n, NULL) != 1)
		return false;
	return !str_eq(n.authority, now.fingerprint);
}

struct tls_trust peer_trust(struct peer *p, const struct member *m)
{
	auto_view t = { 0 };

	if (m->key.n && view_begin(p->view, &t, NULL) == 0 && peer_is_behind(&t, m->id))
		return (struct tls_trust){ .insecure = true }; /* then peer_has_key() decides */
	return (struct tls_trust){ .ca_pem = p->ca_pem, .successors = true };
}
