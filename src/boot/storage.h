/* A node's disks, from finding them to mounting its data: encryption, the file system, the loader
 * and the firmware's entries. Also the stick that it is installed from. */
#ifndef BOOT_STORAGE_H
#define BOOT_STORAGE_H

#include "boot/disk_rule.h"

/* --- disks.c, which only reads --- */

enum partition { PART_CONF = 1, PART_BIOS, PART_ESP, PART_A, PART_B, PART_DATA };

#define NAME_UNFINISHED "triton-new" /* GPT names of the data partition */
#define NAME_DATA       "triton-data"

struct disks disks_scan(struct arena *a);

/* Returns when no driver was loaded and no disk has appeared for so long. */
void disks_settle(int quiet_ms);

const char *disks_describe(struct arena *a, struct disks all);
const char *device_probe(struct arena *a, const char *device); /* blkid's, for property() */
const char *esp_uuid(struct arena *a, const char *disk);       /* "" if it has none */
const char *disk_path(struct arena *a, const char *disk);
const char *partition_path(struct arena *a, const char *disk, enum partition number);
const char *slot_path(struct arena *a, const char *disk, const char *slot);

/* --- crypt.c --- */

#define CRYPT_DEVICE "/dev/mapper/data"

/* Whether the TPM works, before a disk is overwritten. */
int crypt_check(struct arena *a, struct err *e);

/* Overwrites `device`, and opens it as CRYPT_DEVICE. */
int crypt_format(struct arena *a, const char *device, struct err *e);
int crypt_close(struct arena *a, struct err *e);

/* Returns what to mount: CRYPT_DEVICE, or `device` if that is not encrypted. If the TPM does not
 * open it, asks at the console for the recovery key, and then enrolls this TPM. */
const char *crypt_open(struct arena *a, const char *device, struct err *e);

/* Once the data is mounted: unless the recovery key exists, creates it. */
int crypt_add_recovery(struct arena *a, const char *device, struct err *e);

/* --- data_fs.c --- */

int data_fs_format(struct arena *a, const char *device, struct err *e);

/* On DATA_DIR, after a repair if that is needed. `device` lies on `disks`. */
int data_fs_mount(struct arena *a, const char *device, struct strs disks, struct err *e);

/* Reads `kmsg`, a /dev/kmsg that does not block, to its end. True: XFS has met damage that it could
 * go on with, and which only the kernel's log therefore shows. */
bool data_fs_damage_logged(struct arena *a, int kmsg);

/* Has the next boot repair it. XFS, unlike ext4, keeps no note of its errors. */
void data_fs_request_repair(struct arena *a, struct strs disks);

/* --- loader.c --- */

bool loader_is_installed(struct arena *a, const char *disk);

/* Writes GRUB for BIOS and the ESP, with `slot` selected. */
int loader_install(struct arena *a, const char *disk, const char *slot, struct err *e);

/* Which slot GRUB boots; see grubenv_format(). */
int loader_select(struct arena *a, struct strs disks, const char *slot, const char *trial,
                  struct err *e);
const char *loader_selected(struct arena *a, const char *disk, struct err *e);

/* Makes disk `to` boot the system in `slot` of disk `from`. Writes only what differs. The disk is
 * not bootable while its slot is incomplete. */
int loader_follow(struct arena *a, const char *from, const char *to, const char *slot,
                  struct err *e);

/* For a system that is not on trial: all the node's disks boot it, by a current loader, and the
 * firmware knows them. Only a failure of the first disk is an error; the console shows the rest. */
int loader_maintain(struct arena *a, struct err *e);

/* --- efi.c --- */

bool efi_present(void);
int efi_mount(struct arena *a, struct err *e); /* the variables, if the machine has any */

/* Gives each disk an entry, at the head of the boot order, and removes triton's entries for other
 * disks. Writes nothing if that is so already, or under a BIOS. */
int efi_register(struct arena *a, struct strs disks, struct err *e);

/* --- stick.c; `dir` is where the partition is mounted --- */

/* triton.conf, the keys of *.pub, and the note of stick_remember(). All may be absent. */
int stick_read(struct arena *a, const char *dir, struct conf *c, struct err *e);

/* Notes that the data center exists, so that the next machine joins it and creates no twin. */
int stick_remember(struct arena *a, const char *dir, const char *datacenter, const char *ip,
                   const char *authority, struct err *e);

#endif
