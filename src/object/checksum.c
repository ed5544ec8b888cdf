#include "object/checksum.h"

#include "cluster/crc32c.h"
#include "codec/base64.h"

#include <endian.h>
#include <pthread.h>
#include <zlib.h>

#define NVME_POLYNOMIAL UINT64_C(0x9a6c9329ac4bc9b5)

static uint64_t nvme_table[8][256];

static void nvme_table_fill(void)
{
	for (size_t i = 0; i < 256; i++) {
		uint64_t c = i;

		for (int bit = 0; bit < 8; bit++)
			c = c >> 1 ^ (c & 1) * NVME_POLYNOMIAL;
		nvme_table[0][i] = c;
	}
	for (size_t t = 1; t < 8; t++)
		for (size_t i = 0; i < 256; i++)
			nvme_table[t][i] = nvme_table[t - 1][i] >> 8 ^
			                   nvme_table[0][nvme_table[t - 1][i] & 255];
}

/* Slicing by 8, as in crc32c(). */
static uint64_t crc_nvme(uint64_t crc, const unsigned char *p, size_t n)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	uint64_t c = ~crc;

	pthread_once(&once, nvme_table_fill);
	for (uint64_t word; n >= 8; p += 8, n -= 8) {
		__builtin_memcpy(&word, p, 8);
		c ^= le64toh(word);
		c = nvme_table[7][c & 255] ^ nvme_table[6][c >> 8 & 255] ^
		    nvme_table[5][c >> 16 & 255] ^ nvme_table[4][c >> 24 & 255] ^
		    nvme_table[3][c >> 32 & 255] ^ nvme_table[2][c >> 40 & 255] ^
		    nvme_table[1][c >> 48 & 255] ^ nvme_table[0][c >> 56];
	}
	while (n--)
		c = nvme_table[0][(c ^ *p++) & 255] ^ c >> 8;
	return ~c;
}

static uint64_t crc_zlib(uint64_t crc, const unsigned char *p, size_t n)
{
	return crc32_z(crc, p, n);
}

static uint64_t crc_castagnoli(uint64_t crc, const unsigned char *p, size_t n)
{
	return crc32c((uint32_t)crc, p, n);
}

const struct checksum_algorithm checksum_algorithms[] = {
	{ "CRC32", "x-amz-checksum-crc32", "ChecksumCRC32", 4, 0xedb88320, crc_zlib },
	{ "CRC32C", "x-amz-checksum-crc32c", "ChecksumCRC32C", 4, 0x82f63b78, crc_castagnoli },
	{ "CRC64NVME", "x-amz-checksum-crc64nvme", "ChecksumCRC64NVME", 8, NVME_POLYNOMIAL,
	  crc_nvme },
	{ "SHA1", "x-amz-checksum-sha1", "ChecksumSHA1", br_sha1_SIZE, 0, NULL },
	{ "SHA256", "x-amz-checksum-sha256", "ChecksumSHA256", br_sha256_SIZE, 0, NULL },
	{ 0 },
};

const struct checksum_algorithm *checksum_algorithm_of(struct str text)
{
	struct str name, value;

	str_cut(text, ':', &name, &value);
	for (const struct checksum_algorithm *k = checksum_algorithms; k->name; k++)
		if (str_eq_nocase(name, str_of(k->name)))
			return k;
	return NULL;
}

struct str checksum_text(struct arena *a, const struct checksum_algorithm *k, struct str value)
{
	return arena_printf(a, "%s:%.*s", k->name, STR_ARG(value));
}

struct str checksum_value(struct str text)
{
	return str_drop(text, (size_t)(str_find(text, ':') + 1));
}

const char *checksum_type(struct str text)
{
	return str_find(text, '-') >= 0 || str_is(checksum_value(text), CHECKSUM_COMPOSITE)
	               ? CHECKSUM_COMPOSITE
	               : CHECKSUM_FULL_OBJECT;
}

bool checksum_is_valid(struct arena *a, const struct checksum_algorithm *k, struct str base64)
{
	struct str bytes;

	return base64_decode(a, base64, &bytes) && bytes.n == k->bytes;
}

void checksum_init(struct checksum *c, const struct checksum_algorithm *k)
{
	c->algorithm = k;
	if (k->crc)
		c->crc = 0;
	else if (k->bytes == br_sha1_SIZE)
		br_sha1_init(&c->sha1);
	else
		sha256_init(&c->sha256);
}

void checksum_add(struct checksum *c, struct str bytes)
{
	if (!bytes.n)
		return;
	if (c->algorithm->crc)
		c->crc = c->algorithm->crc(c->crc, (const unsigned char *)bytes.p, bytes.n);
	else if (c->algorithm->bytes == br_sha1_SIZE)
		br_sha1_update(&c->sha1, bytes.p, bytes.n);
	else
		sha256_add(&c->sha256, bytes.p, bytes.n);
}

/* Of polynomials modulo the CRC's. They are reflected: the highest bit is x^0. */
static uint64_t product(const struct checksum_algorithm *k, uint64_t a, uint64_t b)
{
	uint64_t sum = 0;

	for (size_t bit = 8 * k->bytes; bit--; b = b >> 1 ^ (b & 1) * k->polynomial)
		sum ^= (a >> bit & 1) * b;
	return sum;
}

static struct str digest_of(struct arena *a, struct str text)
{
	struct str bytes;

	return base64_decode(a, checksum_value(text), &bytes) ? bytes : STR_NONE;
}

/* crc(A B) = crc(A) * x^(bits of B) + crc(B) */
void checksum_join(struct checksum *c, struct str text, int64_t size)
{
	const struct checksum_algorithm *k = c->algorithm;
	uint64_t power = UINT64_C(1) << (8 * k->bytes - 9), next = 0; /* x^8 */
	auto_arena a = ARENA_INIT;
	struct str bytes = digest_of(&a, text);

	for (; size > 0; size >>= 1, power = product(k, power, power))
		if (size & 1)
			c->crc = product(k, c->crc, power);
	for (size_t i = 0; i < bytes.n; i++)
		next = next << 8 | (unsigned char)bytes.p[i];
	c->crc ^= next;
}

void checksum_compose(struct checksum *c, struct str text)
{
	auto_arena a = ARENA_INIT;

	checksum_add(c, digest_of(&a, text));
}

struct str checksum_end(struct arena *a, const struct checksum *c)
{
	size_t n = c->algorithm->bytes;
	unsigned char sum[br_sha256_SIZE];

	if (c->algorithm->crc)
		for (size_t i = 0; i < n; i++)
			sum[i] = (unsigned char)(c->crc >> 8 * (n - 1 - i));
	else if (n == br_sha1_SIZE)
		br_sha1_out(&c->sha1, sum);
	else
		sha256_end(&c->sha256, sum);
	return checksum_text(a, c->algorithm, base64_encode(a, str_make(sum, n)));
}
