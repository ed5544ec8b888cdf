#include "os/cgroup/cpuset.h"

#include "unit/test.h"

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
