/* What the roles report for a scrape. */
#ifndef MODEL_METRICS_H
#define MODEL_METRICS_H

#include "base/histogram.h"
#include "model/usage.h"

struct container_metrics {
	uint64_t cpu_user_ns, cpu_kernel_ns, throttled_ns;
	int64_t cpu_cap_percent;      /* 0: none */
	int64_t memory, memory_limit; /* limit -1: none */
	int64_t swap, swap_limit;     /* -1: unknown, or no limit */
	uint64_t memory_failures, oom_kills;
	int64_t tasks;
	int64_t disk, disk_limit; /* both 0 without disk quotas */
	uint64_t read_bytes, written_bytes, reads, writes;
	struct net_stats_list nets;
};
extern const struct field container_metrics_fields[];

/* A histogram in a message. */
struct histogram_record {
	struct {
		struct bucket_count {
			uint64_t count;
		} * v;
		size_t n;
	} buckets;
	uint64_t sum_ns;
};
struct histogram_record histogram_export(struct arena *a, const struct histogram *h);
void histogram_import(struct histogram *h, const struct histogram_record *from);

/* Since the role started. */
struct role_metrics {
	uint64_t pull_bytes;            /* node */
	struct histogram_record fsyncs; /* state */
};
extern const struct field role_metrics_fields[];

#endif
