/* Puts the system and the data partition on a node's disks. Installation has two commit points: the
 * data partition gets its name when it and slot a are complete, and the disk becomes bootable when
 * the node is ready. After a power cut before either, the machine boots the stick again and repeats
 * the step. */
#ifndef BOOT_INSTALL_H
#define BOOT_INSTALL_H

#include "boot/storage.h"

/* Destroys what is on the disks. `image` is a descriptor of the system image. */
int install_disks(struct arena *a, struct disk_choice disks, int image, bool encrypt,
                  struct err *e);

/* Its first and last step for one disk. */
int install_partition(struct arena *a, const struct disk *d, struct err *e);
int install_commit(struct arena *a, const struct disk *d, struct err *e);

/* Checks and mounts the data partition. */
int install_mount(struct arena *a, struct disk_choice disks, struct err *e);

int install_system(struct arena *a, struct strs disks, const char *slot, int image, struct err *e);

/* Up to `bytes` from offset `at` on, to the same offset. */
int install_copy(const char *source, const char *device, int64_t at, int64_t bytes, struct err *e);

/* Mounts a FAT partition until the variable goes out of scope. Returns the directory, or NULL. */
const char *fat_mount(struct arena *a, const char *device, bool writable, struct err *e);
void fat_unmount(const char **dir);
#define auto_mount __attribute__((cleanup(fat_unmount))) const char *

/* Likewise the ESP of the stick, or the ISO, whose GRUB has started this system. */
const char *medium_mount(struct arena *a, struct err *e);
bool booted_from_iso(struct arena *a);

#endif
