/* Cheap stand-ins for the product's hashes, which are not on trial here and would take most of an
 * emulated machine's time. They only have to tell random data apart. */
#include "cluster/crc32c.h"
#include "codec/crypto/sha256.h"
#include "codec/crypto/sha256_many.h"

__typeof__(sha256_init) __wrap_sha256_init;
__typeof__(sha256_add) __wrap_sha256_add;
__typeof__(sha256_end) __wrap_sha256_end;
__typeof__(sha256_many) __wrap_sha256_many;
__typeof__(crc32c) __wrap_crc32c;

struct __attribute__((may_alias)) state {
	uint64_t sum, word, length;
};
_Static_assert(sizeof(struct state) <= sizeof(struct sha256), "it takes that one's place");

static uint64_t mix(uint64_t sum, uint64_t word)
{
	sum = (sum ^ word) * UINT64_C(0x9e3779b97f4a7c15) + 1;
	return sum ^ sum >> 29;
}

static struct state add(struct state s, const unsigned char *p, size_t n)
{
	while (n) {
		for (uint64_t word; s.length % 8 == 0 && n > 8; p += 8, n -= 8, s.length += 8) {
			__builtin_memcpy(&word, p, sizeof word);
			s.sum = mix(s.sum, word);
		}
		s.word |= (uint64_t)*p++ << s.length++ % 8 * 8;
		n--;
		if (s.length % 8 == 0)
			s = (struct state){ mix(s.sum, s.word), 0, s.length };
	}
	return s;
}

static void end(struct state s, unsigned char *out)
{
	memcpy(out, (uint64_t[4]){ mix(s.sum, s.word), s.length }, 32);
}

void __wrap_sha256_init(struct sha256 *s)
{
	*(struct state *)s = (struct state){ 0 };
}

void __wrap_sha256_add(struct sha256 *s, const void *p, size_t n)
{
	*(struct state *)s = add(*(struct state *)s, p, n);
}

void __wrap_sha256_end(const struct sha256 *s, unsigned char out[32])
{
	end(*(const struct state *)s, out);
}

void __wrap_sha256_many(struct sha256_job *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++)
		end(add((struct state){ 0 }, jobs[i].message, jobs[i].length), jobs[i].digest);
}

uint32_t __wrap_crc32c(uint32_t crc, const void *p, size_t n)
{
	const struct state s = add((struct state){ .sum = crc }, p, n);

	return (uint32_t)mix(s.sum, s.word);
}
