/* What the kernel counts for the whole machine, whoever takes it. */
#ifndef OS_MACHINE_H
#define OS_MACHINE_H

#include <stdbool.h>

/* Raise the ends of those counts that one container could take up for all others, by default with a single call. What a container takes of them
 * costs memory that its control group counts, so that is its limit. Never lowers one; what this machine does not have or let change stays: those of
 * the network are seen in its first network namespace only. `proc_sys`: "/proc/sys". */
void machine_raise_counts(const char *proc_sys);

/* Are three quarters of its table of connections taken? That one ends where it does: who is asked for it is the operator (nf_conntrack_max). */
bool machine_flows_crowded(void);

#endif
