/* What serve changes for the whole machine and later changes back: the I/O controller of the data
 * disk and the size of the conntrack table. A node in a network namespace of its own shares the
 * machine with others, and changes neither. Failures are logged. */
#include "serve/parts.h"

#include "base/log.h"
#include "os/cgroup/cgroup.h"
#include "os/cgroup/io_shares.h"
#include "os/net/conntrack_size.h"
#include "os/net/netns.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#define RETRY_MS 2000

static struct {
	struct serve *serve;
	struct tunables kernel;
	struct loop_timer timer;
} tuning;

/* The module is loaded with the node's first rule that needs it. */
static void size_conntrack(struct loop_timer *t)
{
	struct sysinfo machine;
	struct err e;

	sysinfo(&machine);
	if (conntrack_size_raise(&tuning.kernel, (int64_t)machine.totalram * machine.mem_unit,
	                         &e) == 0)
		return;
	if (e.code == ENOENT)
		loop_after(&tuning.serve->loop, t, RETRY_MS);
	else
		log_warn("the conntrack table keeps its size", L("error", e.msg));
}

static void restore(void)
{
	struct err e;

	if (tunables_restore(&tuning.kernel, &e))
		log_failed("a kernel setting could not be restored", &e);
}

void serve_tuning_begin(struct serve *s)
{
	struct stat data;
	struct err e;

	tuning.serve = s;
	tuning.kernel = (struct tunables){ open("/", O_PATH | O_DIRECTORY | O_CLOEXEC), s->run };
	tuning.timer.fire = size_conntrack;
	if (!netns_is_first())
		return;
	if (s->o.no_tuning) {
		restore();
		return;
	}
	if (stat(s->o.data_dir, &data) == 0 && io_shares_enable(&tuning.kernel, data.st_dev, &e))
		log_warn("I/O weights have no effect", L("error", e.msg));
	size_conntrack(&tuning.timer);
}

static bool containers_run(const char *instance)
{
	auto_arena a = ARENA_INIT;
	struct strs groups = { 0 };
	struct cgroups g;
	struct err e;
	size_t count = 0;
	pid_t *pids;

	if (cgroups_open(&g, instance, &e))
		return false;
	cgroup_list(&a, &g, &groups, &e);
	for (size_t i = 0; i < groups.n && count == 0; i++)
		if (str_is_hex(groups.v[i], 64))
			cgroup_pids(&a, &g, arena_cstr(&a, groups.v[i]), &pids, &count, &e);
	cgroups_close(&g);
	return count > 0;
}

void serve_tuning_end(struct serve *s)
{
	if (faccessat(s->run, TUNABLE_JOURNAL, F_OK, 0) == 0 && !containers_run(s->o.instance))
		restore();
}
