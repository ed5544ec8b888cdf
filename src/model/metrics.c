#include "model/metrics.h"

const struct field container_metrics_fields[] = {
	FIELD(1, container_metrics, cpu_user_ns, "cpu_user_ns", 0),
	FIELD(2, container_metrics, cpu_kernel_ns, "cpu_kernel_ns", 0),
	FIELD(3, container_metrics, throttled_ns, "throttled_ns", 0),
	FIELD(4, container_metrics, cpu_cap_percent, "cpu_cap_percent", 0),
	FIELD(5, container_metrics, memory, "memory", 0),
	FIELD(6, container_metrics, memory_limit, "memory_limit", 0),
	FIELD(7, container_metrics, swap, "swap", 0),
	FIELD(8, container_metrics, swap_limit, "swap_limit", 0),
	FIELD(9, container_metrics, memory_failures, "memory_failures", 0),
	FIELD(10, container_metrics, oom_kills, "oom_kills", 0),
	FIELD(11, container_metrics, tasks, "tasks", 0),
	FIELD(12, container_metrics, disk, "disk", 0),
	FIELD(13, container_metrics, disk_limit, "disk_limit", 0),
	FIELD(14, container_metrics, read_bytes, "read_bytes", 0),
	FIELD(15, container_metrics, written_bytes, "written_bytes", 0),
	FIELD(16, container_metrics, reads, "reads", 0),
	FIELD(17, container_metrics, writes, "writes", 0),
	FIELD_LIST(18, container_metrics, nets, "nets", 0, net_stats_fields, struct net_stats),
	FIELD_END,
};
