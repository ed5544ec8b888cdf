/* What the kernel counts or has once for the whole machine, whoever takes it. */
#ifndef OS_MACHINE_H
#define OS_MACHINE_H

#include "os/cgroup/cpuset.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

uint32_t machine_kernel(void);                        /* its release: major << 16 | minor; 0: unknown */

/* Bytes that can be allocated without swapping, reclaimable caches included (MemAvailable). 0: unknown. */
int64_t machine_memory_available(void);
int64_t machine_memory(void);                         /* bytes, as the next */
int64_t machine_swap_free(void);
int64_t machine_vmalloc_used(void);                   /* bytes, of which compiled BPF programs are a part */
int64_t machine_bpf_limit(void);                      /* bytes of those for all who are not privileged; 0: unknown */
int64_t machine_tasks_max(void);                      /* processes and threads that the kernel allows; 0: unknown */

/* Raise the ends of those counts that one container could take up for all others, by default with a single call. What a container takes of them
 * costs memory that its control group counts, so that is its limit. Never lowers one; what this machine does not have or let change stays: those of
 * the network are seen in its first network namespace only. `proc_sys`: "/proc/sys". */
void machine_raise_counts(const char *proc_sys);

/* The load of each CPU, 0 to 1, since the last call with this `ticks` (zeroed at first: since boot). Returns the highest. */
struct cpu_ticks { uint64_t busy, all; };
double machine_cpu_load(struct cpu_ticks ticks[CPUS_MAX], double load[CPUS_MAX]);

/* Are three quarters of its table of connections taken? That one ends where it does: who is asked for it is the operator (nf_conntrack_max). */
bool machine_flows_crowded(void);
bool machine_flows_above(int percent);                /* of its limit, in the caller's network namespace */
int64_t machine_flows(void);                          /* entries there; -1: not known */
/* In the namespace of the first call. This, machine_flows_crowded() and machine_bpf_limit() keep a descriptor, so they are not for a forked child. */
int64_t machine_node_flows(void);

/* All eventfd, epoll, timerfd, signalfd and inotify descriptors of a machine have one inode, and each close(2) of one walks the locks on that. No
 * program has a use for them, but anybody may make millions. Not while `fd`, an eventfd, has locked it in both ways, which lasts until its last
 * duplicate is closed. False: another has, or somebody was quicker. */
bool machine_anon_lock(int fd);
int  machine_anon_lock_of(pid_t pid);                 /* a duplicate of the early descriptor by which that process has it, or -1 */

#endif
