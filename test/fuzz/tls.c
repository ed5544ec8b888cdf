/* Any bytes as the other side of a TLS connection: the handshake, and records after it. The first byte says who we are, the second how many bytes
 * arrive at once. All mathematics is replaced by none (keys and tags are zeros, signatures fit), or no input would get beyond the first messages;
 * only certificates are checked in earnest, so a server must never be trusted. */
#include "fuzz/parts/fuzz.h"

#include "base/poison.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "http/tls_private.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#pragma clang diagnostic ignored "-Wunused-parameter"

static struct str rest, ca_pem;
static size_t step, sends;
static bool congested;                                /* every other send would block */
static bool earnest;                                  /* the real functions see keys and signatures, too, which is slow */
static bool signed_;

/* --- the socket --- */

ssize_t __wrap_recv(int fd, void *p, size_t n, int flags)
{
	HOLDS(n, "there is no room to receive, which looks like the end");
	n = str_head(rest, n < step ? n : step).n;
	bytes_copy(p, rest.p, n);
	rest = str_drop(rest, n);
	return (ssize_t)n;
}

ssize_t __wrap_send(int fd, const void *p, size_t n, int flags)
{
	HOLDS(!__asan_region_is_poisoned((void *)p, n), "memory beside the buffer is sent");
	errno = EAGAIN;
	return congested && sends++ % 2 ? -1 : (ssize_t)(n < step ? n : step);
}

/* --- no mathematics --- */

static uint32_t no_mul(unsigned char *point, size_t n, const unsigned char *x, size_t xn, int curve)
{
	size_t want;

	if (earnest)
		br_ec_get_default()->mul(point, n, x, xn, curve);
	br_ec_get_default()->generator(curve, &want);
	return n == want;
}

static size_t no_mulgen(unsigned char *point, const unsigned char *x, size_t xn, int curve)
{
	size_t n;
	const void *generator = br_ec_get_default()->generator(curve, &n);

	memcpy(point, generator, n);
	return n;
}

static uint32_t no_verify(const br_ec_impl *ec, const void *hash, size_t hn, const br_ec_public_key *key, const void *sig, size_t n)
{
	if (earnest)
		br_ecdsa_vrfy_asn1_get_default()(br_ec_get_default(), hash, hn, key, sig, n);
	signed_ |= n > 0;
	return n > 0;
}

static size_t no_sign(const br_ec_impl *ec, const br_hash_class *h, const void *hash, const br_ec_private_key *key, void *sig)
{
	return 8;
}

static void no_prf(void *out, size_t n, const void *secret, size_t sn, const char *label, size_t seeds, const br_tls_prf_seed_chunk *seed)
{
	memset(out, 0, n);
}

static void no_ghash(void *y, const void *h, const void *data, size_t n)
{
}

static uint32_t no_ctr(const br_block_ctr_class *const *ctx, const void *iv, uint32_t counter, void *data, size_t n)
{
	return counter;
}

static void no_key(const br_block_ctr_class **ctx, const void *key, size_t n);
static const br_block_ctr_class no_aes = { sizeof(void *), 16, 4, no_key, no_ctr };

static void no_key(const br_block_ctr_class **ctx, const void *key, size_t n)
{
	*ctx = &no_aes;
}

br_ecdsa_sign __real_br_ecdsa_sign_asn1_get_default(void);

br_ecdsa_sign __wrap_br_ecdsa_sign_asn1_get_default(void)
{
	return ca_pem.n ? no_sign : __real_br_ecdsa_sign_asn1_get_default();
}

void __wrap_br_hmac_drbg_generate(br_hmac_drbg_context *ctx, void *out, size_t n)
{
	memset(out, 1, n);                            /* also the id of every session: an input can resume one */
}

/* The last call that sets an engine up. Its buffers lie in one mapping, where the sanitizer knows no ends. */
void __wrap_br_ssl_engine_inject_entropy(br_ssl_engine_context *eng, const void *seed, size_t n)
{
	static br_ec_impl ec;

	ec = *br_ec_get_default();
	ec.mul = no_mul;
	ec.mulgen = no_mulgen;
	br_ssl_engine_set_ec(eng, &ec);
	br_ssl_engine_set_ecdsa(eng, no_verify);
	br_ssl_engine_set_prf_sha256(eng, no_prf);
	br_ssl_engine_set_prf_sha384(eng, no_prf);
	br_ssl_engine_set_aes_ctr(eng, &no_aes);
	br_ssl_engine_set_ghash(eng, no_ghash);
	br_hmac_drbg_init(&eng->rng, &br_sha256_vtable, "", 0);
	eng->rng_init_done = 2;
	poison(eng->ibuf + eng->ibuf_len, (size_t)(eng->obuf - eng->ibuf) - eng->ibuf_len);
	poison(eng->obuf + eng->obuf_len, 256);
}

int __real_munmap(void *p, size_t n);

int __wrap_munmap(void *p, size_t n)
{
	unpoison(p, n);
	return __real_munmap(p, n);
}

/* --- us --- */

static struct tls_identity *identity_new(void)
{
	static struct arena a;
	auto_privkey key = { 0 };
	auto_buf pem = BUF_INIT(4096);
	struct str der;
	struct err e;

	privkey_generate_p256(&a, &key);
	MUST(x509_make_ca(&a, STR("dc1"), &key, 1700000000, &der, &e), e);
	MUST(privkey_ec_pem(&key, &pem, &e), e);
	ca_pem = pem_encode(&a, "CERTIFICATE", der);
	return tls_identity_new(ca_pem, buf_as_str(&pem), &e);
}

/* Until it ends; after an 'E' only our side does. */
static void echo(struct conn *c, bool nonblock)
{
	struct err e;
	char bytes[3000];
	ssize_t n;

	if (!c)
		return;
	HOLDS(c->cert.n <= TLS_CHAIN_MAX, "a certificate of %zu bytes", c->cert.n);
	HOLDS(!c->cert.n || signed_, "a certificate is taken from one who signed nothing");
	conn_nonblock(c, nonblock);
	while ((n = c->ops->read(c, bytes, sizeof bytes, &e)) > 0 || (n < 0 && e.code == EAGAIN)) {
		if (n > 0)
			c->ops->write(c, bytes, (size_t)n, &e);
		(n > 0 && bytes[0] == 'E' ? c->ops->end : c->ops->flush)(c, &e);
		c->ops->idle(c);
	}
	c->ops->end(c, &e);
	conn_free(c);
}

static int ready_fd(void)
{
	return open("/dev/null", O_RDWR | O_CLOEXEC);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	enum { SERVER, CLIENT, PINNED, AUTHORITY, CONGESTED = 4, NONBLOCK = 8, EARNEST = 0xf0 };
	static struct tls_identity *id;
	struct tls_trust trust = { 0 };
	struct conn *c;
	struct err e;

	if (n < 2)
		return 0;
	id = id ? id : identity_new();
	id->sessions->v[1].until_ms = 0;
	congested = p[0] & CONGESTED;
	step = p[1] ? p[1] : SIZE_MAX;
	earnest = p[0] >= EARNEST;
	signed_ = false;
	sends = 0;
	rest = str_make(p + 2, n - 2);
	switch (p[0] & 3) {
	case SERVER:
		for (int i = 0; i < 2 && rest.n; i++) {
			int fd = ready_fd();

			c = tls_accept(fd, id, -1, &e);
			if (!c)
				close(fd);
			echo(c, p[0] & NONBLOCK);
		}
		return 0;
	case CLIENT:
		trust.insecure = true;
		break;
	case PINNED:
		trust.pin = STR("sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef");
		break;
	case AUTHORITY:
		trust.ca_pem = ca_pem;
	}
	c = tls_connect(ready_fd(), "dc1", &trust, id, -1, &e);
	HOLDS(!c || trust.insecure, "a stranger is trusted");
	echo(c, p[0] & NONBLOCK);
	return 0;
}
