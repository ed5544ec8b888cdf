/* Seccomp and socket filters are compiled into memory of which the kernel has only so much
 * (net.core.bpf_jit_limit), and no container starts without a filter. When that room is used up,
 * this kills the container that has most of it, among those of the account that has most. Only
 * cgroup v2 tells who that is. */
#ifndef NODE_BPF_ROOM_H
#define NODE_BPF_ROOM_H

#include "node/node.h"

#define BPF_ROOM_REASON                                                                         \
	"out of memory: the node killed this container, because its seccomp or socket filters " \
	"had used up the "                                                                      \
	"kernel's room for BPF programs, which all containers need. Load fewer filters"

void bpf_room_open(struct node_role *n);

#endif
