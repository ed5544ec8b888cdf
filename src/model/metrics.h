/* What the roles report for a scrape. */
#ifndef MODEL_METRICS_H
#define MODEL_METRICS_H

#include "base/buf.h"
#include "model/billing/usage.h"

/* A container's plain metrics: X(tag, C type, member, Prometheus type, name, help).
 * node/telemetry/metrics.c fills them in. A gauge that is negative is unknown, and left out. */
/* clang-format off */
#define CONTAINER_METRICS(X) \
	X(1, uint64_t, cpu_user_ns, counter, "cpu_user_usage", "User CPU time in nanoseconds.") \
	X(2, uint64_t, cpu_kernel_ns, counter, "cpu_sys_usage", "System CPU time in nanoseconds.") \
	X(5, int64_t, memory, gauge, "mem_agg_usage", "Bytes of memory, without inactive cache.") \
	X(6, int64_t, memory_limit, gauge, "mem_limit", "Memory limit in bytes.") \
	X(7, int64_t, swap, gauge, "mem_swap", "Bytes of swap.") \
	X(8, int64_t, swap_limit, gauge, "mem_swap_limit", "Swap limit in bytes.") \
	X(9, uint64_t, memory_failures, counter, "mem_anon_alloc_fail", "Times the limit was hit.") \
	X(10, uint64_t, oom_kills, counter, "triton_container_oom_kills_total", \
	  "Processes killed for lack of memory.") \
	X(11, int64_t, tasks, gauge, "triton_container_tasks", "Processes and threads.") \
	X(14, uint64_t, read_bytes, counter, "vfs_bytes_read_count", "Bytes read from disk.") \
	X(15, uint64_t, written_bytes, counter, "vfs_bytes_written_count", "Bytes written to disk.") \
	X(16, uint64_t, reads, counter, "vfs_read_operation_count", "Reads from disk.") \
	X(17, uint64_t, writes, counter, "vfs_write_operation_count", "Writes to disk.")
/* clang-format on */

struct container_metrics {
#define MEMBER(tag, ctype, member, type, name, help) ctype member;
	CONTAINER_METRICS(MEMBER)
#undef MEMBER
	uint64_t throttled_ns;      /* tag 3 */
	int64_t cpu_cap_percent;    /* tag 4; 0: none */
	int64_t disk, disk_limit;   /* tags 12 and 13; both 0 without disk quotas */
	struct net_stats_list nets; /* tag 18 */
};
extern const struct field container_metrics_fields[];

/* It never leaves the node, so it is already in Prometheus' text format. */
struct role_metrics {
	struct str text;
};
extern const struct field role_metrics_fields[];

/* This process's values of the metrics that base/metric_list.h gives to `role`. */
struct role_metrics role_metrics_read(struct arena *a, const char *role);

#endif
