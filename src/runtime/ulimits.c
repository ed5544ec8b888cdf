/* The container's --ulimit, for its first process and for every exec: who makes them is allowed what is wanted from outside, and
 * each takes its own limits last, when it needs nothing more. */
#include "runtime/parts.h"
#include "os/caps.h"
#include "os/fd.h"
#include "os/tunable.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>

static const struct { const char *name; int number; } kinds[] = {
	{ "core", RLIMIT_CORE }, { "cpu", RLIMIT_CPU }, { "data", RLIMIT_DATA }, { "fsize", RLIMIT_FSIZE }, { "locks", 10 },
	{ "memlock", RLIMIT_MEMLOCK }, { "msgqueue", 12 }, { "nice", 13 }, { "nofile", RLIMIT_NOFILE },
	{ "nproc", RLIMIT_NPROC }, { "rss", RLIMIT_RSS }, { "rtprio", 14 }, { "rttime", 15 }, { "sigpending", 11 },
	{ "stack", RLIMIT_STACK },
};

static int kind_of(struct str name, struct err *e)
{
	for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
		if (str_is(name, kinds[k].name))
			return kinds[k].number;
	return err_set(e, EINVAL, "invalid ulimit type: %.*s", STR_ARG(str_head(name, 32)));
}

static rlim_t value(int64_t v)
{
	return v < 0 ? RLIM_INFINITY : (rlim_t)v;
}

/* The highest hard limit that we can give a process that has `hard` now. */
static rlim_t ceiling(int kind, rlim_t hard)
{
	auto_arena a = ARENA_INIT;
	auto_fd fs = -1;
	struct caps ours;
	uint64_t most;

	if (caps_get(&ours, NULL) == 0 && !(ours.effective & CAP_BIT(SYS_RESOURCE)))
		return hard;
	if (kind != RLIMIT_NOFILE)
		return RLIM_INFINITY;
	fs = open("/proc/sys/fs", O_PATH | O_DIRECTORY | O_CLOEXEC);
	return str_to_u64(tunable_read(&a, fs, "nr_open"), &most) ? most : RLIM_INFINITY;
}

static rlim_t at_most(int64_t wish, rlim_t most)
{
	return value(wish) < most ? value(wish) : most;
}

struct pairs runtime_ulimit_max(struct arena *a)
{
	struct pairs all = { 0 };

	for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++) {
		struct rlimit r;
		rlim_t most = getrlimit(kinds[k].number, &r) ? RLIM_INFINITY : ceiling(kinds[k].number, r.rlim_max);

		if (most != RLIM_INFINITY)
			pairs_add(a, &all, str_of(kinds[k].name), arena_printf(a, "%llu", (unsigned long long)most));
	}
	return all;
}

int ulimits_allow(pid_t pid, const struct runtime_ulimits *u, struct err *e)
{
	for (size_t i = 0; i < u->n; i++) {
		int kind = kind_of(u->v[i].name, e);
		struct rlimit r;

		if (kind < 0)
			return -1;
		if (prlimit(pid, kind, NULL, &r))
			return err_sys(e, "read ulimit %.*s", STR_ARG(u->v[i].name));
		if (r.rlim_max >= value(u->v[i].hard))
			continue;
		r.rlim_max = at_most(u->v[i].hard, ceiling(kind, r.rlim_max)); /* its own, the soft one, stays: it has work to do */
		if (prlimit(pid, kind, &r, NULL))
			return err_sys(e, "set ulimit %.*s", STR_ARG(u->v[i].name));
	}
	return 0;
}

int ulimits_take(const struct runtime_ulimits *u, struct err *e)
{
	for (size_t i = 0; i < u->n; i++) {
		int kind = kind_of(u->v[i].name, e);
		struct rlimit allowed;

		if (kind < 0)
			return -1;
		if (getrlimit(kind, &allowed) ||
		    setrlimit(kind, &(struct rlimit){ at_most(u->v[i].soft, allowed.rlim_max), at_most(u->v[i].hard, allowed.rlim_max) }))
			return err_sys(e, "set ulimit %.*s", STR_ARG(u->v[i].name));
	}
	return 0;
}
