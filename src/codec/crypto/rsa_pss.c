#include "codec/crypto/rsa_pss.h"

#include <bearssl.h>

#define MODULUS_MAX 512 /* bytes */
#define TRAILER     0xbc
#define ZERO_PREFIX 8

static void mgf1_xor(enum hash_alg hash, struct str seed, uint8_t *data, size_t size)
{
	uint8_t input[HASH_MAX + 4] = { 0 }, mask[HASH_MAX];

	memcpy(input, seed.p, seed.n);
	for (size_t at = 0; at < size; input[seed.n + 3]++) {
		size_t n = hash_bytes(hash, str_make(input, seed.n + 4), mask);

		for (size_t i = 0; i < n && at < size; i++)
			data[at++] ^= mask[i];
	}
}

/* EMSA-PSS-VERIFY, section 9.1.2. `em` is (zeros, 1, salt) under a mask, a hash, and the trailer.
 */
static bool check_encoding(uint8_t *em, size_t bits, enum hash_alg hash, size_t salt_size,
                           struct str message)
{
	uint8_t salted[ZERO_PREFIX + MODULUS_MAX] = { 0 }, expected[HASH_MAX];
	size_t size = (bits + 7) / 8, hash_size = hash_bytes(hash, message, salted + ZERO_PREFIX);
	size_t masked = size - hash_size - 1, zeros = 0;
	uint8_t top_bits = (uint8_t)(0xff >> (8 * size - bits));

	if (size < hash_size + 2 || salt_size >= masked || em[size - 1] != TRAILER ||
	    em[0] > top_bits)
		return false;
	mgf1_xor(hash, str_make(em + masked, hash_size), em, masked);
	em[0] &= top_bits;
	for (; zeros < masked - salt_size - 1; zeros++)
		if (em[zeros])
			return false;
	if (em[zeros] != 1)
		return false;
	memcpy(salted + ZERO_PREFIX + hash_size, em + zeros + 1, salt_size);
	hash_bytes(hash, str_make(salted, ZERO_PREFIX + hash_size + salt_size), expected);
	return memcmp(expected, em + masked, hash_size) == 0;
}

bool rsa_pss_verify(const struct pubkey *key, enum hash_alg hash, size_t salt_size,
                    struct str message, struct str signature)
{
	br_rsa_public_key rsa = { (uint8_t *)key->n.p, key->n.n, (uint8_t *)key->e.p, key->e.n };
	size_t bits = (size_t)pubkey_bits(key) - 1;
	bool has_leading_zero = bits % 8 == 0;
	uint8_t block[MODULUS_MAX];

	if (signature.n != key->n.n || signature.n > sizeof block)
		return false;
	memcpy(block, signature.p, signature.n);
	if (!br_rsa_public_get_default()(block, signature.n, &rsa) ||
	    (has_leading_zero && block[0]))
		return false;
	return check_encoding(block + has_leading_zero, bits, hash, salt_size, message);
}
