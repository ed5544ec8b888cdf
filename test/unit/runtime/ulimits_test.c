#include "unit/test.h"

#include "runtime/runtime.h"

#include <sched.h>
#include <stdio.h>

TEST(open_files_are_limited_by_nr_open_even_with_sys_resource)
{
	auto_arena a = ARENA_INIT;
	FILE *f = fopen("/proc/sys/fs/nr_open", "re");
	char nr_open[32];

	REQUIRE(f && fscanf(f, "%31s", nr_open) == 1);
	fclose(f);
	if (unshare(CLONE_NEWUSER)) /* grants every capability */
		SKIP("needs user namespaces");

	struct pairs most = runtime_ulimit_max(&a);

	REQUIRE(most.n == 1);
	CHECK_STR(most.v[0].key, "nofile");
	CHECK_STR(most.v[0].val, nr_open);
}
