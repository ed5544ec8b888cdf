/* Any bytes as a certificate, then as a client's: what was read must be within its input's copy and consistent. */
#include "fuzz/parts/fuzz.h"

#include "codec/crypto/clientcert.h"
#include "codec/crypto/x509_path.h"

#include <bearssl.h>

/* A client proves that it has the key which BearSSL finds; whose it is says the key which we find. */
static void check_same_key(const struct x509 *x)
{
	br_x509_decoder_context d;
	const br_x509_pkey *k;

	br_x509_decoder_init(&d, NULL, NULL);
	br_x509_decoder_push(&d, x->der.p, x->der.n);
	k = br_x509_decoder_get_pkey(&d);
	HOLDS(!k || (k->key_type == BR_KEYTYPE_EC ? str_eq(x->key.q, str_make(k->key.ec.q, k->key.ec.qlen)) :
	             str_eq(x->key.n, str_make(k->key.rsa.n, k->key.rsa.nlen)) && str_eq(x->key.e, str_make(k->key.rsa.e, k->key.rsa.elen))),
	      "one certificate, two keys");
}

static struct str find(void *ctx, struct arena *a, struct str login, struct str md5)
{
	const struct pubkey *k = ctx;

	if (login.n == 0 || md5.n != 47)
		abort();
	return pubkey_line(a, k);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct clientcert c;
	struct x509 x;
	struct err e = { 0 };

	if (x509_parse(&a, str_make(p, n), &x, &e))
		return 0;
	if (!str_eq(x.der, str_make(p, n)) || x.tbs.n >= x.der.n || str_has_nul(x.subject_cn))
		abort();
	check_same_key(&x);
	x509_path_verify((struct strs){ &x.der, 1 }, (struct x509_list){ &x, 1 }, STR("a.test"), x.not_before, &e);
	clientcert_account(&a, x.der, x.not_before, find, &x.key, &c, &e);
	return 0;
}
