/* Counters of containers and of the node, for Prometheus and the meter. */
#include "node/telemetry/telemetry.h"

#include "base/fd.h"
#include "model/metrics.h"
#include "node/container/life.h"
#include "node/offer.h"
#include "os/path.h"
#include "os/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

void node_disk_usage(struct node_role *n, struct str id, int64_t *used, int64_t *limit)
{
	auto_fd dir = -1;
	char path[96];

	*used = *limit = 0;
	if (!n->rt.quotas)
		return;
	snprintf(path, sizeof path, "fs/containers/%.*s", STR_ARG(id));
	dir = path_open(n->rt.data, path, O_RDONLY | O_DIRECTORY, 0, NULL);
	if (dir >= 0)
		quota_usage_of(dir, used, limit);
}

/* cgroup v1 writes "no limit" as a number near 2^63. */
static int64_t limit_or_none(uint64_t bytes)
{
	return bytes < UINT64_C(1) << 62 ? (int64_t)bytes : -1;
}

static int64_t cpu_cap_percent(const struct container *c)
{
	struct resources r = offer_limits(c);

	return r.cpu_period_us && r.cpu_quota_us > 0 ? r.cpu_quota_us * 100 / r.cpu_period_us : 0;
}

int op_metrics(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;
	struct str id = ((struct by_id *)in)->id;
	struct local *l = map_get(&n->locals, id);
	struct container_metrics out;
	struct cgroup_stats s;

	if (!l || l->phase != RUNNING)
		return err_set(e, ENOENT, "container %.*s is not running", STR_ARG(id));
	if (cgroup_read_usage(&n->rt.cgroups, arena_cstr(r->arena, id), &s, e))
		return -1;
	out = (struct container_metrics){
		.cpu_user_ns = s.cpu_user,
		.cpu_kernel_ns = s.cpu_kernel,
		.throttled_ns = s.throttled_time,
		.cpu_cap_percent = cpu_cap_percent(&l->rec),
		.memory = (int64_t)(s.memory > s.inactive_file ? s.memory - s.inactive_file
		                                               : s.memory),
		.memory_limit = limit_or_none(s.memory_limit),
		.swap = s.swap_known ? (int64_t)s.swap : -1,
		.swap_limit = s.swap_known ? limit_or_none(s.swap_limit) : -1,
		.memory_failures = s.failcnt,
		.oom_kills = s.oom_kills,
		.tasks = s.pids ? (int64_t)s.pids - 1 : 0, /* without the agent */
		.read_bytes = s.blk_read,
		.written_bytes = s.blk_write,
		.reads = s.blk_read_ops,
		.writes = s.blk_write_ops,
	};
	node_disk_usage(n, id, &out.disk, &out.disk_limit);
	runtime_net_stats(r->arena, life_init(l), &out.nets);
	return ipc_reply(r, container_metrics_fields, &out, NULL, 0);
}

int op_role_metrics(struct ipc_req *r, void *in, struct err *e)
{
	struct role_metrics out = role_metrics_read(r->arena, "node");

	(void)in;
	(void)e;
	return ipc_reply(r, role_metrics_fields, &out, NULL, 0);
}
