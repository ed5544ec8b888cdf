/* Any bytes as ca/key.pem: its parts lie in the text, and no certificates in it follow a
 * CA whose key the fuzzer does not have. */
#include "fuzz/parts/fuzz.h"

#include "codec/crypto/ca_bundle.h"

#define NOW 1800000000

static struct str stranger(void)
{
	static struct arena kept;
	static struct str pem;
	auto_privkey key = { 0 };
	struct str der;

	if (pem.n)
		return pem;
	privkey_generate_p256(&kept, &key);
	HOLDS(x509_make_ca(&kept, STR("dc1"), &key, NOW, &der, NULL) == 0, "no CA");
	return pem = certificates_encode(&kept, (struct strs){ &der, 1 }, 0, 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct err e = { 0 };
	struct ca_bundle b;
	struct strs chain;

	if (ca_bundle_split(str_make(p, n), &b, &e))
		return 0;
	HOLDS(b.key.n && b.key.n + b.former_key.n + b.former_certificate.n + b.certificates.n <= n,
	      "the parts overlap");
	if (certificates_decode(&a, b.certificates, &chain, &e) == 0)
		HOLDS(ca_succession_check(&a, chain, stranger(), &e), "a stranger follows");
	return 0;
}
