#include "cluster/crc32c.h"

#include <stdbool.h>
#include <string.h>

#if defined(__x86_64__)
#include <cpuid.h>
#endif

#define POLYNOMIAL 0x82f63b78u                        /* reflected */

static uint32_t table[8][256];

__attribute__((constructor)) static void fill(void)
{
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t c = i;

		for (int k = 0; k < 8; k++)
			c = c & 1 ? c >> 1 ^ POLYNOMIAL : c >> 1;
		table[0][i] = c;
	}
	for (uint32_t i = 0; i < 256; i++)
		for (int t = 1; t < 8; t++)
			table[t][i] = table[t - 1][i] >> 8 ^ table[0][table[t - 1][i] & 255];
}

#if defined(__x86_64__)
/* SSE 4.2 has this polynomial as an instruction. Every byte of an object passes here. */
__attribute__((target("sse4.2"))) static uint32_t words_sse(uint64_t c, const unsigned char *b, size_t words)
{
	for (uint64_t word; words--; b += 8) {
		__builtin_memcpy(&word, b, 8);
		c = __builtin_ia32_crc32di(c, word);
	}
	return (uint32_t)c;
}

/* Not asked at startup: in a virtual machine, CPUID is slow. */
static bool has_sse(void)
{
	static _Atomic int known;
	unsigned a, b, c, d;

	if (!known)
		known = __get_cpuid(1, &a, &b, &c, &d) && (c & bit_SSE4_2) ? 1 : -1;
	return known > 0;
}
#endif

/* Eight bytes a step ("slicing by 8", Kounavis and Berry 2005). */
uint32_t crc32c(uint32_t crc, const void *p, size_t n)
{
	const unsigned char *b = p;
	uint32_t c = ~crc;

#if defined(__x86_64__)
	if (n >= 64 && has_sse()) {
		c = words_sse(c, b, n / 8);
		b += n - n % 8;
		n %= 8;
	}
#endif
	for (; n >= 8; b += 8, n -= 8) {
		uint32_t lo = c ^ ((uint32_t)b[0] | (uint32_t)b[1] << 8 | (uint32_t)b[2] << 16 | (uint32_t)b[3] << 24);

		c = table[7][lo & 255] ^ table[6][lo >> 8 & 255] ^ table[5][lo >> 16 & 255] ^ table[4][lo >> 24] ^
		    table[3][b[4]] ^ table[2][b[5]] ^ table[1][b[6]] ^ table[0][b[7]];
	}
	while (n--)
		c = table[0][(c ^ *b++) & 255] ^ c >> 8;
	return ~c;
}
