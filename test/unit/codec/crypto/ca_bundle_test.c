#include "codec/crypto/ca_bundle.h"

#include "codec/crypto/pem.h"
#include "unit/test.h"

#include <errno.h>

#define NOW 1800000000
#define CAS (CROSS_CERTIFICATES_MAX + 2)

static struct ca_bundle first_ca(struct arena *a)
{
	auto_buf pem = BUF_INIT(4096);
	auto_privkey key = { 0 };
	struct str der;
	struct err e;

	privkey_generate_p256(a, &key);
	REQUIRE_OK(x509_make_ca(a, STR("dc"), &key, NOW, &der, &e), e);
	REQUIRE_OK(privkey_ec_pem(&key, &pem, &e), e);
	return (struct ca_bundle){ .key = arena_str(a, buf_as_str(&pem)),
		                   .certificates = pem_encode(a, "CERTIFICATE", der) };
}

static struct ca_bundle after(struct arena *a, struct ca_bundle ca, int number)
{
	struct ca_bundle next;
	struct err e;

	REQUIRE_OK(ca_bundle_next(a, ca.key, ca.certificates, STR("dc"), number, NOW, &next, &e),
	           e);
	return next;
}

static struct strs chain_of(struct arena *a, struct ca_bundle ca)
{
	struct strs chain;
	struct err e;

	REQUIRE_OK(certificates_decode(a, ca.certificates, &chain, &e), e);
	return chain;
}

static struct str own_pem(struct arena *a, struct ca_bundle ca)
{
	return certificates_encode(a, chain_of(a, ca), 0, 1);
}

TEST(a_ca_follows_the_last_six_and_no_later_one)
{
	auto_arena a = ARENA_INIT;
	struct ca_bundle all[CAS] = { first_ca(&a) };
	struct err e;

	for (int i = 1; i < CAS; i++)
		all[i] = after(&a, all[i - 1], i + 1);
	for (int i = 0; i < CAS; i++) {
		CHECK_INT(ca_succession_check(&a, chain_of(&a, all[CAS - 1]), own_pem(&a, all[i]),
		                              &e),
		          i ? 0 : -1);
		CHECK_INT(ca_succession_check(&a, chain_of(&a, all[1]), own_pem(&a, all[i]), &e),
		          i <= 1 ? 0 : -1);
	}
}

TEST(another_ca_cannot_borrow_a_cross_certificate)
{
	auto_arena a = ARENA_INIT;
	struct ca_bundle ours = first_ca(&a);
	struct strs next = chain_of(&a, after(&a, ours, 2));
	struct strs other = chain_of(&a, after(&a, first_ca(&a), 2));
	struct err e;

	CHECK_INT(ca_succession_check(&a, other, ours.certificates, &e), -1);
	other.v[1] = next.v[1];
	CHECK_INT(ca_succession_check(&a, other, ours.certificates, &e), -1);
	CHECK_INT(e.code, EPROTO);
	CHECK_INT(ca_succession_check(&a, (struct strs){ 0 }, ours.certificates, &e), -1);
}

TEST(a_file_splits_into_what_it_was_made_of)
{
	auto_arena a = ARENA_INIT;
	struct ca_bundle first = first_ca(&a), ca = after(&a, first, 2), got;
	struct err e;

	REQUIRE_OK(ca_bundle_split(first.key, &got, &e), e);
	CHECK(str_eq(got.key, first.key) && !got.former_key.n && !got.certificates.n);
	REQUIRE_OK(ca_bundle_split(arena_printf(&a, "%s%s%s%s", ca.key.p, ca.former_key.p,
	                                        ca.former_certificate.p, ca.certificates.p),
	                           &got, &e),
	           e);
	CHECK(str_eq(got.key, ca.key) && str_eq(got.former_key, first.key) &&
	      str_eq(got.certificates, ca.certificates));
	CHECK(str_eq(ca_bundle_former_der(&a, &got), chain_of(&a, first).v[0]));
	CHECK_INT(ca_bundle_split(ca.certificates, &got, &e), -1);
	CHECK_INT(ca_bundle_split(str_head(ca.key, 100), &got, &e), -1);
	CHECK_INT(
		ca_bundle_split(arena_printf(&a, "%s%s%s", ca.key.p, ca.key.p, ca.key.p), &got, &e),
		-1);
}
