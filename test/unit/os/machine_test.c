/* On files that play /proc/sys: tests leave the machine's network alone, and in a namespace of their own it has none of these. */
#include "os/machine.h"

#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>

static struct arena arena;
static struct err err;

static struct str raised(const char *name, const char *from)
{
	auto_fd sys = open(test_dir(), O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_fd dir = path_mkdirs(sys, "net/ipv4", 0755, &err);
	struct str now;

	REQUIRE_OK(path_write(dir, name, str_of(from), 0644, false, &err), err);
	machine_raise_counts(test_dir());
	REQUIRE_OK(path_read(&arena, dir, name, 100, &now, &err), err);
	return now;
}

TEST(a_count_is_raised_and_never_lowered)
{
	CHECK_STR(raised("tcp_max_orphans", "131072\n"), "67108864\n");
	CHECK_STR(raised("tcp_max_orphans", "100000000\n"), "100000000\n");
}

TEST(queues_of_sockets_may_have_most_of_the_memory)
{
	long eighth = sysconf(_SC_PHYS_PAGES) / 8;

	CHECK_STR(raised("tcp_mem", "3\t4\t6\n"), arena_printf(&arena, "%ld %ld %ld\n", 4 * eighth, 5 * eighth, 6 * eighth));
	CHECK_STR(raised("udp_mem", "3\t4\t999999999999\n"), arena_printf(&arena, "%ld %ld 999999999999\n", 4 * eighth, 5 * eighth));
	CHECK_STR(raised("udp_mem", "3\t4\n"), "3\t4\n");
}

TEST(a_process_may_have_as_many_mappings_as_elasticsearch_wants)
{
	auto_fd sys = open(test_dir(), O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_fd vm = path_mkdirs(sys, "vm", 0755, &err);
	struct str now;

	REQUIRE_OK(path_write(vm, "max_map_count", STR("65530\n"), 0644, false, &err), err);
	machine_raise_counts(test_dir());
	REQUIRE_OK(path_read(&arena, vm, "max_map_count", 100, &now, &err), err);
	CHECK_STR(now, "1048576\n");
}
