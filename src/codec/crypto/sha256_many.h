/* SHA-256 of several messages. Without SHA instructions, the processor's vector registers
 * hash them side by side (multi-buffer hashing), which is several times as fast. */
#ifndef CODEC_CRYPTO_SHA256_MANY_H
#define CODEC_CRYPTO_SHA256_MANY_H

#include <stddef.h>

#define SHA256_LANES 16

struct sha256_job {
	const void *message;
	size_t length;
	unsigned char digest[32];
};

/* Is fastest if no message has more than a lane's share of the bytes. Any thread may call it. */
void sha256_many(struct sha256_job *jobs, size_t count);

/* For tests: the same with vectors of at most `width` lanes (4, 8 or 16). */
void sha256_many_in_lanes(struct sha256_job *jobs, size_t count, size_t width);

#endif
