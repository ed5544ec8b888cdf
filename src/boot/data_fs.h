/* The file system on the data partition. A new one is XFS, which clones files for snapshots.
 * Earlier installations have ext4. */
#ifndef BOOT_DATA_FS_H
#define BOOT_DATA_FS_H

#include "boot/disks.h"

int data_fs_format(struct arena *a, const char *device, struct err *e);

/* On DATA_DIR, after a repair if that is needed. `device` lies on `disks`. */
int data_fs_mount(struct arena *a, const char *device, struct strs disks, struct err *e);

/* Reads `kmsg`, a /dev/kmsg that does not block, to its end. True: XFS has met damage that it could
 * go on with, and which only the kernel's log therefore shows. */
bool data_fs_damage_logged(struct arena *a, int kmsg);

/* Has the next boot repair it. XFS, unlike ext4, keeps no note of its errors. */
void data_fs_request_repair(struct arena *a, struct strs disks);

#endif
