/* Forking the node role for work that must not hold up its loop. The loop reaps the child. */
#ifndef NODE_CHILD_H
#define NODE_CHILD_H

#include "os/cgroup/cgroup.h"

#include <sys/socket.h>

/* The child has default signals, and no descriptors but 0 to 2 and those that are named here. */
struct node_child {
	const char *name; /* in ps; NULL keeps the node's */
	int keep[3];
	const struct cgroups *cgroups; /* for errand_begin() or other work on control groups */
	bool dies_with_node;
	int channel; /* SOCK_STREAM or the like, for a socket pair between the two */
	int *pidfd;  /* receives one in the parent */
};

/* Returns as fork(2) does. Each process gets its end of the channel, if there is one, in `*end`. */
pid_t node_fork(struct node_child c, int *end, struct err *e);

#endif
