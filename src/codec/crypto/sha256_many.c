/* BearSSL supplies the initial state and the padding, and sha256_lanes.inc all that is between. */
#include "codec/crypto/sha256_many.h"

#include "codec/crypto/sha256.h"

#include <endian.h>
#include <sys/param.h>

#if defined(__x86_64__)
#include <cpuid.h>
#endif

#define BLOCK     64
#define LANES_MIN 2 /* for fewer messages, vectors gain nothing */

struct batch {
	uint32_t state[8][SHA256_LANES];
	const char *messages[SHA256_LANES];
	size_t length; /* of the next step; a multiple of BLOCK */
	struct sha256_job *jobs[SHA256_LANES];
	size_t busy; /* the first lanes; the others repeat the work of lane 0 */
};

#define ROTATE(x, n)      ((x) >> (n) | (x) << (32 - (n)))
#define SUM0(x)           (ROTATE(x, 2) ^ ROTATE(x, 13) ^ ROTATE(x, 22))
#define SUM1(x)           (ROTATE(x, 6) ^ ROTATE(x, 11) ^ ROTATE(x, 25))
#define SIGMA0(x)         (ROTATE(x, 7) ^ ROTATE(x, 18) ^ (x) >> 3)
#define SIGMA1(x)         (ROTATE(x, 17) ^ ROTATE(x, 19) ^ (x) >> 10)
#define CHOOSE(x, y, z)   ((((y) ^ (z)) & (x)) ^ (z))
#define MAJORITY(x, y, z) (((y) & (z)) | (((y) | (z)) & (x)))

static inline uint32_t load_big_endian(const char *p)
{
	uint32_t word;

	__builtin_memcpy(&word, p, sizeof word);
	return __builtin_bswap32(word);
}

#define COMPRESS compress_4
#define WIDTH    4
#define TARGET
#include "codec/crypto/sha256_lanes.inc"

#if defined(__x86_64__)
#define COMPRESS compress_8
#define WIDTH    8
#define TARGET   __attribute__((target("avx2")))
#include "codec/crypto/sha256_lanes.inc"

#define COMPRESS compress_16
#define WIDTH    16
#define TARGET   __attribute__((target("avx512f")))
#include "codec/crypto/sha256_lanes.inc"

/* XCR0 says which registers the kernel saves (Intel SDM, volume 1, sections 14.3 and 15.2). */
static size_t widest_detect(void)
{
	const unsigned saves_avx = 0x06, saves_avx512 = 0xe6;
	unsigned a, b, c, d, saved;

	if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_OSXSAVE) ||
	    !__get_cpuid_count(7, 0, &a, &b, &c, &d))
		return 4;
	__asm__ volatile("xgetbv" : "=a"(saved), "=d"(d) : "c"(0));
	if ((b & bit_AVX512F) && (saved & saves_avx512) == saves_avx512)
		return 16;
	return (b & bit_AVX2) && (saved & saves_avx) == saves_avx ? 8 : 4;
}

/* Not asked at startup: in a virtual machine, CPUID is slow. */
static size_t widest(void)
{
	static _Atomic size_t known;

	if (!known)
		known = widest_detect();
	return known;
}

static void compress(struct batch *batch, size_t width)
{
	(width == 16 ? compress_16 : width == 8 ? compress_8 : compress_4)(batch);
}
#else
static size_t widest(void)
{
	return 4;
}

static void compress(struct batch *batch, size_t width)
{
	(void)width;
	compress_4(batch);
}
#endif

static void lane_begin(struct batch *batch, struct sha256_job *job)
{
	const size_t lane = batch->busy++;
	br_sha256_context sum;

	br_sha256_init(&sum);
	for (int i = 0; i < 8; i++)
		batch->state[i][lane] = sum.val[i];
	batch->jobs[lane] = job;
	batch->messages[lane] = job->message;
}

static size_t lane_rest(const struct batch *batch, size_t lane)
{
	const struct sha256_job *job = batch->jobs[lane];

	return job->length - (size_t)(batch->messages[lane] - (const char *)job->message);
}

/* Hashes the rest of its message without vectors. The last busy lane takes its place. */
static void lane_end(struct batch *batch, size_t lane)
{
	const size_t rest = lane_rest(batch, lane), last = --batch->busy;
	br_sha256_context sum;
	uint32_t state[8];

	for (int i = 0; i < 8; i++) {
		state[i] = htobe32(batch->state[i][lane]);
		batch->state[i][lane] = batch->state[i][last];
	}
	br_sha256_init(&sum);
	br_sha256_set_state(&sum, state, batch->jobs[lane]->length - rest);
	br_sha256_update(&sum, batch->messages[lane], rest);
	br_sha256_out(&sum, batch->jobs[lane]->digest);
	batch->jobs[lane] = batch->jobs[last];
	batch->messages[lane] = batch->messages[last];
}

/* Goes on to the last whole block of the shortest message. */
static void step(struct batch *batch, size_t width)
{
	batch->length = SIZE_MAX;
	for (size_t lane = 0; lane < batch->busy; lane++)
		batch->length = MIN(batch->length, lane_rest(batch, lane) / BLOCK * BLOCK);
	for (size_t lane = batch->busy; lane < width; lane++)
		batch->messages[lane] = batch->messages[0];
	compress(batch, width);
	for (size_t lane = 0; lane < batch->busy; lane++)
		batch->messages[lane] += batch->length;
}

void sha256_many_in_lanes(struct sha256_job *jobs, size_t count, size_t width)
{
	struct batch batch = { 0 };

	width = MIN(width, widest());
	for (size_t next = 0; next < count || batch.busy;) {
		while (next < count && batch.busy < width)
			lane_begin(&batch, &jobs[next++]);
		if (batch.busy < LANES_MIN)
			lane_end(&batch, 0);
		else
			step(&batch, width);
		for (size_t lane = batch.busy; lane--;)
			if (lane_rest(&batch, lane) < BLOCK)
				lane_end(&batch, lane);
	}
}

void sha256_many(struct sha256_job *jobs, size_t count)
{
	if (!sha256_has_instructions()) {
		sha256_many_in_lanes(jobs, count, SHA256_LANES);
		return;
	}
	for (size_t i = 0; i < count; i++) {
		struct sha256 sum;

		sha256_init(&sum);
		sha256_add(&sum, jobs[i].message, jobs[i].length);
		sha256_end(&sum, jobs[i].digest);
	}
}
