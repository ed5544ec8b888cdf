#include "runtime/shim/procview.h"
#include "base/clock.h"
#include "os/fd.h"
#include "os/mount.h"
#include "os/path.h"
#include "os/proc.h"
#include "os/timens.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>

#define FRESH_NS    10000000                          /* numbers of this age are read again */
#define READ_SHARE  10                                /* later by so many times what reading them took */
#define CPUINFO_MAX (2 << 20)

_Static_assert(VIEW_FILES <= FUSE_FILES_MAX, "one snapshot for each file");

static int64_t boot_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_BOOTTIME, &t);
	return t.tv_sec * 1000000000ll + t.tv_nsec;
}

/* "8:0" to "sda": the link /sys/dev/block/8:0 ends in it. `links`: that directory. */
static void name_disks(struct procview_numbers *n, int links)
{
	for (size_t i = 0; i < n->cg.ndisks; i++) {
		char path[64], to[512], *slash;
		ssize_t len;

		snprintf(path, sizeof path, "%u:%u", n->cg.disks[i].major, n->cg.disks[i].minor);
		len = readlinkat(links, path, to, sizeof to - 1);
		to[len > 0 ? len : 0] = 0;
		slash = strrchr(to, '/');
		snprintf(n->disk_names[i], sizeof n->disk_names[i], "%.31s", slash ? slash + 1 : "");
	}
}

/* Like the kernel's, btime moves when the clock is set. It must not move otherwise: programs recognize a process by its start time. */
static void follow_wall_clock(struct procview *v)
{
	int64_t before = boot_ns(), wall = clock_wall_ns() + v->boot_ns, after = boot_ns();
	int64_t earliest = (wall - after) / 1000000000, latest = (wall - before) / 1000000000;

	if (v->numbers.started_wall_s < earliest || v->numbers.started_wall_s > latest)
		v->numbers.started_wall_s = latest;
}

static void refresh(struct procview *v)
{
	struct procview_numbers *n = &v->numbers;
	int64_t now = boot_ns(), worked_ms;
	struct sysinfo machine;

	if (v->read_ns && now - v->read_ns < FRESH_NS)
		return;
	worked_ms = clock_cpu_ms();
	sysinfo(&machine);
	n->machine_memory = (uint64_t)machine.totalram * machine.mem_unit;
	n->machine_swap = (uint64_t)machine.totalswap * machine.mem_unit;
	n->uptime_ns = now - v->boot_ns;
	follow_wall_clock(v);
	if (cgroup_read(&v->rt->cgroups, v->id, &n->cg, NULL))
		n->cg = (struct cgroup_stats){ .memory_limit = UINT64_MAX };
	if (CPU_COUNT(&n->cg.cpus) == 0)              /* no cpuset controller */
		sched_getaffinity(0, sizeof n->cg.cpus, &n->cg.cpus);
	n->cg.pids -= n->cg.pids > 0;                 /* the agent does not count */
	name_disks(n, v->rt->held.disks);
	procview_advance(&v->memory, n);
	v->read_ns = now + (clock_cpu_ms() - worked_ms) * READ_SHARE * 1000000; /* the container's locks on those files can make it take long */
}

static struct str read_cpuinfo(struct arena *a, int fd)
{
	struct buf b = BUF_INIT(CPUINFO_MAX);
	char chunk[16 << 10];
	struct str text;
	ssize_t r;

	while (buf_ok(&b) && (r = pread(fd, chunk, sizeof chunk, (off_t)b.n)) > 0)
		buf_add(&b, chunk, (size_t)r);
	text = arena_str(a, buf_as_str(&b));
	buf_release(&b);
	return text;
}

static void render(void *ctx, size_t file, struct buf *out)
{
	struct procview *v = ctx;
	auto_arena a = ARENA_INIT;
	struct str cpuinfo = STR_NONE;

	if (file == VIEW_CPUINFO)
		cpuinfo = read_cpuinfo(&a, v->rt->held.cpuinfo);
	pthread_mutex_lock(&v->lock);
	refresh(v);
	procview_render((enum procview_file)file, &v->numbers, &v->memory, cpuinfo, out);
	pthread_mutex_unlock(&v->lock);
}

int procview_open(struct procview *v, struct runtime *rt, const struct runtime_spec *s, struct err *e)
{
	*v = (struct procview){ .rt = rt, .boot_ns = boot_ns(), .lock = PTHREAD_MUTEX_INITIALIZER, .numbers.swap = s->swap,
		.fuse = { .fd = -1, .names = procview_names, .n = VIEW_FILES, .owner = (uid_t)s->uid_first, .render = render, .ctx = v } };
	snprintf(v->id, sizeof v->id, "%.*s", STR_ARG(s->id));
	return fuse_open(&v->fuse, e);
}

static void *serve_all(void *arg)
{
	struct procview *v = arg;
	struct pollfd p = { .fd = v->fuse.fd, .events = POLLIN };

	while ((poll(&p, 1, -1) >= 0 || errno == EINTR) && fuse_serve(&v->fuse) >= 0)
		;
	fuse_close(&v->fuse);                         /* the container's mounts are gone */
	return NULL;
}

int procview_thread(struct procview *v, pid_t init, struct err *e)
{
	if (v->rt)
		v->boot_ns = timens_boot_ns(v->rt->held.proc, init);
	if (v->fuse.fd < 0)
		return 0;
	v->threaded = proc_thread(serve_all, v) == 0;
	return v->threaded ? 0 : err_set(e, errno, "no thread for the files that show the container's share of the machine");
}

void procview_read_sysinfo(struct procview *v, struct sysinfo *out)
{
	pthread_mutex_lock(&v->lock);
	refresh(v);
	procview_sysinfo(&v->numbers, &v->memory, out);
	pthread_mutex_unlock(&v->lock);
}

int64_t procview_memory_limit(struct procview *v)
{
	uint64_t limit;

	pthread_mutex_lock(&v->lock);
	refresh(v);
	limit = v->numbers.cg.memory_limit;
	pthread_mutex_unlock(&v->lock);
	return limit <= INT64_MAX ? (int64_t)limit : 0;
}

int procview_wait(struct procview *v, int fd, int timeout_ms)
{
	int64_t until = clock_mono_ms() + timeout_ms;
	int requests = v->threaded ? -1 : v->fuse.fd;

	for (;;) {
		int64_t left = timeout_ms < 0 ? -1 : until - clock_mono_ms();
		struct pollfd p[] = { { .fd = fd, .events = POLLIN }, { .fd = requests, .events = POLLIN } };
		int n = left == 0 || (timeout_ms >= 0 && left < 0) ? 0 : poll(p, 2, (int)left);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n;
		if (p[0].revents)
			return 1;
		if (p[1].revents && fuse_serve(&v->fuse) < 0)
			requests = -1;
	}
}

int procview_attach(int mount, struct err *e)
{
	static const char anywhere[] = "/dev";        /* for a moment: files can be taken only from a mount that has a place */
	auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (mount_attach(mount, AT_FDCWD, anywhere, e))
		return -1;
	for (size_t i = 0; i < VIEW_FILES; i++) {
		auto_fd target = path_root_open(root, procview_paths[i], O_PATH, 0, e);
		auto_fd file = target < 0 ? -1 : mount_clone(mount, procview_names[i], false, e);

		if (target < 0 && path_is_absent(e->code))
			continue;                     /* this kernel has no such file */
		if (file < 0 || mount_attach(file, target, "", e))
			return err_wrap(e, "view of /%s", procview_paths[i]);
	}
	return mount_detach(mount, e);
}
