/* Chains made by openssl: root -> upper -> lower -> leaf, with one thing changed at a time. */
#include "codec/crypto/x509_path.h"

#include "os/path.h"
#include "unit/codec/keytool.h"
#include "unit/test.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#define CA "-addext basicConstraints=critical,CA:true"
#define EC "-algorithm ec -pkeyopt ec_paramgen_curve:P-256"

static struct arena a;
static struct err e;

static void make_key(const char *name, const char *options)
{
	REQUIRE(chdir(test_dir()) == 0);
	REQUIRE(KEYTOOL("sh", "-c", "[ -e $0.key ] || openssl genpkey $1 -out $0.key", name,
	                options) == 0);
}

/* A name keeps its key when it is issued again. Issuer "": self-signed. */
static struct str issue(const char *name, const char *issuer, const char *options)
{
	const char *script = "openssl req -x509 -config /dev/null -subj /CN=$0 -key $0.key -out $0 "
			     "${1:+-CA $1 -CAkey $1.key} $2";
	struct str der;

	make_key(name, EC);
	REQUIRE(KEYTOOL("sh", "-c", script, name, issuer, options) == 0);
	REQUIRE_OK(x509_from_pem(&a, keytool_read(&a, name), &der, &e), e);
	return der;
}

/* Two days from now, when "-days 1" has expired. */
static int verify(const char *host, struct str *chain, size_t n)
{
	struct x509_list anchors;

	REQUIRE_OK(x509_anchors_parse(&a, keytool_read(&a, "root"), &anchors, &e), e);
	return x509_path_verify((struct strs){ chain, n }, anchors, str_of(host),
	                        time(NULL) + 2 * 86400L, &e);
}

TEST(order_and_extra_certificates_do_not_matter)
{
	struct str chain[8];
	unsigned seed = 1;

	chain[1] = issue("root", "", CA);
	chain[2] = issue("stranger", "", CA);
	chain[3] = issue("upper", "stranger", CA);
	chain[7] = issue("upper", "root", CA);
	chain[4] = issue("lower", "upper", CA);
	chain[0] = chain[5] = issue("leaf", "lower", "");
	chain[6] = STR("no certificate");
	CHECK_ERR(verify("", chain, 7), e, "known authority");
	for (int round = 0; round < 20; round++) {
		int i = 1 + rand_r(&seed) % 7;
		struct str swapped = chain[i];

		chain[i] = chain[7];
		chain[7] = swapped;
		CHECK_OK(verify("", chain, 8), e);
	}
}

#define NAMES CA " -addext nameConstraints=critical,"

TEST(restrictions_of_an_authority_hold)
{
	static const struct {
		const char *options, *host, *error;
	} rows[] = {
		{ "", "", "no authority" },
		{ "-addext basicConstraints=CA:false", "", "no authority" },
		{ CA " -addext keyUsage=digitalSignature", "", "no authority" },
		{ CA " -days 1", "", "expired" },
		{ CA " -sha1", "", "signature algorithm" },
		{ CA ",pathlen:0", "", "longer chain" },
		{ CA ",pathlen:1", "", NULL },
		{ CA " -addext extendedKeyUsage=clientAuth", "", "not meant for servers" },
		{ CA " -addext extendedKeyUsage=critical,serverAuth", "", NULL },
		{ CA " -addext 1.2.3.4=critical,DER:0500", "", "critical extension" },
		{ NAMES "permitted;DNS:corp.test,permitted;DNS:x.test", "r.CORP.test", NULL },
		{ NAMES "permitted;DNS:corp.test", "notcorp.test", "name constraints" },
		{ NAMES "excluded;DNS:corp.test", "r.corp.test.", "name constraints" },
		{ NAMES "permitted;IP:10.0.0.0/255.0.0.0", "10.1.2.3", NULL },
		{ NAMES "permitted;IP:10.0.0.0/255.0.0.0", "192.0.2.1", "name constraints" },
		{ NAMES "DER:3004a0023000", "r.test", "name constraints" },
	};
	struct str chain[3];

	issue("root", "", CA " -sha1");
	chain[2] = issue("upper", "root", CA);
	chain[1] = issue("lower", "upper", CA);
	chain[0] = issue("leaf", "lower", "-days 1");
	CHECK_ERR(verify("", chain, 3), e, "expired");
	chain[0] = issue("leaf", "lower", "");
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		chain[2] = issue("upper", "root", rows[i].options);
		if (rows[i].error)
			CHECK_ERR(verify(rows[i].host, chain, 3), e, rows[i].error);
		else
			CHECK_OK(verify(rows[i].host, chain, 3), e);
	}
}

#define PSS CA " -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"

TEST(pss_and_ed25519_signatures)
{
	static const char *const options[] = { PSS "digest", PSS "max -sha384", PSS "20 -sha512" };
	struct str chain[2];

	make_key("root", "-algorithm rsa");
	make_key("upper", "-algorithm ed25519");
	issue("root", "", CA);
	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		struct x509 upper;

		chain[1] = issue("upper", "root", options[i]);
		chain[0] = issue("leaf", "upper", "");
		CHECK_OK(verify("", chain, 2), e);
		REQUIRE_OK(x509_parse(&a, chain[1], &upper, &e), e);
		((char *)upper.serial.p)[2] ^= 1;
		chain[1] = upper.der;
		CHECK_ERR(verify("", chain, 2), e, "known authority");
	}
}

TEST(every_public_root_is_usable)
{
	auto_fd dir = open("/etc/ssl/certs", O_PATH);
	struct x509_list anchors;
	struct str pem, line;
	size_t count = 0;

	if (path_read(&a, dir, "ca-certificates.crt", 4 << 20, &pem, &e))
		SKIP("ca-certificates is not installed");
	REQUIRE_OK(x509_anchors_parse(&a, pem, &anchors, &e), e);
	while (str_next(&pem, '\n', &line))
		count += str_starts(line, STR("-----BEGIN"));
	CHECK_INT(anchors.n, count);
}
