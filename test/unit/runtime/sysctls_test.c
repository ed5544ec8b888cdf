#include "runtime/sysctls.h"

#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>

TEST(a_sysctl_that_the_kernel_hides_keeps_its_default)
{
	struct pair asked[] = { { STR("net.core.somaxconn"), STR("1024") },
		                { STR("net.core.shown"), STR("7") },
		                { STR("net.core.misspelt"), STR("1") } };
	int root = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int log = openat(root, "log", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	auto_arena a = ARENA_INIT;
	struct str text;
	struct err e;

	REQUIRE(path_root_mkfile(root, "proc/sys/net/core/shown", 0600, &e) >= 0);
	REQUIRE_OK(sysctls_apply(root, &(struct pairs){ asked, 2 }, log, &e), e);
	REQUIRE_OK(path_read(&a, root, "proc/sys/net/core/shown", 100, &text, &e), e);
	CHECK_STR(text, "7");
	REQUIRE_OK(path_read(&a, root, "log", 200, &text, &e), e);
	CHECK(str_contains(text, "net.core.somaxconn stays at 4096"));
	CHECK_ERR(sysctls_apply(root, &(struct pairs){ asked, 3 }, log, &e), e,
	          "net.core.misspelt");
}
