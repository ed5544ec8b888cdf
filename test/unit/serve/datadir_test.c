/* What the first start makes, and what a serve that runs for long may make again. */
#include "serve/datadir.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "os/path.h"
#include "unit/test.h"

#include <unistd.h>

TEST(another_address_is_no_other_authority)
{
	auto_arena a = ARENA_INIT;
	struct strs before = { 0 }, after = { 0 };
	struct datadir d = { 0 };
	struct str authority;
	struct err e;

	SKIP_UNLESS_ROOT();
	strs_add(&a, &before, STR("192.0.2.1"));
	strs_add(&a, &after, STR("192.0.2.2"));
	REQUIRE_OK(datadir_open(&a, test_dir(), (struct datadir_owner){ 0 }, &d, &e), e);
	REQUIRE_OK(datadir_certificates(&a, &d, STR("dc1"), before, &e), e);
	authority = d.ca_fingerprint;
	REQUIRE_OK(datadir_certificates(&a, &d, STR("dc1"), after, &e), e);
	CHECK_STR(d.ca_fingerprint, authority);
}

/* No certificate outlasts the authority: in its last year the new ones are as good as can be, and are not made again and again. */
TEST(an_old_authority_has_certificates_to_its_end)
{
	static const int64_t nineteen_years = 19ll * 365 * 86400;
	auto_arena a = ARENA_INIT;
	auto_privkey key = { 0 };
	auto_buf pem = BUF_INIT(4096);
	struct strs hosts = { 0 };
	struct datadir d = { 0 };
	struct str der;
	struct err e;

	SKIP_UNLESS_ROOT();
	strs_add(&a, &hosts, STR("192.0.2.1"));
	REQUIRE_OK(datadir_open(&a, test_dir(), (struct datadir_owner){ 0 }, &d, &e), e);
	privkey_generate_p256(&a, &key);
	REQUIRE_OK(privkey_ec_pem(&key, &pem, &e), e);
	REQUIRE_OK(x509_make_ca(&a, STR("dc1"), &key, clock_wall_ns() / 1000000000 - nineteen_years, &der, &e), e);
	REQUIRE_OK(path_write(d.fd, "ca/key.pem", buf_as_str(&pem), 0600, false, &e), e);
	REQUIRE_OK(path_write(d.fd, "ca/cert.pem", pem_encode(&a, "CERTIFICATE", der), 0644, false, &e), e);
	REQUIRE_OK(datadir_certificates(&a, &d, STR("dc1"), hosts, &e), e);
	CHECK(datadir_certified(&a, &d));
}
