/* What the kernel knows of the health of a file system and of the md array below it. Reads no
 * disk, so one that hangs does not block it. */
#ifndef OS_DISK_HEALTH_H
#define OS_DISK_HEALTH_H

#include "base/arena.h"

#include <sys/types.h>

struct raid_member {
	struct str disk;  /* "sda", also if the member is a partition of it; "" if it is gone */
	struct str state; /* "active", "rebuilding", "spare" or "failed" */
};

DEFINE_LIST(raid_members, struct raid_member);

struct disk_health {
	struct str raid;        /* "ok", "degraded" or "rebuilding"; "" without redundancy by md */
	int64_t wanted, active; /* members */
	int64_t percent;        /* of a rebuild */
	struct raid_members members;
	int64_t errors; /* that ext4 has met since its last check; 1 if XFS has shut down */
};

/* `root` is "/" or a directory that plays it. `dev` is the file system's device; the array may lie
 * below partitions and the device mapper. Of several arrays, the worst counts. Strings end with
 * NUL. */
struct disk_health disk_health_read(struct arena *a, int root, dev_t dev);
struct disk_health disk_health_of(struct arena *a, int dir); /* of the file system that has `dir` */

/* Is that device one of dm-crypt, or does it lie only on such devices? */
bool disk_is_encrypted(struct arena *a, int root, dev_t dev);

#endif
