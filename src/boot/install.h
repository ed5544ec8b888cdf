/* All that writes to a node's disks. Installation has two commit points: the data partition gets
 * its name when it and slot a are complete, and the disk becomes bootable when the node is ready.
 * After a power cut before either, the machine boots the stick again and repeats the step. */
#ifndef BOOT_INSTALL_H
#define BOOT_INSTALL_H

#include "boot/disks.h"

/* Destroys what is on the disks. `image` is a descriptor of the system image. */
int install_disks(struct arena *a, struct disk_choice disks, int image, struct err *e);

/* Checks and mounts the data partition. */
int install_mount(struct arena *a, struct disk_choice disks, struct err *e);

bool install_is_bootable(struct arena *a, const char *disk);
int install_loader(struct arena *a, const char *disk, struct err *e);
int install_system(struct arena *a, struct strs disks, const char *slot, int image, struct err *e);

/* Which slot GRUB boots; see grubenv_format(). */
int install_select(struct arena *a, struct strs disks, const char *slot, const char *trial,
                   struct err *e);
const char *install_selected(struct arena *a, const char *disk, struct err *e);

struct strs installed_disks(struct arena *a);

/* Mounts a FAT partition until the variable goes out of scope. Returns the directory, or NULL. */
const char *fat_mount(struct arena *a, const char *device, bool writable, struct err *e);
void fat_unmount(const char **dir);
#define auto_mount __attribute__((cleanup(fat_unmount))) const char *

#endif
