#include "base/size.h"

#include "base/arena.h"
#include "unit/test.h"

static int64_t bytes_of(const char *text)
{
	int64_t n;

	return size_parse(str_of(text), &n, NULL) ? -1 : n;
}

TEST(sizes_as_people_write_them)
{
	static const char *const bad[] = {
		"",    "g",   ".g",   "-1g", "1,5g",     "1.2.3g",
		"1.5", "1ib", "1 2g", "1e3", "8388608t", "9999999999999999999999999"
	};

	CHECK_INT(bytes_of("1GiB"), 1 << 30);
	CHECK_INT(bytes_of("1.5g"), 3 << 29);
	CHECK_INT(bytes_of(" 2 GB "), 2ll << 30);
	CHECK_INT(bytes_of("512Mi"), 512 << 20);
	CHECK_INT(bytes_of(".5k"), 512);
	CHECK_INT(bytes_of("7b"), 7);
	CHECK_INT(bytes_of("9223372036854775807"), INT64_MAX);
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK_INT(bytes_of(bad[i]), -1);
}

TEST(fractions_are_exact)
{
	auto_arena a = ARENA_INIT;

	for (int i = 0; i < 1000; i++) {
		long long n = (long long)(test_rand() % 1000000);

		CHECK_INT(bytes_of(arena_printf(&a, "%lld.%03lld TiB", n / 1000, n % 1000).p),
		          (n << 40) / 1000);
	}
}
