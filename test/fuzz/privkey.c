/* Any bytes as a private key file; and, since few changes of base64 mean anything, as what is in one: then the first byte is its label's number. */
#include "fuzz/parts/fuzz.h"

#include "codec/crypto/der.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/privkey.h"

/* Deriving keys is slow on purpose: no bcrypt, and few rounds of PBKDF2. */
int __wrap_bcrypt_pbkdf(const char *pass, size_t pass_n, const uint8_t *salt, size_t salt_n, uint8_t *key, size_t n, unsigned rounds)
{
	(void)pass, (void)pass_n, (void)salt, (void)salt_n, (void)rounds;
	memset(key, 0, n);
	return 0;
}

bool __real_der_get_small(struct der *d, int64_t *out);

bool __wrap_der_get_small(struct der *d, int64_t *out)
{
	if (!__real_der_get_small(d, out))
		return false;
	*out %= 128;
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static const char *const labels[] = { "OPENSSH PRIVATE KEY", "PRIVATE KEY", "ENCRYPTED PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY" };
	auto_arena a = ARENA_INIT;
	auto_privkey k = { 0 };
	struct str text = str_make(p, n), sig;
	struct err e = { 0 };

	if (n && p[0] < sizeof labels / sizeof *labels)
		text = pem_encode(&a, labels[p[0]], str_drop(text, 1));
	if (privkey_parse(&a, text, STR("pass"), &k, &e))
		HOLDS(!k.secret && e.code, "refused without a reason, or with the secret kept");
	else
		privkey_sign(&a, &k, pubkey_hash(&k.pub), STR("message"), &sig, &e);
	return 0;
}
