#include "model/node/architecture.h"

struct str architecture_name(struct str s)
{
	static const struct {
		const char *other, *name;
	} same[] = {
		{ "x86_64", "amd64" }, { "x86-64", "amd64" }, { "aarch64", "arm64" },
		{ "i386", "386" },     { "i686", "386" },     { "armhf", "arm" },
		{ "armel", "arm" },
	};

	for (size_t i = 0; i < sizeof same / sizeof *same; i++)
		if (str_eq_nocase(s, str_of(same[i].other)))
			return str_of(same[i].name);
	return s;
}

bool architecture_runs(struct str node, struct str image)
{
	node = architecture_name(node);
	image = architecture_name(image);
	return !node.n || !image.n || str_is(image, "unknown") || str_eq(node, image) ||
	       (str_is(node, "amd64") && str_is(image, "386")) ||
	       (str_is(node, "arm64") && str_is(image, "arm"));
}

int architecture_amd64_level(void)
{
#ifdef __x86_64__
#define HAS(feature) __builtin_cpu_supports(feature)
	__builtin_cpu_init();
	if (!HAS("popcnt") || !HAS("ssse3") || !HAS("sse4.2"))
		return 1;
	if (!HAS("avx2") || !HAS("bmi") || !HAS("bmi2") || !HAS("fma"))
		return 2;
	return HAS("avx512bw") && HAS("avx512cd") && HAS("avx512dq") && HAS("avx512vl") ? 4 : 3;
#else
	return 0;
#endif
}
