#include "os/cpuset.h"

#include "unit/test.h"

static cpu_set_t random_set(void)
{
	uint64_t one_in = 1 + test_rand() % 20;
	cpu_set_t set = { 0 };

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (test_rand() % one_in == 0)
			CPU_SET(cpu, &set);
	return set;
}

static int common(const cpu_set_t *a, const cpu_set_t *b)
{
	cpu_set_t both;

	CPU_AND(&both, a, b);
	return CPU_COUNT(&both);
}

static int min(int a, int b)
{
	return a < b ? a : b;
}

TEST(lists_are_read_and_written)
{
	static const char *const cases[][2] = {
		{ "0", "0" }, { "7,0-2,3", "0-3,7" }, { "1020-99999999999", "1020-1023" },
		{ "", "" },   { "3-1", "" },          { "1,x", "" },
		{ "1-", "" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		auto_buf text = BUF_INIT(CPUSET_TEXT_MAX);
		cpu_set_t set = cpuset_parse(str_of(cases[i][0]));

		cpuset_format(&set, &text);
		CHECK_STR(buf_as_str(&text), cases[i][1]);
	}
}

TEST(a_resize_keeps_what_it_can)
{
	for (int round = 0; round < 200; round++) {
		cpu_set_t usable = random_set(), before = random_set(), set = before;
		int count = (int)(test_rand() % 300);
		size_t cursor = test_rand();

		cpuset_resize(&set, count, &usable, &cursor);
		CHECK_INT(CPU_COUNT(&set), min(count, CPU_COUNT(&usable)));
		CHECK_INT(common(&set, &usable), CPU_COUNT(&set));
		CHECK_INT(common(&set, &before), min(count, common(&before, &usable)));
	}
}

TEST(successive_sets_cover_all_cpus)
{
	cpu_set_t usable = cpuset_parse(STR("2-5,200-203")), all = { 0 };
	size_t cursor = 3;

	for (int i = 0; i < 4; i++) {
		cpu_set_t set = { 0 };

		cpuset_resize(&set, 2, &usable, &cursor);
		CPU_OR(&all, &all, &set);
	}
	CHECK(CPU_EQUAL(&all, &usable));
}
