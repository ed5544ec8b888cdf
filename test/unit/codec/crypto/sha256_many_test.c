#include "unit/test.h"

#include "codec/crypto/sha256_many.h"

#include <bearssl_hash.h>

#define LENGTH_MAX 700

static void check_digests(const struct sha256_job *jobs, size_t count, size_t length)
{
	for (size_t i = 0; i < count; i++) {
		unsigned char wanted[32];
		br_sha256_context sum;

		br_sha256_init(&sum);
		br_sha256_update(&sum, jobs[i].message, length);
		br_sha256_out(&sum, wanted);
		REQUIRE(memcmp(jobs[i].digest, wanted, sizeof wanted) == 0);
	}
}

TEST(every_width_agrees_with_bearssl)
{
	static unsigned char bytes[2 * LENGTH_MAX];

	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (unsigned char)test_rand();
	for (size_t round = 0; round < 400; round++) {
		size_t count = 1 + test_rand() % SHA256_LANES;
		size_t length = round < 130 ? round : test_rand() % LENGTH_MAX;
		struct sha256_job jobs[SHA256_LANES];

		for (size_t width = 2; width <= SHA256_LANES; width *= 2) {
			for (size_t i = 0; i < count; i++)
				jobs[i].message = bytes + test_rand() % LENGTH_MAX;
			if (width == 2)
				sha256_many(jobs, count, length);
			else
				sha256_many_in_lanes(jobs, count, length, width);
			check_digests(jobs, count, length);
		}
	}
}
