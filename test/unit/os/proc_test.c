#include "os/proc.h"

#include "unit/test.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

TEST(a_trim_clears_whole_pages_only)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	char *p = mmap(NULL, 3 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	REQUIRE(p != MAP_FAILED);
	memset(p, 1, 3 * page);
	proc_trim(p + 1, 3 * page - 2);
	CHECK(p[page - 1] == 1 && p[page] == 0 && p[2 * page - 1] == 0 && p[2 * page] == 1);
}

TEST(a_reset_reaches_the_signals_that_libc_reserves)
{
	for (int s = 32; s <= 34; s++) {
		uint64_t action[4] = { (uintptr_t)SIG_IGN };

		REQUIRE(syscall(SYS_rt_sigaction, s, action, NULL, 8) == 0);
		proc_reset_signals();
		REQUIRE(syscall(SYS_rt_sigaction, s, NULL, action, 8) == 0);
		CHECK(action[0] == (uintptr_t)SIG_DFL);
	}
}
