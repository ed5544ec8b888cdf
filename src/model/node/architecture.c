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
