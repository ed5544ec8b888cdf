#include "os/machine.h"
#include "base/fd.h"
#include "os/proc.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>

#define FILES "fs/"
#define ARP   "net/ipv4/neigh/default/"
#define NDP   "net/ipv6/neigh/default/"
#define FLOWS "/proc/sys/net/netfilter/nf_conntrack_"

#define NUMBERS_MAX 3                                 /* in one file */
#define TEXT_MAX    (NUMBERS_MAX * 24)
#define EARLY_FDS   128

static const struct { const char *path; int64_t least; } counts[] = {
	{ FILES "aio-max-nr", 1 << 30 },                      /* events of all io_setup(2) */
	{ FILES "fanotify/max_user_groups", INT32_MAX },      /* of root: each writable served mount of any account takes one */
	{ FILES "file-max", INT64_MAX },
	{ FILES "inotify/max_user_instances", INT32_MAX },    /* of root, whose are all user namespaces that we make */
	{ FILES "inotify/max_user_watches", INT32_MAX },
	/* Also of root. A container with the grant nesting makes namespaces of its own. */
	{ "user/max_user_namespaces", INT32_MAX }, { "user/max_mnt_namespaces", INT32_MAX }, { "user/max_pid_namespaces", INT32_MAX },
	{ "user/max_net_namespaces", INT32_MAX }, { "user/max_ipc_namespaces", INT32_MAX }, { "user/max_uts_namespaces", INT32_MAX },
	{ "user/max_cgroup_namespaces", INT32_MAX }, { "user/max_time_namespaces", INT32_MAX },
	{ "kernel/pid_max", 4194304 },                        /* as systemd has it */
	{ "kernel/threads-max", 4194304 },
	{ "kernel/pty/max", 1 << 20 },
	{ "vm/max_map_count", 1 << 20 },                      /* of one process; Elasticsearch does not start with the default */
	{ "net/core/netdev_max_backlog", 1 << 14 },           /* an ARP request is queued once for each container of its network */
	{ "net/ipv4/tcp_max_orphans", 1 << 26 },              /* beyond it what anybody closes is reset, with what it had yet to send */
	/* Addresses that somebody asked for a moment ago, in all network namespaces. They are in no control group: 128 MB. */
	{ ARP "gc_thresh3", 1 << 18 }, { ARP "gc_thresh2", 1 << 17 }, { ARP "gc_thresh1", 1 << 16 },
	{ NDP "gc_thresh3", 1 << 18 }, { NDP "gc_thresh2", 1 << 17 }, { NDP "gc_thresh1", 1 << 16 },
};

/* The first `n` of a file's; false: it has not so many. */
static bool numbers_in(int fd, int64_t *v, int n)
{
	char text[TEXT_MAX] = "", *at = text, *end;

	if (fd < 0 || pread(fd, text, sizeof text - 1, 0) <= 0)
		return false;
	for (int i = 0; i < n; i++, at = end) {
		v[i] = strtoll(at, &end, 10);
		if (end == at)
			return false;
	}
	return true;
}

static void raise_to(int sys, const char *path, const int64_t *least, int n)
{
	auto_fd fd = openat(sys, path, O_RDWR | O_CLOEXEC);
	int64_t now[NUMBERS_MAX];
	char text[TEXT_MAX];
	bool low = false;
	size_t at = 0;

	if (!numbers_in(fd, now, n))
		return;
	for (int i = 0; i < n; i++) {
		low |= now[i] < least[i];
		at += (size_t)snprintf(text + at, sizeof text - at, "%lld%c", (long long)(now[i] < least[i] ? least[i] : now[i]), i + 1 < n ? ' ' : '\n');
	}
	if (low && pwrite(fd, text, at, 0) < 0)
		return;                               /* not ours to change: it stays */
}

void machine_raise_counts(const char *proc_sys)
{
	auto_fd sys = open(proc_sys, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int64_t eighth = sysconf(_SC_PHYS_PAGES) / 8;
	/* Pages in the queues of all sockets (tcp(7), udp(7)). By default a tenth of memory, and beyond it everybody's hold one packet at a time. */
	const int64_t queues[NUMBERS_MAX] = { 4 * eighth, 5 * eighth, 6 * eighth };

	for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
		raise_to(sys, counts[i].path, &counts[i].least, 1);
	raise_to(sys, "net/ipv4/tcp_mem", queues, NUMBERS_MAX);
	raise_to(sys, "net/ipv4/udp_mem", queues, NUMBERS_MAX);
}

double machine_cpu_load(struct cpu_ticks ticks[CPUS_MAX], double load[CPUS_MAX])
{
	FILE *f = fopen("/proc/stat", "re");
	double highest = 0;
	char line[256], *at;

	memset(load, 0, CPUS_MAX * sizeof *load);
	while (f && fgets(line, sizeof line, f) && strncmp(line, "cpu", 3) == 0) {
		size_t cpu = strtoul(line + 3, &at, 10);
		struct cpu_ticks now = { 0 };

		if (line[3] == ' ' || cpu >= CPUS_MAX)
			continue;
		for (int i = 0; i < 7; i++) {         /* user nice system idle iowait irq softirq */
			uint64_t n = strtoull(at, &at, 10);

			now.all += n;
			now.busy += i == 3 || i == 4 ? 0 : n;
		}
		if (now.all > ticks[cpu].all && now.busy > ticks[cpu].busy)
			load[cpu] = (double)(now.busy - ticks[cpu].busy) / (double)(now.all - ticks[cpu].all);
		if (load[cpu] > highest)
			highest = load[cpu];
		ticks[cpu] = now;
	}
	if (f)
		fclose(f);
	return highest;
}

uint32_t machine_kernel(void)
{
	unsigned major = 0, minor = 0;
	struct utsname u;

	if (uname(&u) || sscanf(u.release, "%u.%u", &major, &minor) != 2)
		return 0;
	return major << 16 | minor;
}

/* Opening a file below /proc/sys/net takes time with the number of network namespaces, so those that are read each second stay open. */
static int64_t number_at(int *kept, const char *path)
{
	int64_t number;

	if (*kept < 0)
		*kept = open(path, O_RDONLY | O_CLOEXEC);
	return numbers_in(*kept, &number, 1) ? number : -1;
}

static bool is_above(int64_t now, int64_t most, int percent)
{
	return most > 0 && now >= most / 100 * percent;
}

bool machine_flows_above(int percent)
{
	auto_fd max = -1;

	return is_above(machine_flows(), number_at(&max, FLOWS "max"), percent);
}

bool machine_flows_crowded(void)
{
	static int max = -1;

	return is_above(machine_node_flows(), number_at(&max, FLOWS "max"), 75);
}

int64_t machine_flows(void)
{
	auto_fd count = -1;

	return number_at(&count, FLOWS "count");
}

int64_t machine_node_flows(void)
{
	static int count = -1;

	return number_at(&count, FLOWS "count");
}

int64_t machine_bpf_limit(void)
{
	static int limit = -1;
	int64_t bytes = number_at(&limit, "/proc/sys/net/core/bpf_jit_limit");

	return MAX(bytes, 0);
}

/* One for the description: a process's own would go with any such descriptor that it closes (fcntl(2)). */
bool machine_anon_lock(int fd)
{
	return fcntl(fd, F_OFD_SETLK, &(struct flock){ .l_type = F_WRLCK }) == 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;
}

int machine_anon_lock_of(pid_t pid)
{
	auto_fd pidfd = proc_pidfd(pid, NULL);

	for (int i = 0; pidfd >= 0 && i < EARLY_FDS; i++) {
		char path[48], is[32] = "";
		auto_fd fd = -1;

		snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)pid, i);
		if (readlink(path, is, sizeof is - 1) > 0 && strcmp(is, "anon_inode:[eventfd]") == 0)
			fd = proc_pidfd_getfd(pidfd, i);
		if (fd >= 0 && machine_anon_lock(fd))
			return fd_take(&fd);
	}
	return -1;
}

/* -1: no line has that name. */
static int64_t meminfo_bytes(const char *name)
{
	auto_fd fd = open("/proc/meminfo", O_RDONLY | O_CLOEXEC);
	char text[2048] = "";
	const char *at = fd >= 0 && read(fd, text, sizeof text - 1) > 0 ? strstr(text, name) : NULL;

	return at ? strtoll(at + strlen(name), NULL, 10) * 1024 : -1;
}

int64_t machine_memory_available(void)
{
	int64_t bytes = meminfo_bytes("\nMemAvailable:");

	return bytes < 0 ? 0 : MAX(bytes, 1);
}

int64_t machine_vmalloc_used(void)
{
	return meminfo_bytes("\nVmallocUsed:");
}

int64_t machine_memory(void)
{
	struct sysinfo info;

	return sysinfo(&info) ? 0 : (int64_t)info.totalram * info.mem_unit;
}

int64_t machine_swap_free(void)
{
	struct sysinfo info;

	return sysinfo(&info) ? 0 : (int64_t)info.freeswap * info.mem_unit;
}

int64_t machine_tasks_max(void)
{
	auto_fd pid_max = open("/proc/sys/kernel/pid_max", O_RDONLY | O_CLOEXEC);
	auto_fd threads_max = open("/proc/sys/kernel/threads-max", O_RDONLY | O_CLOEXEC);
	int64_t pids, threads;

	return numbers_in(pid_max, &pids, 1) && numbers_in(threads_max, &threads, 1) ? MIN(pids, threads) : 0;
}
