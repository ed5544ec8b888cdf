/* A boot time of a container's own (time_namespaces(7)). The kernel then counts /proc/uptime,
 * CLOCK_BOOTTIME and the start times of processes from it. The other clocks stay the machine's. */
#ifndef OS_TIMENS_H
#define OS_TIMENS_H

#include "base/err.h"

#include <stdint.h>
#include <sys/types.h>

/* The caller's future children see a machine that has just booted. Needs CAP_SYS_ADMIN and
 * CAP_SYS_TIME. */
int timens_boot_now(struct err *e);

/* Moves the caller, which has one thread, to the time namespace of a process. -1 with errno. */
int timens_enter(int pidfd);

/* The boot time of process `pid` on the caller's CLOCK_BOOTTIME: 0 without time namespaces.
 * `proc` is a mount of procfs. */
int64_t timens_boot_ns(int proc, pid_t pid);

#endif
