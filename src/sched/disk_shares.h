/* Who pays when a node's disk runs short. Pure.
 *
 * The account that holds most gives up its history when a sixth of the disk is left, and cannot
 * grow when the disk is nearly full (model/node/tidy.h). The other accounts at or above the average
 * follow by size, each only once the free space has fallen further. The last of them stops before
 * three quarters of that reserve are gone.
 *
 * An account below the average gives up nothing. It has the last quarter too, and the less it
 * holds, the more of that it gets, so no neighbour takes the last bytes from a smaller one. */
#ifndef SCHED_DISK_SHARES_H
#define SCHED_DISK_SHARES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DISK_ROOM_ANY INT64_MAX

struct disk_share {
	int64_t bytes;    /* that the account holds on the node */
	bool overcommits; /* it has that grant: such accounts need no protection from each other */
	/* The verdict: */
	size_t rank;   /* 0 holds most */
	bool is_large; /* it holds at least the average */
	bool pays;     /* its removed volumes and older default snapshots go */
	int64_t room;  /* by which its files may still grow */
};

/* `size` and `free` are the disk's bytes. Of equal accounts, the first counts as the larger. */
void disk_shares_judge(struct disk_share *all, size_t n, int64_t size, int64_t free);

#endif
