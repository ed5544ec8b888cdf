/* The md mirror of a node's data partition. A half's slot and loader are brought up to date before
 * it goes back into the array, so each member of the array boots the right system. */
#ifndef BOOT_RAID_H
#define BOOT_RAID_H

#include "boot/storage.h"
#include "model/node/disks.h"

#define RAID_DEVICE "/dev/md0"

int raid_assemble(struct arena *a, struct disk_choice disks, struct err *e);

/* Whether this half was last in use without the other. */
bool raid_ran_alone(struct arena *a, const struct disk *d);

/* Of the mounted data partition, with or without a mirror. */
struct disk_health data_health(struct arena *a);

/* The node's one disk, or the members of its mirror that have not failed. The first is that of
 * DISKS_FILE, unless that has failed. Never empty. */
struct strs installed_disks(struct arena *a);

/* Takes back a half that has returned, unless it has data of its own or is in `tried`, which holds
 * the disk_attachment() of disks and gains this one. */
int raid_rejoin(struct arena *a, struct strs *tried, struct err *e);

/* Changes when a disk is plugged in again. */
struct str disk_attachment(struct arena *a, const char *disk);

/* Overwrites the disk `id`, and starts to rebuild the mirror on it. */
int raid_replace(struct arena *a, const char *id, bool erase, struct err *e);

struct machine_disks machine_disks(struct arena *a);

#endif
