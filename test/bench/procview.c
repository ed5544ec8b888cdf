/* What it costs to ask about the machine; run inside a container and outside. Prints "NAME MICROSECONDS" for each call: the mean
 * of a tight loop, and of several such loops the median. */
#include "base/clock.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#define ROUNDS 7
#define CALLS  3000

static int read_file(const char *path)
{
	char text[65536];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n, sum = 0;

	while (fd >= 0 && (n = read(fd, text, sizeof text)) > 0)
		sum += n;
	close(fd);
	return fd >= 0 && sum > 0;
}

static int call_sysinfo(const char *unused)
{
	struct sysinfo s;

	(void)unused;
	return sysinfo(&s) == 0;
}

static int call_affinity(const char *unused)
{
	cpu_set_t set;

	(void)unused;
	return sched_getaffinity(0, sizeof set, &set) == 0;
}

static int call_netlink(const char *unused)
{
	(void)unused;
	return close(socket(AF_NETLINK, SOCK_RAW, 0)) == 0;
}

static int by_time(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static void measure(const char *name, int (*f)(const char *), const char *path)
{
	int64_t took[ROUNDS];

	for (int i = 0; i < ROUNDS; i++) {
		int64_t at = clock_mono_ns();

		for (int k = 0; k < CALLS; k++)
			if (!f(path)) {
				perror(name);
				exit(1);
			}
		took[i] = clock_mono_ns() - at;
	}
	qsort(took, ROUNDS, sizeof *took, by_time);
	printf("%s %.2f\n", name, (double)took[ROUNDS / 2] / CALLS / 1000);
}

int main(void)
{
	measure("sched_getaffinity", call_affinity, NULL);
	measure("sysinfo", call_sysinfo, NULL);
	measure("netlink-socket", call_netlink, NULL);
	measure("meminfo", read_file, "/proc/meminfo");
	measure("cpuinfo", read_file, "/proc/cpuinfo");
	measure("stat", read_file, "/proc/stat");
	measure("uptime", read_file, "/proc/uptime");
	measure("loadavg", read_file, "/proc/loadavg");
	measure("cpu/online", read_file, "/sys/devices/system/cpu/online");
	return 0;
}
