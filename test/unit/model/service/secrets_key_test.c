#include "model/service/secrets_key.h"

#include "codec/crypto/privkey_parts.h"
#include "codec/hex.h"
#include "unit/test.h"

static void derive(struct arena *a, const char *scalar, struct secrets_key *out)
{
	auto_privkey ca = { 0 };

	privkey_set_ec(a, CURVE_P256, str_of(scalar), &ca, NULL);
	secrets_key_derive(a, &ca, out);
}

#define OUR_CA   "0123456789abcdef0123456789abcdef"
#define OTHER_CA "0123456789abcdef0123456789abcdeg"

TEST(a_secret_opens_only_in_its_data_center)
{
	auto_arena a = ARENA_INIT;
	auto_secrets_key ours = { 0 }, joined = { 0 }, other = { 0 };
	struct str sealed, plain;
	struct err e;

	derive(&a, OUR_CA, &ours);
	derive(&a, OUR_CA, &joined);
	derive(&a, OTHER_CA, &other);
	CHECK(secret_seal(&a, &ours.sealer, STR("hunter2"), &sealed, &e) == 0);
	CHECK(secret_open(&a, &joined, sealed, &plain, &e) == 0 && str_is(plain, "hunter2"));
	CHECK(secret_open(&a, &other, sealed, &plain, &e) == -1);
}

/* Computed with Python's hmac module. A change here makes every stored secret unreadable. */
TEST(the_derivation_of_the_secrets_key_never_changes)
{
	auto_arena a = ARENA_INIT;
	auto_secrets_key k = { 0 };

	derive(&a, OUR_CA, &k);
	CHECK(str_is(hex_encode(&a, k.key.x),
	             "7f22254fb28c2b98be33f1bcccd7de5611ac34c434c4721f2eae7d930397c64a"));
	CHECK(str_is(secret_fingerprint(&a, &k.sealer, STR("ann/db"), STR("hunter2")),
	             "c3233ec0acc9a47f5f1ff4a2dfb601ca72569d26260ab6880ca19c7e4e5631b2"));
}
