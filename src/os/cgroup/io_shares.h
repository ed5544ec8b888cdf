/* A cgroup's I/O weight counts only on a disk that has the BFQ scheduler or the io.cost controller.
 * `dev` is the device of a file system. It stands for the disks below it, through partitions, md
 * and the device mapper. */
#ifndef OS_CGROUP_IO_SHARES_H
#define OS_CGROUP_IO_SHARES_H

#include "os/tunable.h"

#include <sys/types.h>

struct io_shares {
	struct str controller; /* "bfq", "io.cost", "mixed", or "none" if any disk has neither */
	struct str problem;    /* why it is "none" */
};

/* What holds at this moment. `root` as in struct tunables. */
struct io_shares io_shares_read(struct arena *a, int root, dev_t dev);

/* Has io_shares_enable() something to try on each disk? Changes nothing. */
bool io_shares_possible(int root, dev_t dev);

/* Turns one of the two on for each disk that has neither, without replacing a choice of the
 * operator's. May load a module, and waits for the disks' queues to drain. After an error, the
 * other disks are done all the same. */
int io_shares_enable(const struct tunables *t, dev_t dev, struct err *e);

#endif
