/* br_netfilter passes bridged packets through the IP hooks, where connections are tracked. */
#ifndef OS_NET_BRIDGE_FILTER_H
#define OS_NET_BRIDGE_FILTER_H

#include "base/err.h"

/* 0: the kernel had it. 1: loaded just now, after waiting for modprobe. -1: ENOSYS. */
int bridge_filter_load(struct err *e);

/* Leaves the choice to each bridge of the namespace. */
int bridge_filter_default_off(int netns, struct err *e);

/* Without the module this succeeds and filters nothing. */
int bridge_filter_set(int netns, int bridge_index, bool on, struct err *e);

#endif
