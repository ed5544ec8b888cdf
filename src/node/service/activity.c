#include "node/service/activity.h"

#include "base/clock.h"
#include "base/fd.h"
#include "model/container/health.h"

#include <fcntl.h>
#include <sys/stat.h>

static bool has_printed(struct local *l)
{
	auto_fd dir = runtime_logs_hold(&l->n->rt, l->id, &(struct err){ 0 });
	struct stat st;

	if (dir < 0 || fstatat(dir, "log", &st, AT_SYMLINK_NOFOLLOW) || !st.st_size)
		return false;
	return clock_wall_ns() / NS_PER_SECOND - st.st_mtime < ACTIVITY_QUIET_MS / 1000;
}

static bool has_written(struct local *l)
{
	struct activity *seen = &l->activity;
	auto_arena a = ARENA_INIT;
	struct cgroup_stats stats;

	if (cgroup_read_usage(&l->n->rt.cgroups, arena_cstr(&a, l->id), &stats, NULL))
		return false;
	if (seen->sampled && stats.blk_write != seen->written)
		seen->wrote_ms = clock_mono_ms();
	seen->sampled = true;
	seen->written = stats.blk_write;
	return seen->wrote_ms && clock_mono_ms() - seen->wrote_ms < ACTIVITY_QUIET_MS;
}

bool activity_is_recent(struct local *l)
{
	return has_written(l) || has_printed(l);
}

bool activity_awaits_check(struct local *l)
{
	struct healthcheck h = health_defaults(l->rec.config.healthcheck);
	int64_t now_ms = clock_mono_ms(), open_ns;

	l->activity.opened_ms = l->activity.opened_ms ?: now_ms;
	open_ns = (now_ms - l->activity.opened_ms) * NS_PER_MS;
	/* Less than retries * interval + timeout, which could overflow. */
	return (open_ns - h.timeout) / h.retries < h.interval;
}
