/* Sets of CPUs, and the kernel's list format for them (cpuset(7)). Pure. CPUs from CPUS_MAX
 * on are ignored. */
#ifndef OS_CGROUP_CPUSET_H
#define OS_CGROUP_CPUSET_H

#include "base/buf.h"

#include <sched.h>

#define CPUS_MAX        1024 /* bits of a cpu_set_t; CPU_SETSIZE is only 128 in musl 1.2.3 */
#define CPUSET_TEXT_MAX (5 * CPUS_MAX)

cpu_set_t cpuset_parse(struct str list); /* "0-3,7"; the empty set if it is malformed */
void cpuset_format(const cpu_set_t *set, struct buf *out);

#endif
