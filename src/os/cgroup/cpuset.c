#include "os/cgroup/cpuset.h"

cpu_set_t cpuset_parse(struct str list)
{
	cpu_set_t set = { 0 };
	struct str range, from, to;

	list = str_trim(list);
	while (str_next(&list, ',', &range)) {
		uint64_t first, last;

		if (!str_cut(range, '-', &from, &to))
			from = to = range;
		if (!str_to_u64(from, &first) || !str_to_u64(to, &last) || first > last)
			return (cpu_set_t){ 0 };
		for (size_t cpu = first; cpu <= last && cpu < CPUS_MAX; cpu++)
			CPU_SET(cpu, &set);
	}
	return set;
}

void cpuset_format(const cpu_set_t *set, struct buf *out)
{
	const char *comma = "";

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++) {
		size_t first = cpu;

		if (!CPU_ISSET(cpu, set))
			continue;
		while (cpu + 1 < CPUS_MAX && CPU_ISSET(cpu + 1, set))
			cpu++;
		buf_printf(out, "%s%zu", comma, first);
		if (cpu > first)
			buf_printf(out, "-%zu", cpu);
		comma = ",";
	}
}
