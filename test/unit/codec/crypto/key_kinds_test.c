/* Keys at and beyond the limits: each one works, or is refused with the true reason. */
#include "codec/crypto/pem.h"
#include "codec/crypto/privkey_parts.h"
#include "codec/crypto/sshwire.h"
#include "unit/codec/keytool.h"
#include "unit/test.h"

static struct arena a = ARENA_INIT;
static struct err e;

/* Without a `refusal`, the key must sign. */
static void check_file(const char *path, const char *pass, const char *refusal)
{
	auto_privkey k = { 0 };
	int rc = privkey_parse(&a, keytool_read(&a, path), str_of(pass), &k, &e);
	struct str signature;

	if (refusal) {
		CHECK_ERR(rc, e, refusal);
		return;
	}
	REQUIRE_OK(rc, e);
	REQUIRE_OK(privkey_sign(&a, &k, pubkey_hash(&k.pub), STR("message"), &signature, &e), e);
}

static void check_every_format(const char *type, const char *bits, const char *refusal)
{
	static const char *const formats[] = { "RFC4716", "PKCS8", "PEM" };
	const char *path = keytool_path(&a, bits), *pass = "";

	if (KEYTOOL("ssh-keygen", "-q", "-t", type, "-b", bits, "-N", "", "-f", path)) {
		REQUIRE(strcmp(type, "dsa") == 0);
		SKIP("this ssh-keygen makes no DSA keys");
	}
	for (size_t i = 0; i < 6; i++) {
		const char *next = i % 2 ? "" : "correct horse";

		REQUIRE(KEYTOOL("ssh-keygen", "-p", "-a", "1", "-m", formats[i / 2], "-P", pass,
		                "-N", next, "-f", path) == 0);
		pass = next;
		check_file(path, pass, refusal);
	}
}

TEST_LIMIT(the_largest_rsa_key_works, 120)
{
	check_every_format("rsa", "4096", NULL);
}

TEST_LIMIT(an_rsa_key_need_not_fill_its_bytes, 60)
{
	check_every_format("rsa", "2050", NULL);
}

TEST_LIMIT(a_small_rsa_key_is_refused_for_its_size, 60)
{
	check_every_format("rsa", "1024", "2048 to 4096 bits, this one has 1024");
}

TEST_LIMIT(a_dsa_key_is_refused_as_such, 60)
{
	check_every_format("dsa", "1024", "DSA keys are not supported");
}

/* Real ones take minutes to make. */
TEST(a_large_rsa_key_is_refused_for_its_size)
{
	static char ones[16384 / 8];

	memset(ones, 0xff, sizeof ones);
	for (size_t bytes = 513; bytes <= sizeof ones; bytes++) {
		struct rsa_parts parts = { .n = str_make(ones, bytes), .e = STR("\3") };
		auto_privkey k = { 0 };

		CHECK_ERR(privkey_set_rsa(&a, &parts, &k, &e), e,
		          arena_printf(&a, "this one has %zu", bytes * 8).p);
	}
}

/* The square of 0xff...ff is 0xff...fe00...01, and has the largest carries. */
TEST(a_modulus_must_be_the_product_at_every_size)
{
	for (size_t half = 128; half <= 256; half++) {
		unsigned char ones[256], n[512] = { 0 };
		struct rsa_parts parts = { .n = str_make(n, 2 * half), .e = STR("\3") };
		auto_privkey right = { 0 }, wrong = { 0 };

		memset(ones, 0xff, half);
		memset(n, 0xff, half);
		n[half - 1] = 0xfe;
		n[2 * half - 1] = 1;
		parts.p = parts.q = parts.dp = parts.dq = parts.iq = str_make(ones, half);
		REQUIRE_OK(privkey_set_rsa(&a, &parts, &right, &e), e);
		n[test_rand() % (2 * half)] ^= 2;
		CHECK_ERR(privkey_set_rsa(&a, &parts, &wrong, &e), e, "damaged");
	}
}

/* ssh-keygen would need the token. */
TEST(a_key_of_a_security_token_is_refused_before_its_passphrase)
{
	auto_buf file = BUF_INIT(1000);
	auto_privkey k = { 0 };

	buf_str(&file, STR("openssh-key-v1\0"));
	sshwire_put_str(&file, STR("aes256-ctr"));
	sshwire_put_str(&file, STR("bcrypt"));
	sshwire_put_str(&file, STR("\0\0\0\4salt\0\0\0\1"));
	buf_str(&file, STR("\0\0\0\1"));
	sshwire_put_str(&file, STR("\0\0\0\032sk-ssh-ed25519@openssh.com"));
	sshwire_put_str(&file, STR("sixteen bytes..."));
	CHECK_ERR(privkey_parse(&a, pem_encode(&a, "OPENSSH PRIVATE KEY", buf_as_str(&file)),
	                        STR_NONE, &k, &e),
	          e, "keys of security tokens");
}

TEST_LIMIT(a_cipher_that_is_not_supported_is_named, 60)
{
	static const char *const ciphers[] = { "3des-cbc", "chacha20-poly1305@openssh.com" };

	for (size_t i = 0; i < 2; i++) {
		const char *path = keytool_path(&a, ciphers[i]);

		REQUIRE(KEYTOOL("ssh-keygen", "-q", "-t", "ed25519", "-Z", ciphers[i], "-a", "1",
		                "-N", "pass", "-f", path) == 0);
		check_file(path, "pass", ciphers[i]);
	}
}

TEST_LIMIT(a_curve_without_a_name_is_refused_with_a_remedy_that_works, 60)
{
	const char *sec1 = keytool_path(&a, "sec1"), *pkcs8 = keytool_path(&a, "pkcs8");

	REQUIRE(KEYTOOL("openssl", "ecparam", "-name", "prime256v1", "-param_enc", "explicit",
	                "-genkey", "-noout", "-out", sec1) == 0);
	REQUIRE(KEYTOOL("openssl", "pkey", "-in", sec1, "-out", pkcs8) == 0);
	check_file(sec1, "", "in place of a name; convert it (ssh-keygen -p)");
	check_file(pkcs8, "", "in place of a name");
	REQUIRE(KEYTOOL("ssh-keygen", "-p", "-P", "", "-N", "", "-f", sec1) == 0);
	check_file(sec1, "", NULL);
}
