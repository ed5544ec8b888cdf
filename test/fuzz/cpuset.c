/* Lists of CPUs: what is parsed survives formatting and parsing again. */
#include "os/cgroup/cpuset.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_buf text = BUF_INIT(CPUSET_TEXT_MAX);
	cpu_set_t set = cpuset_parse(str_make((const char *)data, size)), again;

	cpuset_format(&set, &text);
	again = cpuset_parse(buf_as_str(&text));
	if (!CPU_EQUAL(&set, &again))
		abort();
	return 0;
}
