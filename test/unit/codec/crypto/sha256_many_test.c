#include "unit/test.h"

#include "codec/crypto/sha256_many.h"

#include <bearssl_hash.h>

#define LENGTH_MAX 700
#define COUNT_MAX  (3 * SHA256_LANES)

static void check_digests(const struct sha256_job *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		unsigned char wanted[32];
		br_sha256_context sum;

		br_sha256_init(&sum);
		br_sha256_update(&sum, jobs[i].message, jobs[i].length);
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
		size_t count = test_rand() % (COUNT_MAX + 1);
		struct sha256_job jobs[COUNT_MAX];

		for (size_t width = 2; width <= SHA256_LANES; width *= 2) {
			for (size_t i = 0; i < count; i++) {
				jobs[i].message = bytes + test_rand() % LENGTH_MAX;
				jobs[i].length = round < 130 ? round : test_rand() % LENGTH_MAX;
			}
			if (width == 2)
				sha256_many(jobs, count);
			else
				sha256_many_in_lanes(jobs, count, width);
			check_digests(jobs, count);
		}
	}
}
