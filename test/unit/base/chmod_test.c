#include "base/chmod.h"

#include "unit/test.h"

#include <sys/stat.h>

TEST(modes_as_chmod_sets_them)
{
	static const struct {
		const char *text;
		uint32_t before, after;
	} all[] = {
		{ "0640", S_IFREG | 04755, S_IFREG | 0640 },
		{ "+x", 0644, 0755 },
		{ "u=rwX,go=rX", 0600, 0644 },
		{ "u=rwX,go=rX", 0700, 0755 },
		{ "a=X", S_IFDIR, S_IFDIR | 0111 },
		{ "g=u-w,o=", 0707, 0750 },
		{ "u+s,+t", 0755, 05755 },
		{ "go-rwx", 0777, 0700 },
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
		uint32_t mode = all[i].before;

		CHECK(chmod_apply(str_of(all[i].text), &mode));
		CHECK_INT(mode, all[i].after);
	}
}

TEST(malformed_modes_change_nothing)
{
	static const char *const all[] = { "",     "8",    "17777", "u",    "x",
		                           "u+x,", ",u+x", "u+z",   "g=uo", "7+x" };
	uint32_t mode = 0644;

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		CHECK(!chmod_apply(str_of(all[i]), &mode) && mode == 0644);
}
