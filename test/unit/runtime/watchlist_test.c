#include "runtime/watchlist.h"

#include "codec/rec.h"
#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>

#define COUNT 300

TEST(appending_gives_the_same_file_and_never_crosses_a_page)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct watched all[COUNT];
	struct watchlist list = { .node = STR("n1"), .containers.v = all };
	struct str want, got = STR_NONE;
	size_t rewrites = 0;
	struct err e;

	strs_add(&a, &list.peers, STR("192.0.2.2:2377"));
	for (int i = 0; i < COUNT; i++) {
		all[list.containers.n++] = (struct watched){ .id = arena_printf(&a, "%064x", i),
			                                     .pid = i,
			                                     .fenced = i % 2 };
		want = rec_encode_arena(&a, watchlist_fields, &list);
		if (watchlist_append(dir, all[i])) {
			CHECK_INT((want.n - 1) / 4096, got.n / 4096);
		} else {
			REQUIRE_OK(path_write(dir, WATCHLIST_FILE, want, 0600, false, &e), e);
			rewrites++;
		}
		REQUIRE_OK(path_read(&a, dir, WATCHLIST_FILE, 1 << 20, &got, &e), e);
		REQUIRE(str_eq(got, want));
	}
	CHECK(rewrites <= 1 + got.n / 4096);
}
