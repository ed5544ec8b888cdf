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

static const struct field bucket_count_fields[] = {
	FIELD(1, bucket_count, count, "count", 0),
	FIELD_END,
};

static const struct field histogram_fields[] = {
	FIELD_LIST(1, histogram_record, buckets, "buckets", 0, bucket_count_fields,
	           struct bucket_count),
	FIELD(2, histogram_record, sum_ns, "sum_ns", 0),
	FIELD_END,
};

const struct field role_metrics_fields[] = {
	FIELD(1, role_metrics, pull_bytes, "pull_bytes", 0),
	FIELD_OBJ(2, role_metrics, fsyncs, "fsyncs", 0, histogram_fields),
	FIELD_END,
};

struct histogram_record histogram_export(struct arena *a, const struct histogram *h)
{
	struct histogram_record out = { .buckets.n = HISTOGRAM_BOUNDS + 1, .sum_ns = h->sum_ns };

	out.buckets.v = arena_new_n(a, struct bucket_count, out.buckets.n);
	for (size_t i = 0; i < out.buckets.n; i++)
		out.buckets.v[i].count = h->counts[i];
	return out;
}

void histogram_import(struct histogram *h, const struct histogram_record *from)
{
	for (size_t i = 0; i <= HISTOGRAM_BOUNDS; i++)
		h->counts[i] = i < from->buckets.n ? from->buckets.v[i].count : 0;
	h->sum_ns = from->sum_ns;
}
