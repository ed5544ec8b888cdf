/* Certificates and keys as people put them into a secret. */
#include "door/sites.h"

#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "unit/test.h"

static struct arena a;
static const char *leaf, *issuer, *key, *other_key;

static const char *certificate_for(struct str name, const struct privkey *k)
{
	struct x509_spec spec = { &k->pub, name, .issuer_cn = name, .dns = { &name, 1 } };
	struct signer signer = privkey_signer(k);
	struct str der;
	struct err e;

	REQUIRE_OK(x509_make(&a, &spec, &signer, &der, &e), e);
	return pem_encode(&a, "CERTIFICATE", der).p;
}

static const char *key_generate(struct privkey *k)
{
	auto_buf pem = BUF_INIT(SIZE_MAX);
	struct err e;

	privkey_generate_p256(&a, k);
	REQUIRE_OK(privkey_ec_pem(k, &pem, &e), e);
	return arena_cstr(&a, buf_as_str(&pem));
}

static void files_make(void)
{
	auto_privkey own = { 0 };
	auto_privkey other = { 0 };

	key = key_generate(&own);
	other_key = key_generate(&other);
	leaf = certificate_for(STR("a.test"), &own);
	issuer = certificate_for(STR("ca.test"), &other);
}

/* What HAProxy gets, or the error. */
static const char *cleaned(struct str file)
{
	auto_buf out = BUF_INIT(DOOR_PEM_MAX);
	struct err e;

	if (site_pem_clean(&a, STR("a.test"), file, &out, &e))
		return arena_cstr(&a, str_of(e.msg));
	return arena_cstr(&a, buf_as_str(&out));
}

static struct str replaced(struct str text, char old, struct str new)
{
	auto_buf out = BUF_INIT(SIZE_MAX);

	for (size_t i = 0; i < text.n; i++)
		buf_str(&out, text.p[i] == old ? new : str_make(text.p + i, 1));
	return arena_str(&a, buf_as_str(&out));
}

static struct str utf16(struct str text)
{
	char *wide = arena_new_n(&a, char, 2 * text.n + 2);

	wide[0] = '\xff';
	wide[1] = '\xfe';
	for (size_t i = 0; i < text.n; i++)
		wide[2 + 2 * i] = text.p[i];
	return str_make(wide, 2 * text.n + 2);
}

TEST(order_encoding_and_line_ends_do_not_matter)
{
	struct str right;

	files_make();
	right = arena_printf(&a, "%s%s%s", leaf, issuer, key);
	CHECK_STR(cleaned(right), right.p);
	CHECK_STR(cleaned(arena_printf(&a, "%s%s%s", key, issuer, leaf)), right.p);
	CHECK_STR(cleaned(replaced(right, '\n', STR("\r"))), right.p);
	CHECK_STR(cleaned(utf16(replaced(right, '\n', STR("\r\n")))), right.p);
}

TEST(a_file_that_cannot_work_gets_its_cause_and_is_never_quoted)
{
	struct str locked = pem_encode(&a, "ENCRYPTED PRIVATE KEY", STR("hunter2"));
	const char *damaged =
		"the PEM block at line 6 is cut short, damaged or lacks its line breaks";

	files_make();
	CHECK_STR(cleaned(str_of(leaf)),
	          "it has no key; put the chain and the key into one secret");
	CHECK(strstr(cleaned(str_of(key)), "it has no certificate; "));
	CHECK(strstr(cleaned(arena_printf(&a, "\n%s%s", locked.p, leaf)),
	             "the key at line 2 is encrypted"));
	CHECK_STR(cleaned(arena_printf(&a, "%s%.100s", key, leaf)), damaged);
	CHECK_STR(
		cleaned(arena_printf(&a, "%s%s", key, replaced(str_of(leaf), '\n', STR("\\n")).p)),
		damaged);
	CHECK_STR(cleaned(arena_printf(&a, "%s%s", issuer, key)),
	          "it has no certificate for a.test");
	CHECK_STR(cleaned(arena_printf(&a, "%s%s", other_key, leaf)),
	          "the key at line 1 is not that of its certificate");
	CHECK_STR(cleaned(STR(DOOR_UNREADABLE)), "it is unreadable or larger than 32 KiB");
}
