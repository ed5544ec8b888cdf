/* Which CPUs are threads of one core, and which NUMA node each belongs to. */
#ifndef OS_TOPOLOGY_H
#define OS_TOPOLOGY_H

#include "os/cgroup/cpuset.h"

#include <stdint.h>

/* By CPU. A core or NUMA node is named by its lowest CPU, so both are below CPUS_MAX. */
struct topology {
	uint16_t core[CPUS_MAX], numa[CPUS_MAX];
};

/* From sys/devices/system below the directory `root`. Where that is silent, a CPU is a core of its
 * own in the NUMA node of CPU 0. */
void topology_read(struct topology *t, int root);

#endif
