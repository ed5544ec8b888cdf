/* Mutations for inputs that are lines, JSON and queries. Changing bytes at random mostly breaks the syntax, which is refused at once; these
 * change one value or move whole lines, and so get to the code that looks at meaning. */
#include "fuzz/parts/fuzz.h"

size_t LLVMFuzzerMutate(uint8_t *p, size_t n, size_t max);

#define WORD_ENDS  "\"{}[],:&=?/ \t\n"
#define VALUE_ENDS "\"&\n"

static const char *const extremes[] = {
	"", "0", "1", "-1", "31", "32", "127", "128", "255", "65535", "65536", "2147483647", "2147483648", "4294967296", "9223372036854", "9223372037",
	"9223372036854775807", "-9223372036854775808", "18446744073709551615", "1e308", "null", "true", "false", "[]", "{}", ".", "..", "/", "../..",
	"%00", "%2f", "%ff", "%22", "\\n", "\\\"", "\\\\", "\xc3\xa4",
};

static size_t below(unsigned *seed, size_t n)
{
	return (size_t)rand_r(seed) % n;
}

/* Some piece of `all` between two of `ends`. */
static struct str some(unsigned *seed, struct str all, const char *ends)
{
	size_t from = below(seed, all.n + 1), to = from;

	while (from && !strchr(ends, all.p[from - 1]))
		from--;
	while (to < all.n && !strchr(ends, all.p[to]))
		to++;
	return str_make(all.p + from, to - from);
}

/* `old`, a piece of p[n], becomes `times` copies of `with`, if there is room. The new length. */
static size_t replace(uint8_t *p, size_t n, size_t max, struct str old, struct str with, size_t times)
{
	auto_arena a = ARENA_INIT;
	size_t at = (size_t)(old.p - (char *)p), all = with.n * times;

	if (n - old.n + all > max)
		return n;
	with = arena_str(&a, with);
	memmove(p + at + all, p + at + old.n, n - at - old.n);
	for (size_t i = 0; i < times; i++)
		memcpy(p + at + i * with.n, with.p, with.n);
	return n - old.n + all;
}

/* Some line or JSON member, with the `end` after it. */
static struct str some_item(unsigned *seed, struct str all, char end)
{
	struct str s = some(seed, all, end == ',' ? ",{[\n" : "\n");

	s.n += s.p + s.n < all.p + all.n;
	return s.n && s.p[s.n - 1] == end ? s : str_head(s, 0);
}

static size_t add_item(unsigned *seed, uint8_t *p, size_t n, size_t max, struct str from)
{
	char end = below(seed, 2) ? ',' : '\n';

	return replace(p, n, max, str_head(some_item(seed, str_make(p, n), end), 0), some_item(seed, from, end), 1);
}

size_t LLVMFuzzerCustomMutator(uint8_t *p, size_t n, size_t max, unsigned seed)
{
	const char *ends = below(&seed, 3) ? WORD_ENDS : VALUE_ENDS;
	struct str all = str_make(p, n), old = str_head(some(&seed, all, ends), 200);
	uint8_t word[256];

	switch (below(&seed, 16)) {
	case 0 ... 2:
		memcpy(word, old.p, old.n);
		return replace(p, n, max, old, str_make(word, LLVMFuzzerMutate(word, old.n, old.n + 40)), 1);
	case 3:                                       /* of nothing it makes a word of its dictionary */
		return replace(p, n, max, old, str_make(word, LLVMFuzzerMutate(word, 0, 64)), 1);
	case 4 ... 6:
		return replace(p, n, max, old, str_of(extremes[below(&seed, sizeof extremes / sizeof *extremes)]), 1);
	case 7 ... 8:
		return replace(p, n, max, old, some(&seed, all, ends), 1);
	case 9:                                       /* about as long as a power of two, as limits and buffers are */
		return replace(p, n, max, old, old, ((size_t)16 << below(&seed, 9)) / (old.n + !old.n) + below(&seed, 2));
	case 10:
		return add_item(&seed, p, n, max, all);
	case 11 ... 12:
		return replace(p, n, max, some_item(&seed, all, below(&seed, 2) ? ',' : '\n'), STR(""), 0);
	default:
		return LLVMFuzzerMutate(p, n, 2 * n + 64 < max ? 2 * n + 64 : max);
	}
}

size_t LLVMFuzzerCustomCrossOver(const uint8_t *p, size_t n, const uint8_t *other, size_t other_n, uint8_t *out, size_t max, unsigned seed)
{
	n = n < max ? n : max;
	memcpy(out, p, n);
	if (below(&seed, 2))
		return replace(out, n, max, some(&seed, str_make(out, n), VALUE_ENDS), some(&seed, str_make(other, other_n), VALUE_ENDS), 1);
	return add_item(&seed, out, n, max, str_make(other, other_n));
}
