#include "os/timens.h"

#include "base/clock.h"
#include "os/path.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#define TICK_MS 10

/* From the line "boottime SECONDS NANOSECONDS", which is relative to the machine's clock. */
static int64_t offset_ns(int dir, const char *path)
{
	static const char key[] = "boottime";
	auto_fd fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
	char text[128] = "", *at;
	int64_t seconds;

	if (fd < 0 || read(fd, text, sizeof text - 1) < 0 || !(at = strstr(text, key)))
		return 0;
	seconds = strtoll(at + strlen(key), &at, 10);
	return seconds * NS_PER_SECOND + strtoll(at, NULL, 10);
}

int timens_boot_now(struct err *e)
{
	static const char path[] = "/proc/self/timens_offsets";
	/* One tick ago, because programs may take a start time of 0 for an unknown one. */
	int64_t offset = offset_ns(AT_FDCWD, path) - (clock_boot_ms() - TICK_MS) * 1000000;
	long long fraction = (offset % NS_PER_SECOND + NS_PER_SECOND) % NS_PER_SECOND;
	char text[64];

	if (unshare(CLONE_NEWTIME))
		return err_sys(e, "create a time namespace");
	snprintf(text, sizeof text, "boottime %lld %lld\n", (offset - fraction) / NS_PER_SECOND,
	         fraction);
	return path_put(AT_FDCWD, path, text, e);
}

int timens_enter(int pidfd)
{
	return setns(pidfd, CLONE_NEWTIME);
}

int64_t timens_boot_ns(int proc, pid_t pid)
{
	char path[48];

	snprintf(path, sizeof path, "%d/timens_offsets", pid);
	return offset_ns(proc, "self/timens_offsets") - offset_ns(proc, path);
}
